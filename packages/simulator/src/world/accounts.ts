import type { AccountAccess, CallOptions } from '@paxon/citizen'
import { endBody, leaseBody, putBody, readLeaseAnswer, renewQuestion } from '@paxon/law'
import { AccountChecker, type TeamLease, type UsedAccess } from '../checkers/accounts.ts'
import { difference } from '../checkers/store-model.ts'
import { CLOCK_RATES, type Plan } from '../faults/plan.ts'
import { planOfPrograms } from '../programs/plan.ts'
import { Chance } from './chance.ts'
import type { PriestHost, World } from './hosts.ts'
import { readJson } from './law.ts'
import { OnCall } from './on-call.ts'
import { attempt, type ProgramPlan, SimulatedProgram, steady } from './programs.ts'

/** One seed in six has an extra run, in which accounts are added, narrowed, rotated and removed under faults. */
export const drawsAccounts = (seed: number): boolean => new Chance(`${seed}`).split('accounts').happens(1 / 6)

/** Derives the plan for the accounts run: the current release's built-in store, a secret, and no other clients. */
export const planOfAccounts = (plan: Plan): Plan => ({
  ...planOfPrograms(plan),
  programs: null,
  secret: 'open sesame, please',
  safetyMs: 10_000,
})

const CALL_MS = 2_000
/** The deadline of calls after the end of the faults. */
const LAST_CALL_MS = 30_000
const LEASE_TTL_MS = 5_000
/** Beyond this many clients, the oldest is closed. */
const CLIENTS_MAX = 6
/** A client tries to end one of this many newest leases, since older ones have expired. */
const LEASES_TRIED = 6
const CALLS = ['put', 'put', 'linearizable', 'decree', 'local', 'renew', 'history', 'attach', 'end'] as const

/** The administrator's record of one account. */
interface Team {
  readonly name: string
  /** The account is meant to allow the prefixes `NAME/N/` for N from `from` to `to`. Neither number decreases. */
  from: number
  to: number
  /** The secrets that were handed out, the oldest first. */
  readonly secrets: string[]
  /** The leases that its clients may try to end, also those of earlier accounts with its name. */
  readonly leases: TeamLease[]
}

const prefixOf = ({ name }: Team, number: number): string => `${name}/${number}/`

/** Changes accounts, and gives each secret to clients that keep using it even after it is revoked. */
export class Administrator extends SimulatedProgram<ProgramPlan> {
  private readonly hosts: readonly PriestHost[]
  private readonly checker: AccountChecker
  private readonly teams: readonly Team[] = ['billing', 'shop'].map((name) => ({
    name,
    from: 1,
    to: 2,
    secrets: [],
    leases: [],
  }))
  private readonly clients: TeamClient[] = []
  /** The secret and prefix with which each key was put. */
  private readonly puts = new Map<string, UsedAccess>()
  private readonly ofRotations = this.chance.split('rotations')
  private readonly ofOperators = this.chance.split('operators')
  private operator: OnCall | null = null
  private count = 0

  constructor(world: World, hosts: readonly PriestHost[], chance: Chance) {
    const urls = hosts.map(({ url }) => url)
    super(world, steady('administrator'), urls, chance, world.plan.secret)
    this.hosts = hosts
    this.checker = new AccountChecker(world.verdict)
  }

  override begin(): void {
    for (const team of this.teams) void this.manage(team)
    void this.manageOperators()
  }

  override finish(): void {
    super.finish()
    for (const client of this.clients) client.finish()
    this.operator?.finish()
  }

  /** Checks after the faults that a new account works immediately at each priest, and then runs the checker. */
  async conclude(): Promise<void> {
    const { citizen, checker, world } = this
    const options = { deadlineMs: LAST_CALL_MS }
    const team: Team = { name: 'last', from: 1, to: 1, secrets: [], leases: [] }
    const { secret } = await citizen.accounts.add(team.name, { write: [prefixOf(team, 1)] }, options)
    const writes = this.hosts.map((host) =>
      this.newClient(team, 'last', secret, [host]).put(prefixOf(team, 1), options),
    )
    if ((await Promise.all(writes)).includes(null)) world.verdict.wrong('the URL of a new account does not work')
    // List all keys, to also find writes whose clients got no reply.
    for await (const { key, version } of citizen.list({ prefix: '' }, options)) {
      const access = this.puts.get(key)
      if (access !== undefined) checker.used(access, `the write of ${key}`, version)
    }
    checker.check()
  }

