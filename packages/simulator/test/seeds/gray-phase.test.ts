import { Messenger } from '@paxon/messenger'
import { DIGESTS } from '@paxon/priest'
import { NOTHING_IN_TRANSIT } from '@paxon/synod'
import { DiskPace } from '../../../synod/src/disk-pace.ts'
import { LastingFaults } from '../../src/faults/faults.ts'
import type { GrayPlan, Plan } from '../../src/faults/plan.ts'
import { drawPlan, simulate } from '../../src/index.ts'
import { PriestHost } from '../../src/world/hosts.ts'
import { small } from './first-failure.ts'

jest.setTimeout(120_000)

afterEach(() => jest.restoreAllMocks())

const plans = Array.from({ length: 2_000 }, (_, seed) => drawPlan(seed))
const [{ seed } = { seed: 0 }] = plans.filter(
  ({ priests, rival, leases, links }) => priests.length === 3 && !rival && !leases && !links.distanceMs.alpha,
)
const CALM = { faults: [], strikesPresident: true, slowSyncMs: 0, bytesPerMs: 100_000, valueBytes: 0, valueAfterMs: 1 }

function runWith(gray: Partial<GrayPlan>) {
  const changes = { faults: {}, safetyMs: 100, gray: { ...CALM, ...gray } }
  return simulate({ seed, changePlan: (plan) => ({ ...small(plan), ...changes }) })
}

test.each<[string, Partial<GrayPlan>, () => void]>([
  [
    'priests cannot tell that a large value is moving',
    { bytesPerMs: 250, valueBytes: 500_000 },
    () => jest.spyOn(Messenger.prototype, 'transitOf').mockReturnValue(NOTHING_IN_TRANSIT),
  ],
  [
    'a president cannot tell its hung disk from a slow one',
    { faults: ['waiting for a hung disk'], slowSyncMs: 400 },
    () => jest.spyOn(DiskPace.prototype, 'longestMs', 'get').mockReturnValue(60_000),
  ],
])('the gray phase finds the stall if %s', async (_, gray, plant) => {
  expect((await runWith(gray)).why).toBeNull()
  plant()
  expect(await runWith(gray)).toMatchObject({
    ending: 'no progress',
    why: expect.stringContaining('in the gray phase'),
  })
})

test('a priest that is killed again and again before a large value has arrived may be sent it each time', async () => {
  const faults = ['killed again and again'] as const
  expect((await runWith({ faults, strikesPresident: false, bytesPerMs: 150, valueBytes: 900_000 })).why).toBeNull()
})

test('a priest that stops again and again, because its disk has no room for a value, may be sent it each time', async () => {
  const faults = ['out of disk space'] as const
  // With room for small writes, as after giving up history, it lives long enough to ask for the value.
  const { fillDisk } = PriestHost.prototype
  jest.spyOn(PriestHost.prototype, 'fillDisk').mockImplementationOnce(function (this: PriestHost) {
    fillDisk.call(this, 100_000)
  })
  expect((await runWith({ faults, strikesPresident: false, valueBytes: 500_000 })).why).toBeNull()
  expect(await simulate({ seed: 731_030_064 })).toMatchObject({ why: null, plan: { gray: { faults } } })
})

test("a president whose disk hangs gives way in time although another's slow disk has just begun a page", async () => {
  const plan = { gray: { faults: ['waiting for a hung disk'], strikesPresident: true } }
  expect(await simulate({ seed: 91_002_800 })).toMatchObject({ why: null, plan })
})

test('a candidate waits for the vote of a slow disk that has promised, on a decree that it has taken over', async () => {
  const plan = { alpha: 1, gray: { faults: ['out of disk space'], strikesPresident: true } }
  expect(await simulate({ seed: 92_000_649 })).toMatchObject({ why: null, plan })
})

test.each([
  ['is beginning a page when a proposal arrives', 1_600_000_097, ['isolated', 'paused']],
  ['is needed since a quick priest has just died', 1_600_000_144, ['out of disk space', 'isolated again and again']],
  ['was the only one until a quick priest returned', 1_700_001_746, ['killed again and again']],
])('a president waits for the vote of a slow disk that %s', async (_, seed, faults) => {
  expect(await simulate({ seed })).toMatchObject({ why: null, plan: { gray: { faults } } })
})

test('a write that passes in time counts, although it has waited for a slow disk since before the faults', async () => {
  const plan = { alpha: 1, gray: { faults: ['isolated'], strikesPresident: false } }
  // With alpha 1, the four slow syncs of a new page would use up the allowed pause.
  const changePlan = (drawn: Plan): Plan => ({ ...drawn, pageBytes: 64 * 1024 })
  expect(await simulate({ seed: 731_000_329, changePlan })).toMatchObject({ why: null, plan })
})

