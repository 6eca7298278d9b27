import { callBody, type DefinedLaw, defineLaw, fieldsIn, type State } from '@paxon/law'
import { majorityOf, ParliamentError } from '@paxon/wire'
import type { Plan } from '../faults/plan.ts'
import { Chance } from './chance.ts'
import type { PriestHost, World } from './hosts.ts'
import { type ProgramPlan, SimulatedProgram } from './programs.ts'

/**
 * One seed in eight has a second run, in which a law of `defineLaw` is deployed and rolled back under the same faults.
 */
export const drawsDeploys = (seed: number): boolean => new Chance(`${seed}`).split('deploys').happens(1 / 8)

/**
 * Derives the plan for the run that deploys a custom law. It has no key-value clients, which cannot talk to such a law.
 */
export const planOfDeploys = (plan: Plan): Plan => ({
  ...plan,
  citizens: [],
  leases: null,
  lawError: null,
  rollChanges: null,
  patient: null,
  rival: null,
  godCalls: null,
  godLeavesMs: null,
})

/** A release of the law. Changing `fee` edits the commands' behaviour, and changing `commands` adds or removes some. */
interface Release {
  readonly fee: number
  readonly commands: number
  /** Each revision stores its keys under a different prefix. */
  readonly revision: number
  readonly flaw?: 'migrate throws' | 'differs'
}

/** A special argument. Called with it, a law with the flaw 'differs' returns a different result than other laws. */
const ODD = 'odd'

/** Builds a release's law. Each call stores its result, which depends on the current fee and on all earlier calls. */
function lawOf({ fee, commands, revision, flaw }: Release): DefinedLaw {
  const keyOf = (name: string) => `${revision}/${name}`
  const entriesOf = (state: State, of: number) =>
    [...state.entries(`${of}/`)].map(([key, value]) => [key.slice(`${of}/`.length), value] as const)
  const pay = (state: State<number>, token: string): number => {
    if (token === ODD) return Number(flaw === 'differs')
    const sum = (state.get(keyOf('sum')) ?? 0) + fee
    state.set(keyOf('sum'), sum)
    state.set(keyOf(token), state.has(keyOf(token)) ? -1 : sum)
    return sum
  }
  const migrate = (state: State, from: number) => {
    for (const [name, value] of entriesOf(state, from)) {
      state.delete(`${from}/${name}`)
      if (flaw !== 'migrate throws') state.set(keyOf(name), value)
    }
    if (flaw === 'migrate throws') throw new Error('a planned failure')
  }
  return defineLaw({
    name: 'fees',
    ...(revision > 1 && { revision, migrate }),
    commands: Object.fromEntries(Array.from({ length: commands }, (_, i) => [`pay${i}`, pay])),
    questions: { all: (state) => Object.fromEntries(entriesOf(state, revision)) },
  })
}

const CALL_MS = 2_000
const END_MS = 90_000

/**
 * Simulates developers who deploy, edit, migrate and roll back a custom law while their application keeps calling it.
 * Every answer is checked.
 */
export class Deploys extends SimulatedProgram<ProgramPlan> {
  private readonly hosts: readonly PriestHost[]
  private release: Release = { fee: 1, commands: 1, revision: 1 }
  /** Priests that stay down even after the faults have ended. */
  private away: readonly PriestHost[] = []
  /** Each call's result by token; undefined if the call was reported to have no effect. */
  private readonly told = new Map<string, unknown>()
  private calls = 0
  private isDone = false

  constructor(world: World, hosts: readonly PriestHost[], chance: Chance) {
    const plan = { name: 'team', at: [], learn: false, clockRate: 1, freezeEveryMs: null, freezeMs: [0, 0] } as const
    super(
      world,
      plan,
      hosts.map(({ url }) => url),
      chance,
      world.plan.secret,
    )
    this.hosts = hosts
    for (const host of hosts) host.deployed = lawOf(this.release)
  }

