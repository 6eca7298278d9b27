import { Messengers } from '../../src/faults/message-faults.ts'
import { simulate, simulatePrograms } from '../../src/index.ts'
import { Program } from '../../src/programs/program.ts'
import { small } from './first-failure.ts'

jest.setTimeout(60_000)

afterEach(() => jest.restoreAllMocks())

/** Delays every other forwarded renewal, so that one of them arrives each second. @returns the delayed frames */
function delayRenewals(fromMs) {
  const delayed = []
  let renewals = 0
  jest.spyOn(Messengers.prototype, 'carry').mockImplementation(function (frame, deliver) {
    if (this.isReliable || !Buffer.concat(frame).includes('"renew"') || ++renewals % 2 === 0) return deliver(frame)
    this.chance = { waitMs: () => fromMs + 1_000 * delayed.length - this.scheduler.now }
    delayed.push(frame)
    this.deliverLate(frame, deliver)
  })
  return delayed
}

const calm = (plan) => ({ ...plan, faults: {}, snapshots: null, lawError: null, safetyMs: 10_000 })

test('leases may outlast their programs for as long as delayed renewals arrive', async () => {
  const { end } = Program.prototype
  jest.spyOn(Program.prototype, 'end').mockImplementation(function () {
    end.call(this, 'kill')
  })
  const delayed = delayRenewals(10_000)
  const steady = { jobs: ['register'], learn: false, cutEveryMs: null, freezeEveryMs: null, lifeMs: 600_000 }
  const changePlan = (plan) => {
    const services = plan.priests.map(({ name }, i) => ({
      ...plan.programs.services[0],
      ...steady,
      name: `p${i + 1}`,
      at: [name],
    }))
    return {
      ...calm(plan),
      programs: { ...plan.programs, aheadMs: 0, outage: null, shortOfRoom: null, ttlMs: 3_000, services },
    }
  }
  expect(await simulatePrograms({ seed: 1, changePlan })).toMatchObject({ ending: 'clean', why: null })
  expect(delayed.length).toBeGreaterThan(10)
})

test('the main run gives leases their TTL after the last delayed renewal', async () => {
  const delayed = delayRenewals(60_000)
  const { why, plan, virtualMs } = await simulate({ seed: 9, changePlan: (plan) => calm(small(plan)) })
  expect(why).toBeNull()
  expect(delayed.length).toBeGreaterThan(0)
  const ttlMs = Math.max(...plan.leases.holders.map((holder) => holder.ttlMs))
  expect(virtualMs).toBeGreaterThan(60_000 + 1_000 * (delayed.length - 1) + ttlMs)
})