  private async manage(team: Team): Promise<void> {
    const { chance, world } = this
    let isThere = false
    while (!this.isFinished) {
      const step: string = isThere
        ? chance.pick(['narrow', 'narrow', 'widen', 'limit', 'rotate', 'rotate', 'remove'])
        : 'add'
      const decree = await attempt(this.change(team, step))
      world.trace.addText(`${step} ${decree}`)
      world.trace.log(world.scheduler.now, this.plan.name, `${step} ${team.name} → ${decree}`)
      if (decree === null) {
        const list = await attempt(this.citizen.accounts.list({ deadlineMs: CALL_MS }))
        isThere = list?.accounts.some(({ name }) => name === team.name) ?? isThere
      } else isThere = step !== 'remove'
      // Have the clients call at once, while followers do not know of the change yet. Then write under the prefix just
      // revoked, which its watchers must not see, and under one still allowed.
      for (const client of this.clients) client.call()
      for (const number of [team.from - 1, team.from])
        void attempt(this.citizen.put(`${prefixOf(team, number)}news`, `news-${++this.count}`, { deadlineMs: CALL_MS }))
      await this.wait(chance.waitMs(400))
    }
  }

  /** Gives one account after another the rights `backup` and `operate`, and takes them away again. */
  private async manageOperators(): Promise<void> {
    const { ofOperators: chance, world, checker } = this
    const { accounts } = this.citizen
    const options = { deadlineMs: CALL_MS }
    for (let number = 1; !this.isFinished; number++) {
      const account = `operator${number}`
      const added = await attempt(accounts.add(account, { backup: true, operate: true }, options))
      if (added !== null && !this.isFinished) {
        const plan = { ...steady(account), account, checker }
        const operator = new OnCall(world, plan, [chance.pick(this.hosts).url], chance.split(account), added.secret)
        this.operator?.end()
        this.operator = operator
        operator.begin()
        await this.wait(chance.waitMs(1_000))
        const changed = await attempt(accounts.set(account, { backup: false, operate: false }, options))
        if (changed !== null) this.ended([account], changed.decree)
        operator.call()
      }
      await this.wait(chance.waitMs(1_000))
    }
  }

  /** @returns the decree of the change */
  private async change(team: Team, step: string): Promise<number> {
    const { accounts } = this.citizen
    const options = { deadlineMs: CALL_MS }
    const { name, secrets } = team
    if (step === 'remove') {
      const { decree } = await accounts.remove(name, options)
      this.checker.removed(name, decree)
      return this.ended(secrets, decree)
    }
    if (step === 'rotate') {
      this.handOut(team, await accounts.rotate(name, options))
      await this.wait(this.chance.waitMs(200))
      const unused = this.world.plan.drill === undefined ? null : await this.finishIfUnused(team)
      const { decree } = unused ?? (await accounts.finishRotation(name, { ...options, force: true }))
      return this.ended(secrets.slice(0, -1), decree)
    }
    if (step === 'limit') {
      const { chance, world } = this
      const more = world.plan.drill && { bandwidth: chance.pick([2_048, null]), read: [`open/${++this.count}/`] }
      const settings = { rate: chance.pick([2, 20, null]), ...more }
      const { decree, account } = await accounts.set(name, settings, options)
      const why = difference(account, { ...account, ...settings })
      if (why !== null) world.verdict.wrong(`after decree ${decree} the account is ${why}`)
      return decree
    }
    if (step !== 'widen') team.from += 1
    team.to += 1
    const write = Array.from({ length: team.to - team.from + 1 }, (_, i) => prefixOf(team, team.from + i))
    const lost = Array.from({ length: team.from }, (_, number) => prefixOf(team, number))
    if (step !== 'add') return this.ended(lost, (await accounts.set(name, { write }, options)).decree)
    const added = await accounts.add(name, { write }, options)
    this.handOut(team, added)
    return added.decree
  }