  start(): void {
    void Promise.all([this.callOn(), this.callOn(), this.deployOn()]).then(async () => {
      await this.check()
      if (this.hosts.length >= 3 && this.chance.happens(1 / 2)) await this.differ()
      this.isDone = true
    })
  }

  /** Waits for the last calls and their checks. Call it after `finish`, once the faults have ended. */
  async conclude(): Promise<void> {
    const { scheduler, verdict } = this.world
    if ((await scheduler.runUntil(() => this.isDone, END_MS)) || !verdict.isClean) return
    const states = this.hosts.map(({ name, status }) => `${name}: ${status?.ownLaw?.halted ?? status?.law?.state}`)
    verdict.noProgress(`the deploys of a law did not end (${states.join('; ')})`)
  }

  private async deployOn(): Promise<void> {
    const { chance } = this
    while (!this.isFinished) {
      await this.wait(chance.waitMs(800))
      const step = chance.pick(['add', 'roll back', 'edit', 'call off', 'migrate', 'migrate'] as const)
      const { release } = this
      const { commands } = release
      this.world.trace.log(this.world.scheduler.now, 'team', `deploy: ${step}`)
      if (step === 'add') await this.deploy({ ...release, commands: commands + 1 })
      else if (step === 'roll back') {
        // Roll back the newest command, and then restore it. If the priests had already agreed to use that command,
        // they halt their laws until it is back.
        await this.deploy({ ...release, commands: Math.max(1, commands - 1) })
        await this.deploy(release)
      } else {
        await this.insist(() => this.citizen.pauseLaw({ deadlineMs: 4 * CALL_MS }))
        if (step === 'edit')
          await this.deploy({ ...release, fee: chance.integer(1, 3), commands: chance.integer(1, 3) })
        if (step === 'migrate') await this.migrate({ ...release, revision: release.revision + chance.integer(1, 2) })
        await this.insist(
          () => this.citizen.resumeLaw(),
          // Resuming is refused if the priests run different releases, as when a fault restarted only some of them.
          // Deploy the release to all.
          ({ code }) => code === 'BAD_REQUEST' && this.deploy(this.release),
        )
      }
    }
  }

  /**
   * Deploys a new revision of the paused law, with a new key layout. Sometimes a release whose `migrate` throws is
   * tried first. Sometimes one priest restarts with the old law while the others resume.
   */
  private async migrate(release: Release): Promise<void> {
    const { chance, citizen, hosts, world } = this
    if (chance.happens(1 / 3)) {
      await this.deploy({ ...release, flaw: 'migrate throws' })
      await citizen
        .resumeLaw()
        .then(() => world.verdict.wrong('a law was resumed although its migrate throws'), ignoreRefusal)
    }
    if (chance.happens(1 / 2)) return this.deploy(release)
    const late = chance.pick(hosts)
    await this.deploy(
      release,
      hosts.filter((host) => host !== late),
    )
    if (hosts.length >= 3) {
      if (late.status !== null) late.kill()
      await citizen.resumeLaw({ deadlineMs: CALL_MS }).catch(ignoreRefusal)
      late.start()
      await this.wait(chance.waitMs(CALL_MS))
    }
    await this.deploy(release, [late])
  }

  /**
   * Gives one priest a law that answers differently, and stops priests until only a bare majority is left, including
   * that one. No answer then has a majority, and every running priest must detect that.
   */
  private async differ(): Promise<void> {
    const { chance, hosts, release, world } = this
    world.trace.log(world.scheduler.now, 'team', 'deploy: a law that differs')
    const present = hosts.slice(0, majorityOf(hosts.length))
    const odd = [chance.pick(present)]
    await this.deploy({ ...release, flaw: 'differs' }, odd)
    while (!hosts.every(({ status }) => status?.state === 'legislator')) await this.wait(100)
    this.away = hosts.slice(present.length)
    for (const host of this.away) host.kill()
    while (!present.every(({ status }) => status?.ownLaw?.isDisputed)) {
      await this.citizen.propose(callBody('command', 'pay0', [ODD]), { deadlineMs: CALL_MS }).catch(ignoreRefusal)
      await this.wait(CALL_MS / 4)
    }
    await this.call(0, CALL_MS).then(() => world.verdict.wrong('a call was answered in a dispute'), ignoreRefusal)
    this.away = []
    await this.insist(() => this.call(0))
    await this.deploy(release, odd)
    await this.check()
  }

