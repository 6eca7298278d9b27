import { decodeRequests, encodeRequests } from '@paxon/wire'
import { bufferBytes, retainedBytes } from '../../../../testing/memory.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { decodeForwarded, encodeForwardedRequests, lifeOf } from '../../src/requests/forwarding.ts'
import { type PendingRequest, pendingRequest, type RequestMessage } from '../../src/requests/request.ts'
import { BETA, Bench, inquiry, petition, TestRequester } from '../requests/request-table-bench.ts'

const MIB = 1024 * 1024
const LEFT_MS = 3_600_000
const SHORT_BYTES = 40
/** How often a priest checks the deadlines of its request table, ms. */
const EXPIRE_MS = 100

/** The requests as they arrive from a citizen in one frame. */
function inOneFrame(...asked: readonly RequestMessage[]): RequestMessage[] {
  return decodeRequests(new Uint8Array(Buffer.concat(encodeRequests(asked)))) as RequestMessage[]
}

/** The requests as another priest forwards them in one part. */
function handedOn(...asked: readonly RequestMessage[]): readonly RequestMessage[] {
  const carried = decodeForwarded(encodeForwardedRequests(lifeOf('00000000000000bb'), asked))
  return carried.kind === 'requests' ? carried.requests : []
}

const short = (asked: RequestMessage): RequestMessage =>
  ({ ...asked, left: LEFT_MS, body: new Uint8Array(SHORT_BYTES).fill(7) }) as RequestMessage
/** A long inquiry that is answered in the iteration in which it arrives. */
const long = (bytes = 2 * MIB - 1_000): RequestMessage => inquiry(2, 'local', 0, bytes)

/** Submits the first request of a frame. */
function submitted(bench: Bench, [asked]: readonly RequestMessage[], requester = bench.citizen): PendingRequest {
  const first = pendingRequest(requester, asked as RequestMessage, bench.clock.now() + LEFT_MS)
  bench.requestTable.submit(first)
  return first
}

const bodyOf = ({ message: asked }: PendingRequest): Uint8Array => ('body' in asked ? asked.body : new Uint8Array(0))

const WAYS: readonly (readonly [string, RequestMessage, (bench: Bench) => void])[] = [
  ['for a president', petition(1), (bench) => bench.requestTable.dispatch()],
  ['for a president, as an inquiry', inquiry(1), (bench) => bench.requestTable.dispatch()],
  ['for the law', inquiry(1, 'at-least', 9), (bench) => bench.requestTable.dispatch()],
  ['for its decree to pass', petition(1), (bench) => bench.presidesNow()],
  ['for a round', inquiry(1), (bench) => bench.presidesNow()],
  ['for the president that it was forwarded to', petition(1), (bench) => bench.hearsNow(BETA)],
]

test.each(WAYS)('a request that waits %s keeps its body in memory, and not its whole frame', (_, asked, wait) => {
  const isPriests = [inOneFrame, handedOn]
  for (const come of isPriests) {
    for (const beside of [long(), long(60_000), petition(2, 60_000)]) {
      const bench = new Bench()
      const waiting = submitted(bench, come(short(asked), beside))
      wait(bench)
      bench.pass(EXPIRE_MS)
      bench.pass(EXPIRE_MS)
      expect(bench.citizen.told).toEqual([])
      expect(bodyOf(waiting)).toEqual(new Uint8Array(SHORT_BYTES).fill(7))
      expect(bodyOf(waiting).buffer.byteLength).toBe(SHORT_BYTES)
    }
  }
})

test('a body is not copied if its request is answered soon, or if it is most of its frame', () => {
  const bench = new Bench()
  const waiting = submitted(bench, inOneFrame(short(petition(1)), long()))
  const large = submitted(bench, inOneFrame(petition(3, MIB), petition(4, MIB / 2)))
  const [body, largeBody] = [bodyOf(waiting), bodyOf(large)]
  bench.pass(EXPIRE_MS)
  expect(bodyOf(waiting)).toBe(body)
  bench.pass(EXPIRE_MS)
  expect(bodyOf(large)).toBe(largeBody)
})

test('a request whose body was copied is proposed and answered like any other', () => {
  const bench = new Bench()
  submitted(bench, inOneFrame(short(petition(1)), long()))
  for (let times = 0; times < 3; times++) bench.pass(EXPIRE_MS)
  bench.hearsNow(BETA)
  expect(bench.carried.flatMap(({ requests }) => requests)).toMatchObject([
    { type: 'petition', seq: 1, left: LEFT_MS - 3 * EXPIRE_MS - 100, body: new Uint8Array(SHORT_BYTES).fill(7) },
  ])
  bench.requestTable.forwardedReply(BETA, { type: 'error', id: 1, code: 'OVERLOADED', message: '', outcome: 'none' })
  expect(bench.citizen.told).toEqual(['1 OVERLOADED none'])
  // The bytes that were counted for a copied body are subtracted again.
  const next = new Bench({ waitingBytesMax: 1 })
  submitted(next, inOneFrame(short(petition(1)), long()))
  for (let times = 0; times < 3; times++) next.pass(EXPIRE_MS)
  next.pass(LEFT_MS)
  next.ask(petition(2))
  expect(next.citizen.told).toEqual(['1 NO_PRESIDENT none'])
})

test('frames of 2 MiB with a short petition that waits and a long inquiry that is refused are not kept in memory', () => {
  const bench = new Bench()
  const citizen = new TestRequester()
  for (let i = 0; i < 200; i++) {
    for (const asked of inOneFrame(short(petition(1 + i)), long())) bench.ask(asked, citizen)
    bench.requestTable.dispatch()
  }
  bench.pass(EXPIRE_MS)
  bench.pass(EXPIRE_MS)
  expect(citizen.replies).toHaveLength(200)
  const retained = retainedBytes(() => bench.requestTable.end())
  expect(citizen.replies).toHaveLength(400)
  // Far less than the 400 MiB of all frames. The engine may free a few buffers late.
  expect(retained).toBeLessThan(16 * MIB)
}, 60_000)

test('nor does a priest without a president keep them', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = island.greeting('alpha')
  for (const name of ['beta', 'gamma']) island.host(name).kill()
  await island.until(() => island.host('alpha').status.president === null)
  const before = bufferBytes()
  for (let i = 0; i < 100; i++) {
    citizen.say({ ...short(petition(1 + 2 * i)), id: 1 + 2 * i }, { ...long(), id: 2 + 2 * i })
    await island.pass(1)
  }
  await island.pass(3 * EXPIRE_MS)
  expect(citizen.replies.filter(({ type }) => type === 'error')).toHaveLength(100)
  expect(bufferBytes() - before).toBeLessThan(16 * MIB)
}, 60_000)
