import { DiskPace } from '../../src/disk-pace.ts'
import { type Rivals, type Standing, whoShouldPreside, whyResign } from '../../src/election/resigning.ts'
import { nameOf } from '../../src/index.ts'

const WELL: Standing = {
  electionMs: 600,
  presidedMs: 60_000,
  waitedMs: 0,
  lateMs: 0,
  stalledMs: 0,
  hasMajority: true,
  blockedMs: 0,
  canBeRelieved: false,
  usualSyncMs: 0,
  paceMs: 0,
  othersPaceMs: 0,
}
const UNANSWERED = 'its ballot was not answered'
const STALLED = 'its disk or its loop stalled'
const STUCK = 'decrees are under way and none passes'
const ALONE = 'no majority answers its beats'

test.each<[Partial<Standing>, keyof Standing, number, string]>([
  [{ presidedMs: null }, 'waitedMs', 600, UNANSWERED],
  [{ presidedMs: null, hasMajority: false, paceMs: 400 }, 'waitedMs', 3_000, UNANSWERED],
  [{}, 'waitedMs', 600, STUCK],
  [{ electionMs: 1_200 }, 'waitedMs', 1_200, STUCK],
  [{ paceMs: 400 }, 'waitedMs', 3_000, STUCK],
  [{ paceMs: 60_000 }, 'waitedMs', 9_600, STUCK],
  [{}, 'lateMs', 600, STALLED],
  [{}, 'stalledMs', 600, STALLED],
  [{ othersPaceMs: 400 }, 'stalledMs', 800, STALLED],
  [{ othersPaceMs: 400, usualSyncMs: 400 }, 'stalledMs', 1_600, STALLED],
  [{ othersPaceMs: 400, usualSyncMs: 5_000 }, 'stalledMs', 1_600, STALLED],
  [{ stalledMs: 5_000 }, 'presidedMs', 600, STALLED],
  [{ hasMajority: false }, 'presidedMs', 600, ALONE],
  [{}, 'blockedMs', 9_600, ALONE],
  [{ canBeRelieved: true }, 'blockedMs', 1_200, ALONE],
  [{ canBeRelieved: true, othersPaceMs: 3_000 }, 'blockedMs', 6_000, ALONE],
  [{ canBeRelieved: true, othersPaceMs: 60_000 }, 'blockedMs', 9_600, ALONE],
])('with %j, a priest resigns when %s reaches %d: %s', (standing, field, ms, why) => {
  expect([ms - 1, ms].map((each) => whyResign({ ...WELL, ...standing, [field]: each }))).toEqual([null, why])
})

test('a president does not resign for its own disk if every majority needs it', () => {
  expect(whyResign({ ...WELL, stalledMs: 1e6, othersPaceMs: Number.POSITIVE_INFINITY })).toBeNull()
})

test.each<[Partial<Rivals>, string | null]>([
  [{ lawSilentMs: 599, diskFullMs: 599, disk: { slowForMs: 2_999, usualMs: 400 } }, null],
  [{ asked: nameOf('asked'), lawSilentMs: 600 }, 'asked'],
  [{ lawSilentMs: 600, diskFullMs: 600 }, 'law'],
  [{ diskFullMs: 600 }, 'room'],
  [{ unmarked: nameOf('near') }, 'near'],
  [{ unmarked: nameOf('near'), asked: nameOf('asked') }, 'asked'],
  [{ disk: { slowForMs: 3_000, usualMs: 400 } }, 'within100'],
  [{ disk: { slowForMs: 3_000, usualMs: 0 } }, null],
])('with %j, a president hands over to %s', (rivals, successor) => {
  const fit: Rivals = {
    electionMs: 600,
    lawSilentMs: 0,
    diskFullMs: 0,
    disk: { slowForMs: 0, usualMs: 1 },
    asked: null,
    unmarked: null,
    withLaw: () => nameOf('law'),
    withRoom: () => nameOf('room'),
    withSyncsWithin: (ms) => nameOf(`within${ms}`),
  }
  expect(whoShouldPreside({ ...fit, ...rivals })[0]).toBe(successor)
})

test('a disk is judged by its last four syncs within 4.8 s, without the time in which the process stood still', () => {
  const pace = new DiskPace(600)
  for (const [i, ms] of [900, 99, 500, 100, 200].entries()) pace.synced(1_000 * i, ms)
  expect([pace.longestMs, pace.usualMs, pace.slowForMs]).toEqual([500, 200, 2_000])
  pace.tick(6_800, 0, 0)
  expect([pace.longestMs, pace.usualMs]).toEqual([200, 100])
  pace.tick(7_500, 700, 690)
  expect(pace.longestMs).toBe(700)
  pace.synced(7_500, 700)
  expect([pace.longestMs, pace.slowForMs]).toEqual([200, 0])
})
