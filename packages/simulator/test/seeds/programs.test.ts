import { Citizen, type Consuming } from '@paxon/citizen'
import { KeyValueLaw } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { Attempt } from '../../../citizen/src/keys/attempt.ts'
import { SentWrite } from '../../../citizen/src/keys/chains.ts'
import { CursorTransaction } from '../../../citizen/src/lasting/cursor-transaction.ts'
import { LeaseRenewer } from '../../../citizen/src/locks/lease-renewer.ts'
import { KeyMirror } from '../../../citizen/src/watches/mirror.ts'
import { drawPlan, failureText, type Plan, simulate, simulatePrograms } from '../../src/index.ts'
import { drawsPrograms } from '../../src/programs/plan.ts'
import { JOBS, type ProgramsPlan, type ServicePlan } from '../../src/programs/services.ts'

/** Several seeds may have to run until one shows the bug. */
jest.setTimeout(180_000)

afterEach(() => jest.restoreAllMocks())

const CAREFUL = { 'is slow': 0, throws: 0, 'catches everything': 0, 'writes too much': 0, 'ignores its signal': 0 }

/** Two programs of one kind and no faults, so that most seeds meet a bug of these programs. */
const only =
  (service: Partial<ServicePlan>, programs: Partial<ProgramsPlan> = {}, safetyMs = 3_000) =>
  (plan: Plan): Plan => ({
    ...plan,
    faults: {},
    snapshots: null,
    safetyMs,
    programs: plan.programs && {
      ...plan.programs,
      aheadMs: 0,
      outage: null,
      shortOfRoom: null,
      ...programs,
      services: plan.programs.services
        .slice(0, 2)
        .map((each) => ({ ...each, flaws: CAREFUL, cutEveryMs: null, thinkMs: 200, ...service })),
    },
  })

/** Each change of the client makes other runs of all seeds, so there are many more than a bug needs. */
async function firstComplaint(changePlan: (plan: Plan) => Plan): Promise<string> {
  for (let seed = 1; seed <= 25; seed++) {
    const { why } = await simulatePrograms({ seed, changePlan })
    if (why !== null) return why
  }
  return 'all seeds are clean'
}

test('programs with all jobs are clean, and get an answer to each kind of call', async () => {
  const calls = 'put cas transact update atomically putAll deletePrefix history past lock runOnce set ready'.split(' ')
  const unseen = new Set([
    ...calls.map((call) => new RegExp(`-\\d+ ${call} [^→]*→ ([{"\\d]|done)`)),
    ...[/handles \d+ changes/, /shows \d+ keys/, /holds office/],
  ])
  const onLine = (line: string) => {
    for (const pattern of unseen) if (pattern.test(line)) unseen.delete(pattern)
  }
  for (let seed = 1; seed <= 10 && unseen.size > 0; seed++) {
    const outcome = await simulatePrograms({ seed, changePlan: only({ jobs: JOBS, lifeMs: 1e9 }), onLine })
    if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
  }
  expect([...unseen]).toEqual([])
})

test('the trace is the same in each run, and covers what programs are told', async () => {
  const changePlan = only({ jobs: ['write'], lifeMs: 1e9, freezeEveryMs: null })
  const traceOf = async () => (await simulatePrograms({ seed: 1, changePlan })).trace
  const trace = await traceOf()
  expect(await traceOf()).toBe(trace)
  const { update } = Citizen.prototype
  jest.spyOn(Citizen.prototype, 'update').mockImplementation(async function (this: Citizen, ...given) {
    return { ...(await update.apply(this, given)), more: true }
  })
  expect(await traceOf()).not.toBe(trace)
})

test('a seed that draws programs fails with them, and names the line that runs them again', async () => {
  const isSmall = ({ priests, rollChanges }: Plan) => priests.length === 1 && rollChanges === null
  const seed = Array.from({ length: 2_000 }, (_, i) => i).find((i) => drawsPrograms(i) && isSmall(drawPlan(i))) ?? 0
  jest.spyOn(Citizen.prototype, 'update').mockRejectedValue(new TypeError('a planted bug'))
  const outcome = await simulate({ seed })
  expect(outcome).toMatchObject({ ending: 'crash', why: expect.stringContaining('a planted bug') })
  expect(failureText(outcome)).toContain(`simulate --seed ${seed} --programs --verbose`)
})

