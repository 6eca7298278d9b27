import { type IncomingMessage, get as plainGet } from 'node:http'
import { get as secureGet } from 'node:https'
import { json as jsonOf } from 'node:stream/consumers'
import { isLoopback, type TlsOptions } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { secretFrom } from '../input/secret-file.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { chamberToken, givenGods, godOf, godSettings, tryEachGod } from '../settings/god.ts'
import { originFrom } from '../settings/shared-flags.ts'

export const chamber = command({
  usage: 'chamber',
  describe:
    'print a link to the console that a god serves. The link has the secret in it, so give it to nobody. ' +
    'The usual form is "parliament console", for which the browser needs neither the secret nor your CA',
  settings: { ...godSettings, 'chamber-token': chamberToken },
  examples: [['chamber', 'the console of the parliament in ./island']],
  run: async ({ values, origins, json }) => {
    const { secret } = secretFrom(values['secret-file'], values.url)
    const { tls } = await tlsFilesFrom(values)
    const gods = givenGods({ values, origins }) ?? [godOf(values.dir)]
    await tryEachGod(gods, values.deadline, async (god, { reachMs }) => {
      const { origin, hasSecret } = await pageOf(god, tls, reachMs)
      // Put the credentials in the URL fragment, which browsers do not send, so they stay out of server logs.
      const fields = new URLSearchParams()
      if (values['chamber-token'] !== null) fields.set('token', values['chamber-token'])
      if (hasSecret) fields.set('secret', secret ?? refuseWithoutSecret())
      const link = `${origin}/${fields.size === 0 ? '' : `#${fields}`}`
      print(json, { chamber: link }, link)
    })
    return EXIT.DONE
  },
})

function refuseWithoutSecret(): never {
  throw new ParliamentError('USAGE', 'this parliament has a secret: give --charter, or --secret-file FILE')
}

/**
 * Asks god for the origin of its web console, which may differ from the address at which we reach god.
 * @throws ParliamentError UNREACHABLE if god does not answer; USAGE if it has no console that can be trusted with the
 * secret
 */
async function pageOf(god: string, { ca }: TlsOptions, ms: number): Promise<{ origin: string; hasSecret: boolean }> {
  const url = new URL('/parliament.json', god.replace(/^ws/, 'http'))
  const isSecure = url.protocol === 'https:'
  const trusted = ca === undefined ? {} : { ca: [ca].flat().map((pem) => Buffer.from(pem)) }
  // Verify the certificate even with NODE_TLS_REJECT_UNAUTHORIZED=0, since the answer decides which page gets the
  // secret.
  const options = { ...trusted, rejectUnauthorized: true, agent: false, signal: AbortSignal.timeout(ms) }
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = isSecure ? secureGet(url, options, resolve) : plainGet(url, options, resolve)
    request.on('error', ({ name, message }) => {
      const why = name === 'AbortError' ? `no answer in ${ms} ms` : message
      reject(new ParliamentError('UNREACHABLE', `no god answers at ${god} (${why}): start it, or name one with --god`))
    })
  })
  const page = await factsIn(answer).catch(() => {
    throw new ParliamentError('USAGE', `${god} serves no console: name a god that was started with --chamber`)
  })
  // Without TLS, accept only a loopback origin: an attacker could substitute their own page, which would get the
  // secret.
  if (isSecure || isLoopback(new URL(page.origin).hostname.replace(/^\[|\]$/g, ''))) return page
  throw new ParliamentError(
    'USAGE',
    `${god} names the console ${page.origin} without TLS: give its address with wss://`,
  )
}

async function factsIn(answer: IncomingMessage): Promise<{ origin: string; hasSecret: boolean }> {
  const { origin, hasSecret } = (await jsonOf(answer)) as Readonly<Record<string, unknown>>
  return { origin: originFrom(String(origin)), hasSecret: hasSecret === true }
}
