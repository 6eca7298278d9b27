import {
  encodeEnvelope,
  FINGERPRINT_CHARS,
  KeyValueLaw,
  LATEST_LEVEL,
  LawExecutor,
  ONCE_ID_CHARS,
  putBody,
  withTag,
} from '@paxon/law'
import { checkRepeats } from '../src/checkers/repeats.ts'
import { drawPlan } from '../src/faults/draw-plan.ts'
import { Verdict } from '../src/outcome.ts'
import { Site } from '../src/runs/site.ts'
import { decreePasses, pass, RunFailed, until } from '../src/runs/waits.ts'
import { FaultyLaw } from '../src/world/faulty-law.ts'
import { History, type Reply } from '../src/world/history.ts'

/** The law stores Xa in place of aa at decree 2, and rightly bb at decree 4. */
function corruptedLaw() {
  const history = new History()
  const faulty = new FaultyLaw({ priest: 'alpha', from: 2, harms: 'a value' }, history.calls, () => {})
  const law = new KeyValueLaw()
  faulty.plantIn(law)
  law.apply(putBody('k0', 'aa'), 2)
  law.apply(putBody('k0', 'bb'), 4)
  const read = (reply: Reply, key = 'k0') => {
    const call = history.begin('c1', { kind: 'get', key, level: 'local' }, 0)
    history.end(call, { kind: 'answered', reply })
    return call
  }
  return { faulty, read }
}

const CORRUPTED = { decree: 3, value: 'Xa', version: 2 }

test('only the wrong value that the law held as of that decree is excused', () => {
  const { faulty, read } = corruptedLaw()
  expect(faulty.mayHaveAnswered(read(CORRUPTED))).toBe(true)
  expect(faulty.mayHaveAnswered(read(CORRUPTED, 'k1'))).toBe(false)
  for (const other of [{ decree: 1 }, { decree: 4 }, { value: 'Xb' }, { version: 3 }])
    expect(faulty.mayHaveAnswered(read({ ...CORRUPTED, ...other }))).toBe(false)
})

test('the wrong state ends when its priest starts over without a restart, and stays on record', () => {
  const { faulty } = corruptedLaw()
  const law = new KeyValueLaw()
  faulty.plantIn(law)
  law.apply(putBody('k0', 'aa'), 2)
  expect(faulty.storedAt(2)).toEqual({ number: 2, value: 'Xa', version: 2 })
  expect(faulty).toMatchObject({ hasWrongState: false, hasEndedUnnoticed: true })
})

test('a call that begins after the priest has noticed is not excused', () => {
  const { faulty, read } = corruptedLaw()
  const before = read(CORRUPTED)
  faulty.noticed()
  expect([before, read(CORRUPTED)].map((call) => faulty.mayHaveAnswered(call))).toEqual([true, false])
})

test.each([
  [['stateEnded', 'noticed'], true],
  [['noticed', 'stateEnded'], false],
] as const)('after %j, the wrong state has ended unnoticed: %p', (events, isUnnoticed) => {
  const { faulty } = corruptedLaw()
  for (const event of events) faulty[event]()
  expect(faulty.hasEndedUnnoticed).toBe(isUnnoticed)
})

test('a call is not excused once a put has overwritten the wrong value', () => {
  const { faulty, read } = corruptedLaw()
  expect(faulty.mayHaveAnswered(read({ decree: 4, value: 'bb', version: 4 }))).toBe(false)
})

test.each([
  [' ', true],
  ['0', false],
])('if a faulty law adds %j to the answer of a tagged write, that is the same result: %s', (added, isClean) => {
  const id = 'a'.repeat(ONCE_ID_CHARS)
  const body = withTag(putBody('k', 'v'), { id, fingerprint: '_'.repeat(FINGERPRINT_CHARS) })
  const session = encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 })
  const write = encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 0, body })
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: LATEST_LEVEL })
  executor.apply(1, session)
  const { bytes } = executor.apply(2, write) as { bytes: Uint8Array }
  const told = [{ decree: 2, answer: Buffer.concat([bytes, Buffer.from(added)]) }]
  const verdict = new Verdict(() => {})
  checkRepeats([{ id, counter: 'k', told }], [session, write], LATEST_LEVEL, verdict)
  expect(verdict.isClean).toBe(isClean)
})

test('a priest that is killed before the slow read of its rebuild can read in its next life', async () => {
  const lawError = { priest: 'alpha', from: 1, rebuildMs: 100 }
  const { world, hosts } = new Site({ ...drawPlan(1), lawError }, { seed: 1 })
  const [alpha] = hosts
  alpha.start()
  await pass(world, 2_000)
  alpha.log.warn({ event: 'law rebuilt' }, 'rebuilds the law')
  alpha.kill()
  alpha.start()
  const done = jest.fn()
  alpha.disk.readLater(`${alpha.folder}/${alpha.disk.list(alpha.folder)[0]}`, 0, 1, done)
  await pass(world, 2_000)
  expect(done).toHaveBeenCalled()
})

describe('after all priests were killed just when a wrong law had answered', () => {
  async function killedSite() {
    const site = new Site({ ...drawPlan(1), lawError: { priest: 'alpha', from: 1 } }, { seed: 1 })
    const { world, hosts, god } = site
    for (const process of [god, ...hosts]) process.start()
    await until(site, () => hosts.every(({ status }) => status?.president != null), 10_000, 'no president')
    site.citizen({ name: 'first', at: ['alpha'], learn: false }).put('k0', 1_000)
    await until(site, () => world.faultyLaw.hasWrongState, 1_000, 'no wrong answer')
    for (const host of hosts) host.kill()
    for (const host of hosts) host.start()
    const isHalted = ({ status }) => status?.ownLaw?.halted?.includes('last-answers')
    await until(site, () => hosts.every(isHalted), 5_000, 'the laws did not halt')
    return site
  }

  test('any wait lets the operator give up the wrong answers', async () => {
    const site = await killedSite()
    await decreePasses(site)
    expect(site.history.calls.at(-1).ended.how.kind).toBe('answered')
  })

  test('a wait then fails if it takes longer than its usual time', async () => {
    const site = await killedSite()
    const { scheduler, faultyLaw } = site.world
    let givenUpAt = null
    const isLate = () => {
      if (faultyLaw.isGivenUp) givenUpAt ??= scheduler.now
      return givenUpAt !== null && scheduler.now >= givenUpAt + 1_500
    }
    await expect(until(site, isLate, 1_000, 'too late')).rejects.toThrow(RunFailed)
    expect(givenUpAt).not.toBeNull()
  })

  test('a wait gets no more time if the priests have not halted', async () => {
    const site = await killedSite()
    await decreePasses(site)
    const { scheduler, faultyLaw } = site.world
    faultyLaw.isGivenUp = false
    const late = scheduler.now + 1_500
    await expect(until(site, () => scheduler.now >= late, 1_000, 'too late')).rejects.toThrow(RunFailed)
  })

  test('a wait fails if the answers halt the priests although they have been given up', async () => {
    const site = await killedSite()
    site.world.faultyLaw.isGivenUp = true
    await expect(decreePasses(site)).rejects.toThrow(RunFailed)
  })
})

test('a wait gets no more time without wrong answers', async () => {
  const site = new Site({ ...drawPlan(1), lawError: null }, { seed: 1 })
  site.god.start()
  await expect(until(site, () => site.world.scheduler.now >= 1_500, 1_000, 'too late')).rejects.toThrow(RunFailed)
})
