import type { Connection, DialFailure, Network } from '@paxon/messenger'
import { type CitizenReply, type CitizenRequest, decodeRequests, encodeReplies } from '@paxon/wire'
import { legislator } from '../../../testing/wire/status.ts'
import { countdown } from '../src/settings/shared-flags.ts'
import { accessWith } from '../src/survey/ask-all-priests.ts'
import { examine } from '../src/survey/examine.ts'

const PARLIAMENT = 'a'.repeat(32)
const NAMES = ['alpha', 'beta', 'gamma']
const priests = Object.fromEntries(NAMES.map((name) => [name, `ws://${name}:1`]))

/** How a priest takes its nth connection: after how many ms it answers, or hangs up. */
let mockManner: (
  name: string,
  nth: number,
) => { readonly ms: number; readonly hangsUp?: boolean; readonly refusal?: DialFailure }
let connections: string[]
let decree: number

function replyTo({ type }: CitizenRequest, name: string, url: string): unknown {
  const [id, parliament, president] = [1, PARLIAMENT, 'alpha']
  if (type === 'hello') return { type: 'welcome', version: 5, parliament, name, president, priests }
  if (type === 'session') return { type: 'answer', id, decree: ++decree, parliament, by: name, body: new Uint8Array() }
  const seats = NAMES.map((name) => ({ name, present: true }))
  return { type, id, status: { ...legislator(name, { url, president, applied: decree }), seats } }
}

const network: Network = {
  listen() {},
  dial({ url }, done) {
    const name = new URL(url).hostname
    const { ms, hangsUp, refusal } = mockManner(name, connections.filter((each) => each === name).length)
    connections.push(name)
    const send = (frame: Uint8Array[]) => {
      const replies = decodeRequests(Buffer.concat(frame)).map((request) => replyTo(request, name, url))
      void Promise.resolve().then(() => connection.onFrame(Buffer.concat(encodeReplies(replies as CitizenReply[]))))
    }
    const connection = { send, close() {} } as unknown as Connection
    return clock.after(ms, () => done(hangsUp || refusal ? null : connection, refusal ?? null))
  },
}
jest.mock('@paxon/messenger', () => ({
  ...jest.requireActual<object>('@paxon/messenger'),
  slowLookupText: (url: string) => (mockManner(new URL(url).hostname, 0).ms === 1e6 ? 'its lookup is slow' : null),
}))

beforeEach(() => jest.useFakeTimers())
afterEach(() => jest.useRealTimers())

/** The system's clock does not follow fake timers that are advanced by hand. */
const clock = {
  now: () => performance.now(),
  after(ms: number, call: () => void) {
    const timer = setTimeout(call, ms)
    return () => clearTimeout(timer)
  },
}

async function health(manner: typeof mockManner) {
  mockManner = manner
  connections = []
  decree = 0
  const leftMs = countdown(10_000)
  const addresses = { urls: Object.values(priests), names: new Map(), guessed: false, folder: null, parliament: null }
  const ended = examine(addresses, { ...accessWith(null, {}), clock, network }, leftMs).then((report) => ({
    ...report,
    leftMs: leftMs(),
  }))
  await jest.advanceTimersByTimeAsync(10_010)
  return ended
}

test('priests that need more than a fifth of the deadline for each answer are healthy', async () => {
  expect(await health(() => ({ ms: 3_000 }))).toMatchObject({ health: 'healthy', present: 3 })
})

test('a priest that ends a slow handshake is asked again', async () => {
  expect(await health((_, nth) => ({ ms: nth < 2 ? 3_000 : 10, hangsUp: nth < 2 }))).toMatchObject({
    health: 'healthy',
  })
})

test('a refused connection is an answer, and one decree is enough', async () => {
  const report = await health((name) => ({ ms: 10, hangsUp: name === 'gamma' }))
  expect(report).toMatchObject({ health: 'degraded', present: 2 })
  expect(report.leftMs).toBeGreaterThan(9_900)
  expect(decree).toBe(1)
})

test('a president that freezes after its first answer leaves time for the others', async () => {
  const report = await health((name, nth) => ({ ms: name === 'alpha' && nth > 0 ? 20_000 : 10 }))
  expect(report).toMatchObject({ health: 'degraded', problems: [{ priest: 'alpha' }] })
})

test('priests that are all too busy to answer after the decree are not said to lag', async () => {
  expect(await health(() => ({ ms: 4_000 }))).toMatchObject({ health: 'degraded', problems: [{ problem: 'load' }] })
})

test('slow lookups are named, and the line claims neither a minority nor a president that it has not seen', async () => {
  const { text, ...report } = await health((name) => ({ ms: name === 'beta' ? 10 : 1e6 }))
  expect(report).toMatchObject({ health: 'degraded', president: 'alpha', present: 1 })
  expect(text).toMatch(/a majority works.*; alpha was not asked, since its lookup is slow; gamma/)
  expect(text).not.toMatch(/presides|seats present/)
})

test('priests that cannot know the secret yet, as while they open their ledgers, give a report and no error', async () => {
  const report = await health(() => ({
    ms: 1,
    refusal: { kind: 'rejected', message: 'this priest does not know the secret, and lags' },
  }))
  expect(report).toMatchObject({ health: 'unavailable', text: expect.stringMatching(/wrong.*account/) })
})
