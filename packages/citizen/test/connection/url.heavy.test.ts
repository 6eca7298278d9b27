import { X509Certificate } from 'node:crypto'
import { inspect } from 'node:util'
import type { Network } from '@paxon/messenger'
import { readUrl, writeUrl } from '@paxon/wire'
import * as fc from 'fast-check'
import { FakeParliament, FakePriest, forwardsTo } from '../../../../testing/citizen/fake-priest.ts'
import { World } from '../../../../testing/citizen/world.ts'
import { Authority } from '../../../../testing/messenger/authority.ts'
import { anyCharacter } from '../../../../testing/property-tests.ts'
import { Citizen, type UrlOptions } from '../../src/index.ts'

const SECRET = 'Sesame0123456789Sesame'
const [first, second] = [new Authority(), new Authority()]
const AT = ['wss://end:4701', 'wss://[::1]:4702', 'wss://my_proxy:443/END/a%20b']
const WHOLE = writeUrl({ at: AT, secret: SECRET, ca: first.cert })

const failureOf = (url: string): Error => {
  try {
    new Citizen(url).close()
  } catch (error) {
    return error as Error
  }
  throw new Error('the URL was taken')
}

test('a URL keeps any secret, has no special character, and shows other tools the secret as its password', async () => {
  await fc.assert(
    fc.property(
      fc.string({ unit: anyCharacter, minLength: 1 }),
      fc.shuffledSubarray(AT, { minLength: 1 }),
      (secret, at) => {
        const url = writeUrl({ at, secret, ca: first.cert })
        expect(url).toMatch(/^[\w.:/@-]+$/)
        expect(readUrl(url)).toEqual({ at, secret, ca: first.cert })
        expect(url.replace(`:${new URL(url).password}@`, ':@')).toBe(writeUrl({ at, secret: '', ca: first.cert }))
      },
    ),
  )
})

test('a URL has every certificate, and never a key that stands between them', () => {
  const url = writeUrl({ at: AT, ca: `${first.cert}${first.key}${second.cert}`.replaceAll('\n', '\r\n') })
  expect(readUrl(url)).toEqual({ at: AT, ca: [first, second].map(({ cert }) => new X509Certificate(cert)).join('') })
})

test('a URL that is cut off anywhere is refused, and is not shown', () => {
  const plain = writeUrl({ at: ['ws://a:1', 'ws://end:12', 'ws://b:1/END'], secret: SECRET })
  for (const url of [WHOLE, plain])
    for (let length = 1; length < url.length; length++)
      for (const part of [url.slice(0, length), url.slice(length)]) {
        const error = failureOf(part)
        expect(error).toMatchObject({ code: 'USAGE', message: expect.stringContaining('"parliament url"') })
        expect(inspect(error)).not.toContain('Sesame')
      }
})

test.each([
  [WHOLE.replace('0123', '01\n23'), /a line end .* at place 25/],
  [`${WHOLE}.`, /something follows it/],
  [WHOLE.replace('@', ''), /is damaged/],
  [WHOLE.replace('0123', '_ff'), /is damaged/],
  [WHOLE.replace('0123', '/'), /is damaged/],
  [WHOLE.replace(/.{80}\/END/, '/END'), /damaged certificate/],
  [WHOLE.replace('paxon', 'wss'), /holds a name or password/],
  [SECRET, /does not begin with paxon:\/\//],
])('the broken URL number %# is described without its secret', (url, why) => {
  expect(failureOf(url).message).toMatch(why)
  expect(inspect(failureOf(url))).not.toContain('Sesame')
})

test.each([`"${WHOLE}"`, `'${WHOLE}'\r\n`, `\uFEFF ${WHOLE} \n`])(
  'the padded URL number %# is read like a clean one',
  (url) => {
    expect(readUrl(url)).toEqual(readUrl(WHOLE))
  },
)

test.each(['at', 'parliament', 'deadlineMs', 'learn'])(
  'a URL that is given as the option %s is not shown',
  async (name) => {
    for (const url of [WHOLE, WHOLE.slice(0, WHOLE.indexOf('@'))]) {
      const error = await Citizen.connect({ at: 'ws://alpha:4701', [name]: url }).catch((error) => error)
      expect(error).toMatchObject({ name: 'ParliamentError' })
      expect(inspect(error)).not.toContain('Sesame')
    }
  },
)

test('neither a citizen nor its errors show the secret', async () => {
  const world = new World()
  const citizen = new Citizen(WHOLE, { network: world.network(), clock: world })
  const error = await world.until(citizen.get('a')).catch((error) => error)
  expect(error).toMatchObject({ code: 'UNREACHABLE' })
  expect(inspect([citizen, citizen.locks, error], { depth: null, showHidden: true })).not.toContain('Sesame')
})

/** Alpha names beta as the president, at a plain address. @returns what a busy citizen dials */
async function dialled(url: string, options?: UrlOptions) {
  const [world, parliament] = [new World(), new FakeParliament()]
  const priests = { alpha: 'ws://alpha:4701', beta: 'ws://beta:4701' }
  const priest = (name: string) => new FakePriest(world, name, parliament, { priests })
  forwardsTo(priest('alpha'), priest('beta'))
  const inner = world.network()
  const dials = new Set<string>()
  const network: Network = {
    listen: (...given) => inner.listen(...given),
    dial: (dial, done) => {
      dials.add(`${dial.url}${dial.authorities ? ' with authorities' : ''}`)
      return inner.dial({ ...dial, url: dial.url.replace('wss:', 'ws:') }, done)
    },
  }
  const citizen = await world.until(Citizen.connect(url, { network, clock: world, ...options }))
  await world.keepBusy(citizen)
  await world.pass(5_000)
  citizen.close()
  return [...dials]
}

test('a URL with an authority makes no plain connection, whatever a priest, an option or the URL says', async () => {
  const url = writeUrl({ at: ['ws://alpha:4701'], ca: first.cert })
  const secure = ['wss://alpha:4701 with authorities', 'wss://beta:4701 with authorities']
  expect(await dialled(url)).toEqual(secure)
  expect(await dialled(url.replace('/END', '/plain/END'))).toEqual(secure)
  expect(await dialled(url.replace('alpha', 'far'), { at: 'ws://alpha:4701', tls: { ca: undefined } })).toEqual(secure)
})

test.each(['paxon://alpha:4701/plain/END', 'ws://alpha:4701'])('%s connects without TLS', async (url) => {
  expect(await dialled(url)).toEqual(['ws://alpha:4701', 'ws://beta:4701'])
})

test('addresses with and without TLS make no URL', () => {
  expect(() => writeUrl({ at: ['ws://a:1', 'wss://b:1'] })).toThrow('for all addresses or for none')
})

test('a URL object is read as its text', async () => {
  const world = new World()
  const { url } = new FakePriest(world, 'alpha', new FakeParliament())
  for (const text of [url, writeUrl({ at: [url] })]) {
    const citizen = await world.until(Citizen.connect(new URL(text), { network: world.network(), clock: world }))
    expect(await world.until(citizen.get('k'))).toMatchObject({ by: 'alpha' })
  }
})
