import { birthOf } from '@paxon/synod'
import { silentLog } from '../../src/logging/log.ts'
import { HistoryCopy } from '../../src/snapshots/history-copy.ts'

const MIB = 2 ** 20
const OLDER = 50_000

/** What a new disk decides, if its peers have two snapshots. */
function decided(stateMiB: number, betweenMiB: number, decrees: number, afterMiB = 1, historyMiB = 64) {
  const listed = (number: number, bytesAfter: number) => ({
    number,
    digest: '0'.repeat(32),
    bytes: stateMiB * MIB,
    agreed: true,
    bytesAfter,
  })
  const snapshots = [listed(OLDER, (betweenMiB + afterMiB) * MIB), listed(OLDER + decrees, afterMiB * MIB)]
  const list = { kind: 'held', keptFrom: OLDER + 1, snapshots, seats: { present: 2, absent: 0 } } as const
  const copy = new HistoryCopy(birthOf('00000000000000aa'), false)
  const facts = { now: 0, next: 1, isCut: false, lists: [list, list], mayWait: false, historyBytes: historyMiB * MIB }
  const need = copy.decide(facts)
  const warn = jest.fn()
  copy.received(need?.preferred ?? need?.to ?? 0, { ...silentLog, warn })
  return { need, events: warn.mock.calls.map(([{ event }]) => event) }
}

test('with a large store it takes the newest snapshot at once, and says so', () => {
  expect(decided(360, 180, 14_000)).toEqual({ need: { to: OLDER + 14_000 }, events: ['history not copied'] })
})

test.each([
  ['the replay may end in time', 360, 100, 14_000],
  ['the state is small, so trying costs little', 20, 500, 100_000],
  ['few decrees have large values', 360, 180, 2_000],
])('it copies the history if %s', (_, stateMiB, betweenMiB, decrees) => {
  expect(decided(stateMiB, betweenMiB, decrees)).toEqual({ need: { to: 1, preferred: OLDER }, events: [] })
})

test('it tries the copy if --history was raised, since the time of a replay is only a guess', () => {
  expect(decided(360, 180, 14_000, 1, 256)).toEqual({ need: { to: 1, preferred: OLDER }, events: [] })
})

test('what follows the newest snapshot does not count, since it is replayed either way', () => {
  expect(decided(360, 100, 14_000, 60)).toEqual({ need: { to: 1, preferred: OLDER }, events: [] })
})