  /** Lets the clients of the older secrets make a last call, and tries to revoke those secrets as unused. */
  private async finishIfUnused(team: Team): Promise<{ readonly decree: number } | null> {
    const { ofRotations: chance, world, citizen } = this
    const older = team.secrets.slice(0, -1)
    const users = this.clients.filter(({ secretName }) => older.includes(secretName))
    for (const client of users) client.call()
    await this.wait(chance.logBetween(10, 100))
    for (const client of users) client.end()
    const unusedForMs = chance.integer(50, 400)
    for (let tries = 0; tries < 3; tries++) {
      await this.wait(chance.between(0, unusedForMs))
      const askedAt = world.scheduler.now
      const finished = await attempt(citizen.accounts.finishRotation(team.name, { deadlineMs: CALL_MS, unusedForMs }))
      if (finished === null) continue
      this.checker.unused(older, world.scheduler.now - unusedForMs / CLOCK_RATES[1], askedAt)
      return finished
    }
    return null
  }

  private ended(secretsOrPrefixes: readonly string[], decree: number): number {
    for (const each of secretsOrPrefixes) this.checker.ended(each, decree, this.world.scheduler.now)
    return decree
  }

  private handOut(team: Team, { secret }: AccountAccess): void {
    const { chance, hosts } = this
    const name = `${team.name}'s secret ${secret.slice(0, 8)}`
    if (this.isFinished || team.secrets.includes(name)) return
    team.secrets.push(name)
    for (let i = 0; i < 2; i++)
      this.newClient(team, name, secret, chance.happens(0.7) ? [chance.pick(hosts)] : hosts).begin()
    for (const oldest of this.clients.splice(0, Math.max(0, this.clients.length - CLIENTS_MAX))) oldest.end()
  }

  private newClient(team: Team, name: string, secret: string, at: readonly PriestHost[]): TeamClient {
    const host = `team${++this.count}`
    const site = { team, name, checker: this.checker, puts: this.puts, at }
    const urls = at.map(({ url }) => url)
    const client = new TeamClient(this.world, { ...steady(host), site }, urls, this.chance.split(host), secret)
    this.clients.push(client)
    return client
  }

  private wait(ms: number): Promise<void> {
    return new Promise((done) => this.process.clock.after(ms, done))
  }
}

interface ClientSite {
  readonly team: Team
  /** The checker's label for the client's secret. */
  readonly name: string
  readonly checker: AccountChecker
  readonly puts: Map<string, UsedAccess>
  /** The priests whose addresses the client has. */
  readonly at: readonly PriestHost[]
}

/** A program with the secret of an account. It also tries a prefix that the account has lost. */
class TeamClient extends SimulatedProgram<ProgramPlan & { readonly site: ClientSite }> {
  private lease: number | null = null
  private calls = 0
  readonly secretName = this.plan.site.name

  override begin(): void {
    // Most clients do not watch. A priest with a watcher learns each decree immediately, and this test needs priests
    // that lag behind a revocation.
    if (this.chance.happens(0.3)) void attempt(this.watch(prefixOf(this.plan.site.team, this.plan.site.team.from)))
    this.callOn()
  }

  end(): void {
    this.finish()
    this.close()
  }

  call(): void {
    const { team } = this.plan.site
    const prefix = prefixOf(team, team.from - Number(this.chance.happens(0.4)))
    const options = { deadlineMs: CALL_MS }
    const kind = this.chance.pick(CALLS)
    if (kind === 'put') void this.put(prefix, options)
    else if (kind === 'history') void attempt(this.history(prefix, options))
    else if (kind === 'renew') void attempt(this.renew(options))
    else if (kind === 'attach') void attempt(this.attach(prefix, options))
    else if (kind === 'end') void attempt(this.endLease(options))
    else {
      const read = this.citizen.get(`${prefix}news`, { ...options, level: kind })
      void attempt(this.judged(`a read of ${prefix} at level ${kind}`, prefix, read, kind !== 'local'))
    }
  }

