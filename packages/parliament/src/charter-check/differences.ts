import { type PriestAnswer, slowLookupText } from '@paxon/messenger'
import { type CharterFile, counted, type LoadedCharter } from '@paxon/wire'
import { statusIn } from '../survey/ask-all-priests.ts'
import type { Found, Visit } from './find-priests.ts'
import type { LocalCharter } from './local-charter.ts'

/** Whether one priest has loaded the local charter. */
export interface Compared {
  readonly name: string
  readonly url: string | null
  readonly state: 'same' | 'differs' | 'no answer'
  readonly reasons: readonly string[]
}

const FLAGS: Readonly<Record<CharterFile, string>> = {
  secret: '--secret-file',
  'accepted-*': '--accept-secrets',
  'rights.json': '--rights',
  'ca.crt': '--tls-ca',
  'ca.key': '--tls-cert',
}

export const usesCaKey = ({ ignored }: LoadedCharter): boolean => !ignored.includes('ca.key')

export const loadedIn = ({ priests }: Found): LoadedCharter[] =>
  [...priests].flatMap(([name, visit]) => (visit?.status?.name === name && visit.loaded) || [])

export function compareAll(local: LocalCharter, found: Found): Compared[] {
  // All priests should issue their certificates from the same CA. Without a local `ca.key` we cannot tell which one, so
  // compare them with the CA that one of them uses.
  const issuer = local.issuer ?? loadedIn(found).find(usesCaKey)?.issuer ?? null
  return [...found.priests].map(([name, visit]) => {
    const [state, ...reasons] = compare(name, visit, { ...local, issuer })
    return { name, url: visit?.url ?? null, state, reasons }
  })
}

function compare(name: string, visit: Visit | undefined, local: LocalCharter): [Compared['state'], ...string[]] {
  if (visit === undefined) return ['no answer', 'it was not asked, so give its address with --at']
  const { url, answers, status, loaded } = visit
  const failed = answers.find((answer) => statusIn(answer) === null && answer.secretError === null)
  if (failed?.tlsCause === 'unknown authority') return ['differs', 'its certificate is from no authority in ca.crt']
  if (failed !== undefined) return ['no answer', silenceOf(url, failed)]
  if (answers.every(isRefused)) return ['differs', 'it accepts no secret of this charter']
  if (status?.name !== name) return ['no answer', `another priest answers at ${url}`]
  if (loaded === null) return ['no answer', 'it does not report its charter to this secret']

  const [toMain, ...toOthers] = answers.map((answer) => !isRefused(answer))
  const refused = [...local.accepted].filter(([, secret]) => toOthers[local.otherSecrets.indexOf(secret)] === false)
  const unknown = 1 + loaded.otherSecrets - answers.filter((answer) => !isRefused(answer)).length
  const ids = local.trusted.map(({ id }) => id)
  const differences: [CharterFile, boolean, string][] = [
    ['secret', !toMain, 'it refuses the main secret, so it cannot work with priests that have this charter'],
    ['secret', toMain === true && !loaded.isOwnSecret, 'it accepts the main secret, but uses another one itself'],
    ['accepted-*', refused.length > 0, `it refuses ${refused.map(([file]) => file).join(' and ')}`],
    [
      'accepted-*',
      unknown > 0,
      `it accepts ${counted(unknown, 'secret')} that this charter does not have, as when a copy leaves accepted-old behind`,
    ],
    ['ca.crt', ids.some((id) => !loaded.authorities.includes(id)), 'it does not trust every authority in ca.crt'],
    ['ca.crt', loaded.authorities.some((id) => !ids.includes(id)), 'it trusts an authority that is not in ca.crt'],
    ['ca.key', usesCaKey(loaded) && loaded.issuer !== local.issuer, 'it issues its certificate with another ca.key'],
    ['rights.json', status.rightsDigest !== local.rightsDigest, 'it has other entries or secrets in rights.json'],
  ]
  const reasons = differences
    .filter(([, differs]) => differs)
    .map(([file, , text]) =>
      loaded.ignored.includes(file)
        ? `${text} (it reads ${FLAGS[file]} in place of ${file}, so change that too)`
        : text,
    )
  if (status.unusableFiles) reasons.push('it cannot use a file of its copy, which its log names under "files unusable"')
  return [reasons.length === 0 ? 'same' : 'differs', ...reasons]
}

/**
 * Whether the priest does not accept the secret that we sent as a main secret. It either rejected the secret, or knows
 * it only from an entry in `rights.json`.
 */
const isRefused = (answer: PriestAnswer): boolean =>
  answer.secretError !== null || statusIn(answer)?.entry !== undefined

function silenceOf(url: string, { isAbsent, handshakeError, failure, reply }: PriestAnswer): string {
  if (isAbsent) return 'it was made absent'
  if (reply?.type === 'error') return reply.message
  return handshakeError ?? slowLookupText(url) ?? failure?.message ?? `${url} is silent`
}