describe('a planted bug is found:', () => {
  test('consume commits a batch that was too large, if the handler catches the error', async () => {
    jest.spyOn(Attempt.prototype, 'excess', 'get').mockReturnValue(null)
    const flaws = { ...CAREFUL, 'catches everything': 1, 'writes too much': 1 }
    expect(await firstComplaint(only({ jobs: ['write', 'consume'], flaws }))).toMatch(
      /the consumer has skipped|it should have gone on/,
    )
  })

  test('consume runs its handler again where it could repeat the commit', async () => {
    const { commit } = CursorTransaction.prototype
    let commits = 0
    jest.spyOn(CursorTransaction.prototype, 'commit').mockImplementation(function (this: CursorTransaction) {
      return ++commits % 3 === 0 ? Promise.reject(new ParliamentError('UNREACHABLE', 'planted')) : commit.call(this)
    })
    expect(await firstComplaint(only({ jobs: ['write', 'consume'] }))).toMatch(/handled again without a reason/)
  })

  test('consume moves its cursor back when onGap has thrown', async () => {
    const { consume } = Citizen.prototype
    jest.spyOn(Citizen.prototype, 'consume').mockImplementation(function (this: Citizen, name, what, handle, options) {
      const moveBack = async (error: unknown) => {
        let last = ''
        for await (const { value } of this.history({ key: name })) if (!value?.endsWith('.state')) last = `${value}`
        await this.put(name, last)
        throw error
      }
      const onGap = options?.onGap
      return consume.call(this, name, what, handle, {
        ...options,
        onGap: onGap && ((...given) => Promise.resolve(onGap(...given)).catch(moveBack)),
      })
    })
    const flaws = { ...CAREFUL, throws: 0.3 }
    expect(await firstComplaint(only({ jobs: ['write', 'consume'], flaws }, {}, 6_000))).toMatch(
      /counts \S+ orders, not/,
    )
  })

  test('consume is ready before it has read its start', async () => {
    const { consume } = Citizen.prototype
    jest.spyOn(Citizen.prototype, 'consume').mockImplementation(function (this: Citizen, ...given) {
      let real: Consuming | undefined
      const begin = () => {
        real = consume.apply(this, given)
        return real
      }
      const late = this.put('detour', '').then(begin, ({ code }) => (code === 'CLOSED' ? undefined : begin()))
      return Object.assign(late, { ready: Promise.resolve(), end: async () => await real?.end?.() })
    })
    expect(await firstComplaint(only({ jobs: ['write', 'consume'], lifeMs: 1e9 }))).toMatch(/the consumer has skipped/)
  })

  test('a write with a lock in the place of its options is not fenced', async () => {
    for (const name of ['put', 'cas', 'transact', 'update', 'atomically', 'putAll'] as const) {
      const write = Citizen.prototype[name]
      jest.spyOn(Citizen.prototype, name).mockImplementation(function (this: Citizen, ...given: unknown[]) {
        const { token, tokens, signal } = Object(given.at(-1))
        return Reflect.apply(write, this, (token ?? tokens) === undefined ? given : [...given.slice(0, -1), { signal }])
      })
    }
    const flaws = { ...CAREFUL, 'ignores its signal': 1 }
    expect(await firstComplaint(only({ jobs: ['locks'], flaws, lifeMs: 1e9 }, {}, 10_000))).toMatch(
      /the fenced write has passed/,
    )
  })

  test('a release is tried only for the time that its lease has left, so nobody leads after an outage', async () => {
    jest.spyOn(LeaseRenewer.prototype, 'untilAnswered').mockImplementation(async (ask) => {
      // A lease that counts as lost has a fifth of its TTL left.
      await ask({ deadlineMs: 12_000 / 5 }).catch(() => {})
    })
    const outage = { afterMs: 2_000, forMs: 14_000 }
    const changePlan = only({ jobs: ['lead'], lifeMs: 1e9, freezeEveryMs: null }, { ttlMs: 12_000, outage }, 16_000)
    expect(await firstComplaint(changePlan)).toMatch(/nobody leads, and the lock is with lease/)
  })

  test('update writes without looking whether the key has changed', async () => {
    jest.spyOn(Citizen.prototype, 'update').mockImplementation(async function (this: Citizen, key, change, options) {
      const old = await this.get(key, options)
      const value = await change(old.value)
      if (value === old.value) return old
      const { decree } = await (value === null ? this.delete(key, options) : this.put(key, value, options))
      return value === null ? { decree, value, version: null } : { decree, value, version: decree }
    })
    expect(await firstComplaint(only({ jobs: ['write'], lifeMs: 1e9 }))).toMatch(/lost an update/)
  })

  test('a chained write passes after any answer to its predecessor, whoever has written the key', async () => {
    const law: { holds(condition: object): boolean } = Object(KeyValueLaw.prototype)
    const { apply } = KeyValueLaw.prototype
    const { holds } = law
    jest.spyOn(KeyValueLaw.prototype, 'apply').mockImplementation(function (this: KeyValueLaw, body, ...rest) {
      const isChained = Buffer.from(body).includes('"after"')
      if (isChained) Object(this).holds = (each: object) => 'version' in each || holds.call(this, each)
      const answer = apply.call(this, body, ...rest)
      delete Object(this).holds
      return answer
    })
    expect(await firstComplaint(only({ jobs: ['write'], lifeMs: 1e9 }))).toMatch(
      /the answer to .*"after".*"ok":true.* instead of/,
    )
  })

  test('an update that throws or changes nothing counts on a predecessor that has failed', async () => {
    const { settle } = SentWrite.prototype
    jest.spyOn(SentWrite.prototype, 'settle').mockImplementation(function (this: SentWrite, result) {
      settle.call(this, result ?? { decree: Number.MAX_SAFE_INTEGER, value: this.to.value, version: 1 })
    })
    const flaws = { ...CAREFUL, throws: 0.3, 'is slow': 0.05 }
    expect(await firstComplaint(only({ jobs: ['write'], flaws, lifeMs: 1e9 }))).toMatch(/which the key never had/)
  })

  test('a mirror names a decree whose state it does not have yet', async () => {
    jest.spyOn(KeyMirror.prototype, 'decree', 'get').mockReturnValue(Number.MAX_SAFE_INTEGER)
    expect(await firstComplaint(only({ jobs: ['write', 'mirror'] }))).toMatch(/it showed a state that decree/)
  })

  test('past gives the state after its decree', async () => {
    const { past } = Citizen.prototype
    jest.spyOn(Citizen.prototype, 'past').mockImplementation(function (this: Citizen, what, options) {
      return past.call(this, what, { ...options, before: options.before + 1 })
    })
    expect(await firstComplaint(only({ jobs: ['write', 'past'] }))).toMatch(/before decree \d+ it gave/)
  })

  test('register goes on renewing its lease after its end', async () => {
    jest.spyOn(LeaseRenewer.prototype, 'abandon').mockResolvedValue()
    expect(await firstComplaint(only({ jobs: ['register'], lifeMs: 500, awayMs: 10 }))).toMatch(
      /lease \d+ has not ended/,
    )
  })
})

test('a program whose mirror needs many small pages gives it a longer deadline', async () => {
  const changePlan = (drawn: Plan): Plan => {
    const plan = only({ freezeEveryMs: null })(drawn)
    const [writer, reader] = plan.programs.services
    const services = [
      { ...writer, jobs: ['write'], flaws: { ...CAREFUL, 'writes too much': 1 }, deadlineMs: 10_000, lifeMs: 1e9 },
      { ...reader, jobs: ['mirror'], deadlineMs: 500, lifeMs: 500, awayMs: 10 },
    ]
    const links = { ...plan.links, latencyMs: 40, jitterMs: 1 }
    return { ...plan, links, programs: { ...plan.programs, services }, drawnLimits: { LIST_ENTRIES_MAX: 2 } }
  }
  let hasFailedToLoad = false
  const onLine = (line: string) => {
    hasFailedToLoad ||= line.includes('give a large state a longer')
  }
  for (let seed = 1; seed <= 25 && !hasFailedToLoad; seed++)
    expect((await simulatePrograms({ seed, changePlan, onLine })).why).toBeNull()
  expect(hasFailedToLoad).toBe(true)
})