  put(prefix: string, options: CallOptions): Promise<unknown> {
    const token = `${this.plan.name}-${++this.calls}`
    this.plan.site.puts.set(prefix + token, { secret: this.plan.site.name, prefix })
    return attempt(this.judged(`a put of ${prefix}${token}`, prefix, this.citizen.put(prefix + token, token, options)))
  }

  /** When the client's only priest got a new disk; null if it has none, or if the client has several priests. */
  private get wipedAt(): number | null {
    const [only, ...others] = this.plan.site.at
    return others.length === 0 ? (only?.wipedAt ?? null) : null
  }

  private callOn(): void {
    if (this.isFinished) return
    this.call()
    this.process.clock.after(this.chance.waitMs(300), () => this.callOn())
  }

  private async renew(options: CallOptions): Promise<void> {
    if (this.lease !== null) {
      await this.judged('a renewal', '', this.citizen.inquire(renewQuestion([this.lease]), options))
      return
    }
    const { answer } = await this.judged('a lease', '', this.citizen.propose(leaseBody(LEASE_TTL_MS), options))
    const granted = readLeaseAnswer(answer)
    if ('lease' in granted) this.lease = granted.lease
  }

  /** Makes a lease that nobody renews, and usually attaches a key to it. */
  private async attach(prefix: string, options: CallOptions): Promise<void> {
    const { team } = this.plan.site
    const granted = readLeaseAnswer((await this.citizen.propose(leaseBody(LEASE_TTL_MS), options)).answer)
    if (!('lease' in granted)) return
    const lease: TeamLease = { account: team.name, id: granted.lease }
    team.leases.push(lease)
    if (this.chance.happens(0.4)) return
    const token = `${this.plan.name}-${++this.calls}`
    const { answer } = await this.citizen.propose(putBody(prefix + token, token, lease.id), options)
    if ('version' in readJson<object>(answer)) lease.prefix = prefix
  }

  private async endLease(options: CallOptions): Promise<void> {
    const { team, checker } = this.plan.site
    if (team.leases.length === 0) return
    const lease = this.chance.pick(team.leases.slice(-LEASES_TRIED))
    const { answer, decree } = await this.citizen.propose(endBody(lease.id), options)
    if (readJson<{ ended?: boolean }>(answer).ended) checker.leaseEnded(lease, decree)
  }

  private async watch(prefix: string): Promise<void> {
    const { checker, name: secret } = this.plan.site
    for await (const { kind, decree } of this.citizen.watch({ prefix }, { deadlineMs: LAST_CALL_MS }))
      if (kind !== 'seen') checker.used({ secret, prefix }, `a watch of ${prefix}`, decree)
  }

  private async history(prefix: string, options: CallOptions): Promise<void> {
    const { checker, name: secret } = this.plan.site
    for await (const { decree } of this.citizen.history({ prefix }, options))
      checker.used({ secret, prefix }, `the history of ${prefix}`, decree)
  }

  /**
   * Awaits a call and reports its success to the checker.
   *
   * @param call must have just begun, so that the checker can tell whether its access was revoked beforehand
   */
  private async judged<T extends { readonly decree: number }>(
    what: string,
    prefix: string,
    call: Promise<T>,
    needsMajority = true,
  ): Promise<T> {
    const { checker, name: secret } = this.plan.site
    const { trace, scheduler, reached } = this.world
    const beganLater = needsMajority && checker.hasEnded({ secret, prefix })
    const [wipedAt, beganAt] = [this.wipedAt, scheduler.now]
    if (beganLater) reached.add('an account is used after its access has ended')
    const result = await call
    // A priest that got its disk after the revocation must not admit the access while it replays older decrees.
    const isAtNewDisk = wipedAt !== null && wipedAt === this.wipedAt && checker.hasEnded({ secret, prefix }, wipedAt)
    checker.called(secret, beganAt, scheduler.now)
    trace.add(result.decree)
    trace.log(scheduler.now, this.plan.name, `${what} with ${secret} → ${result.decree}`)
    checker.used({ secret, prefix }, what, result.decree, beganLater || isAtNewDisk)
    return result
  }
}