test('earlier ballots do not count if the phase begins while no priest follows a president', async () => {
  // Every round is reported as nine higher, as if that many elections had come before the phase.
  const raised = (ballot?: [number, string]) => ballot && [ballot[0] + 9, ballot[1]]
  const begin = jest.spyOn(LastingFaults.prototype, 'begin')
  const statusOf = Object.getOwnPropertyDescriptor(PriestHost.prototype, 'status')?.get
  jest.spyOn(PriestHost.prototype, 'status', 'get').mockImplementation(function (this: PriestHost) {
    const status = statusOf?.call(this)
    const hasBegun = begin.mock.calls.length > 0
    return status && { ...status, promised: raised(status.promised), ballot: hasBegun ? raised(status.ballot) : null }
  })
  expect((await runWith({})).why).toBeNull()
  expect(begin).toHaveBeenCalled()
})

test('nine priests may all send each other their digests', async () => {
  const { why, plan } = await simulate({ seed: 867_718_095 })
  expect([...plan.priests, ...(plan.rollChanges?.spares ?? [])]).toHaveLength(9)
  expect({ why, gray: plan.gray }).toMatchObject({ why: null, gray: { valueBytes: 0 } })
})

test('the gray phase finds needless copies of digests', async () => {
  const { forward } = Messenger.prototype
  jest.spyOn(Messenger.prototype, 'forward').mockImplementation(function (this: Messenger, to, part) {
    for (let copies = part[0] === DIGESTS ? 8 : 1; copies > 0; copies--) forward.call(this, to, part)
  })
  expect((await runWith({})).why).toMatch(/^priests sent \d+ bytes of digests/)
})

test('a priest that is killed again and again may exchange long hellos each time', async () => {
  const gray = { faults: expect.arrayContaining(['killed again and again']), valueBytes: 0 }
  const changePlan = (plan: Plan): Plan => ({ ...plan, damagesLive: false, lawError: { priest: 'gamma', from: 42 } })
  expect(await simulate({ seed: 741_002_670, changePlan })).toMatchObject({ why: null, plan: { gray } })
})

test('a priest that receives a snapshot is dialled again while its slow disk reopens the ledger', async () => {
  // The slow priest is cut off until the others have dropped the decrees that it lacks.
  jest.spyOn(LastingFaults.prototype, 'begin').mockImplementation(function (this: LastingFaults, _, order) {
    const { scheduler, links } = Reflect.get(this, 'world')
    scheduler.after(12_000, links.isolate(order?.at(-1)?.name, true))
    return true
  })
  const changes = {
    faults: {},
    safetyMs: 100,
    snapshots: { history: 0, snapshotIntervals: { decrees: 2, bytes: 2_000 } },
    gray: { ...CALM, slowSyncMs: 400, valueAfterMs: 25_000 },
  }
  const lines: string[] = []
  const changePlan = (plan: Plan) => ({ ...small(plan), ...changes })
  expect((await simulate({ seed, changePlan, onLine: (line) => lines.push(line) })).why).toBeNull()
  expect(lines.join('\n')).toMatch(/gray failures begin.*received the snapshot.*absent \(no connection\)/s)
})

test('the gray phase finds needless hellos', async () => {
  const { forward } = Messenger.prototype
  const begin = jest.spyOn(LastingFaults.prototype, 'begin')
  let digests = 0
  jest.spyOn(Messenger.prototype, 'forward').mockImplementation(function (this: Messenger, to, part) {
    forward.call(this, to, part)
    if (begin.mock.calls.length > 0 && part[0] === DIGESTS && ++digests % 5 === 0) this.reconnectAll()
  })
  expect((await runWith({})).why).toMatch(/^priests sent \d+ hellos/)
})

test('the gray phase finds needless copies of messages', async () => {
  const { send } = Messenger.prototype
  jest.spyOn(Messenger.prototype, 'send').mockImplementation(function (this: Messenger, ...letter) {
    for (let copies = 4; copies > 0; copies--) send.apply(this, letter)
  })
  expect((await runWith({})).why).toMatch(/^priests sent \d+ bytes, /)
})

test('plans have large values together with narrow links', () => {
  expect(plans.some(({ largeValues, links }) => largeValues !== null && links.bytesPerMs < 500)).toBe(true)
  expect(plans.some(({ gray }) => gray !== null && gray.valueBytes > 500_000 && gray.bytesPerMs < 250)).toBe(true)
})