  /** Restarts `hosts` with a release, one by one. A priest that is down gets it at its next start. */
  private async deploy(release: Release, hosts = this.hosts): Promise<void> {
    this.release = release
    for (const host of hosts) {
      host.deployed = lawOf(release)
      if (host.status === null) continue
      host.kill()
      host.start()
      await this.wait(this.chance.waitMs(300))
    }
    await this.wait(CALL_MS / 2)
  }

  /**
   * Keeps calling random commands, including one that does not exist yet. It uses raw `propose`, since the library
   * would not send a command that its priest lacks.
   */
  private async callOn(): Promise<void> {
    while (!this.isFinished) {
      await this.wait(this.chance.waitMs(60))
      await this.call(this.chance.integer(0, this.release.commands)).catch(ignoreRefusal)
    }
  }

  private async call(command: number, deadlineMs = this.isFinished ? 5 * CALL_MS : CALL_MS): Promise<unknown> {
    const token = `call ${++this.calls}`
    try {
      const result =
        this.world.plan.drill === undefined
          ? fieldsIn((await this.citizen.propose(callBody('command', `pay${command}`, [token]), { deadlineMs })).answer)
              .result
          : await this.citizen.law({ deadlineMs }).commands[`pay${command}`]?.(token)
      this.world.trace.log(this.world.scheduler.now, 'team', `${token} of pay${command} → ${result ?? 'not in force'}`)
      this.told.set(token, result)
      return result
    } catch (error) {
      if (error instanceof ParliamentError && error.outcome === 'none') this.told.set(token, undefined)
      throw error
    }
  }

  /** Checks that the newest command becomes enabled, and that all priests reach a state that matches all answers. */
  private async check(): Promise<void> {
    const { hosts, citizen, world } = this
    while ((await this.insist(() => this.call(this.release.commands - 1))) === undefined) await this.wait(100)
    const { answer } = await this.insist(() => citizen.inquire(callBody('question', 'all', [])))
    const state: Record<string, unknown> = Object(fieldsIn(answer).result)
    for (const [token, result] of this.told)
      if (state[token] !== result) world.verdict.wrong(`${token} was told ${result}, and the state has ${state[token]}`)
    if (Object.values(state).includes(-1)) world.verdict.wrong('a call of the deployed law was carried out twice')
    const sums = [...this.told.values()].filter((sum) => sum !== undefined)
    if (new Set(sums).size < sums.length) world.verdict.wrong('two calls of the deployed law were told the same sum')
    const isAlike = ({ status }: PriestHost) =>
      status?.law?.state === 'good' && status.law.answers === hosts[0]?.status?.law?.answers
    while (!hosts.every(isAlike)) await this.wait(100)
  }

  private async insist<T>(call: () => Promise<T>, onError?: (error: ParliamentError) => unknown): Promise<T> {
    for (;;) {
      try {
        return await call()
      } catch (error) {
        if (!(error instanceof ParliamentError)) throw error
        this.world.trace.log(this.world.scheduler.now, 'team', `tries again: ${error.message}`)
        await onError?.(error)
        await this.wait(100)
      }
    }
  }

  private wait(ms: number): Promise<void> {
    if (this.isFinished) for (const host of this.hosts) if (!this.away.includes(host)) host.start()
    return new Promise((resolve) => this.process.clock.after(ms, resolve))
  }
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof ParliamentError)) throw error
}
