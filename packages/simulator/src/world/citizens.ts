import { Citizen } from '@paxon/citizen'
import { getQuestion, putBody } from '@paxon/law'
import { MemoryNetwork, withTls } from '@paxon/messenger'
import { ParliamentError, textOf } from '@paxon/wire'
import { type CitizenPlan, clientSecretOf } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import { isCorrupted } from './faulty-law.ts'
import { callText, type Ended, type History, type Reply, type Wish } from './history.ts'
import type { World } from './hosts.ts'
import {
  additionBody,
  enlarged,
  isLarge,
  QUOTED_BYTES,
  readTotal,
  tokenOfValue,
  totalQuestion,
  valueOfToken,
} from './law.ts'
import { SimulatedProcess } from './process.ts'

/** The last value that any citizen read from each register. A cas that expects it is likely to match. */
export type LastRead = Map<string, { readonly value: string; readonly version: number }>

/** A simulated client. It makes random calls through the real client library, and records the answers. */
export class SimulatedCitizen {
  private readonly world: World
  private readonly plan: CitizenPlan
  private readonly urls: readonly string[]
  private readonly chance: Chance
  private readonly history: History
  private readonly lastRead: LastRead
  private readonly process: SimulatedProcess
  private readonly network: MemoryNetwork
  private citizen: Citizen
  /** How many client instances have been created. */
  private instances = 1
  /** The highest decree number in any answer to the current client instance. */
  private seen = 0
  private tokens = 0
  private open = 0
  private isFinished = false

  /** @param urls the priests' addresses that the citizen starts with */
  constructor(
    world: World,
    plan: CitizenPlan,
    urls: readonly string[],
    history: History,
    lastRead: LastRead,
    chance: Chance,
  ) {
    this.world = world
    this.plan = plan
    this.urls = urls
    this.chance = chance
    this.history = history
    this.lastRead = lastRead
    this.process = new SimulatedProcess(world.scheduler, 1, 0)
    this.network = new MemoryNetwork(world.links.hub, plan.name)
    world.links.addHost(plan.name)
    this.citizen = this.connect()
  }

  /** The number of calls without an answer yet. */
  get openCalls(): number {
    return this.open
  }

  begin(): void {
    for (let i = 0; i < this.plan.inFlight; i++) this.callLater()
    const { reconnectMs } = this.plan
    if (reconnectMs !== null) this.reconnectLater(reconnectMs)
  }

  /** Stops making calls. Calls in flight continue. */
  finish(): void {
    this.isFinished = true
  }

  close(): void {
    this.citizen.close()
  }

  /** Makes one put that is not part of the plan. */
  put(key: string, deadlineMs: number): void {
    this.call({ kind: 'put', key, token: this.valueToken() }, deadlineMs)
  }

  /** Like {@link put}, with a value of a given size. @param bytes 0 for a small value */
  putSized(key: string, bytes: number, deadlineMs: number, onAnswered: () => void): void {
    const token = bytes === 0 ? this.token() : enlarged(this.token(), bytes)
    this.call({ kind: 'put', key, token }, deadlineMs, ({ kind }) => {
      if (kind === 'answered') onAnswered()
    })
  }

  /** Makes one linearizable read that is not part of the plan. */
  get(key: string, deadlineMs: number): void {
    this.call({ kind: 'get', key, level: 'linearizable' }, deadlineMs)
  }

  /** Asks that `name` become president, ignoring a refusal. */
  askToPreside(name: string, deadlineMs: number): void {
    this.citizen.preside(name, { deadlineMs }).catch((error: unknown) => {
      if (!(error instanceof ParliamentError)) throw error
    })
  }

  private connect(): Citizen {
    const chance = this.chance.split(`life ${this.instances}`)
    const secret = clientSecretOf(this.world.plan)
    return new Citizen({
      // In memory, the scheme only decides whether the hello travels with the proof.
      at: this.instances % 2 === 0 ? this.urls.map(withTls) : this.urls,
      learn: this.plan.learn,
      network: this.network,
      clock: this.process.clock,
      chance: chance.next,
      randomHex: chance.split('hex').hex,
      ...(secret === null ? {} : { secret }),
    })
  }

  private reconnectLater(meanMs: number): void {
    this.world.scheduler.after(this.chance.waitMs(meanMs), () => {
      if (this.isFinished) return
      if (this.instances % 2 === 0) this.citizen.close()
      else void this.citizen[Symbol.asyncDispose]()
      this.instances += 1
      this.seen = 0
      this.citizen = this.connect()
      this.reconnectLater(meanMs)
    })
  }

  private callLater(): void {
    this.world.scheduler.after(this.chance.waitMs(this.plan.thinkMs), () => {
      if (this.isFinished) return
      const [low, high] = this.plan.deadlineMs
      this.call(this.drawWish(), this.chance.between(low, high), () => this.callLater())
    })
  }

  private call(wish: Wish, deadlineMs: number, then: (how: Ended) => void = () => {}): void {
    const { citizen, history, world } = this
    const call = history.begin(`${this.plan.name}.${this.instances}`, wish, this.seen)
    this.open += 1
    const end = (how: Ended) => {
      this.open -= 1
      history.end(call, how)
      const text = callText(call)
      world.trace.addText(text)
      world.trace.log(world.scheduler.now, this.plan.name, text)
      then(how)
    }
    const performing = this.hasStore && this.tokens % 2 === 0 ? performInJson : perform
    performing(citizen, wish, deadlineMs).then(
      (reply) => {
        if (citizen === this.citizen) this.seen = Math.max(this.seen, reply.decree)
        this.noteValue(wish.key, reply)
        end({ kind: 'answered', reply })
      },
      (error: unknown) => {
        if (error instanceof ParliamentError) end({ kind: error.outcome, error })
        else {
          const text = error instanceof Error ? error.stack : String(error)
          world.verdict.crash(`the client library threw an error that is not a ParliamentError: ${text}`)
        }
      },
    )
  }

  private noteValue(key: string, { value, version }: Reply): void {
    // The checker of linearizability takes a successful cas as proof that its expected value has existed.
    if (typeof value === 'string' && typeof version === 'number' && !isCorrupted(value))
      this.lastRead.set(key, { value, version })
  }

  private drawWish(): Wish {
    const { chance } = this
    const { registers, counters } = this.world.plan
    const index = chance.integer(0, registers + counters - 1)
    const level = chance.pick(['linearizable', 'linearizable', 'decree', 'local'] as const)
    if (index >= registers) {
      const key = `n${index - registers}`
      if (chance.happens(0.4)) return { kind: 'total', key, level }
      return { kind: 'add', key, amount: chance.integer(1, 9), token: this.token() }
    }
    const key = `k${index}`
    switch (chance.pick(['put', 'put', 'cas', 'cas', 'delete', 'get', 'get', 'get'] as const)) {
      case 'put':
        return { kind: 'put', key, token: this.valueToken() }
      case 'cas':
        return this.drawCas(key)
      case 'delete':
        return { kind: 'delete', key }
      case 'get':
        return { kind: 'get', key, level }
    }
  }

  private drawCas(key: string): Wish {
    const { chance } = this
    const known = this.lastRead.get(key)
    const token = this.valueToken()
    if (known === undefined || chance.happens(0.2)) return { kind: 'cas', key, token, expected: null, ifVersion: null }
    // Two large values would exceed the size limit of a body, so a large value is compared by its version.
    const isByVersion = chance.happens(0.5) || isLarge(known.value)
    return { kind: 'cas', key, token, expected: known.value, ifVersion: isByVersion ? known.version : null }
  }

  private token(): string {
    this.tokens += 1
    return `${this.plan.name}-${this.tokens}`
  }

  /**
   * Returns a unique token (short id) for a value to write. The token may end in a length, to which `valueOfToken` pads
   * the value.
   */
  private valueToken(): string {
    const token = this.world.largeValues.maybeEnlarge(this.token())
    return this.hasStore && !isLarge(token) && this.tokens % 3 === 0 ? enlarged(token, QUOTED_BYTES) : token
  }

  /**
   * Whether the priests run the plain built-in law, which accepts both the current and the older JSON request format.
   */
  private get hasStore(): boolean {
    return this.world.plan.leases !== null
  }
}

async function perform(citizen: Citizen, wish: Wish, deadlineMs: number): Promise<Reply> {
  switch (wish.kind) {
    case 'put':
      return citizen.put(wish.key, valueOfToken(wish.token), { deadlineMs })
    case 'cas': {
      const { ok, ...rest } = await citizen.cas(
        wish.key,
        { to: valueOfToken(wish.token), ...conditionOf(wish) },
        { deadlineMs },
      )
      return { ...withToken(rest), changed: ok }
    }
    case 'delete': {
      const { decree, deleted } = await citizen.delete(wish.key, { deadlineMs })
      return { decree, changed: deleted }
    }
    case 'get':
      return withToken(await citizen.get(wish.key, { level: wish.level, deadlineMs }))
    case 'add': {
      const { decree, answer } = await citizen.propose(additionBody(wish.key, wish.amount, wish.token), { deadlineMs })
      return { decree, value: readTotal(answer) }
    }
    case 'total': {
      const { decree, answer } = await citizen.inquire(totalQuestion(wish.key), { level: wish.level, deadlineMs })
      return { decree, value: readTotal(answer) }
    }
  }
}

/** Like `perform`, but sends puts and gets as plain JSON, as clients before 0.7 do. */
async function performInJson(citizen: Citizen, wish: Wish, deadlineMs: number): Promise<Reply> {
  if (wish.kind === 'put') {
    const { decree, answer } = await citizen.propose(putBody(wish.key, valueOfToken(wish.token)), { deadlineMs })
    return { decree, ...JSON.parse(textOf(answer)) }
  }
  if (wish.kind !== 'get') return perform(citizen, wish, deadlineMs)
  const { answer, ...rest } = await citizen.inquire(getQuestion(wish.key), { level: wish.level, deadlineMs })
  return withToken({ ...rest, ...JSON.parse(textOf(answer)) })
}

/** Replaces the value in a reply by its token, the short unique id without the padding. */
const withToken = <R extends { readonly value: string | null }>(reply: R): R =>
  reply.value === null ? reply : { ...reply, value: tokenOfValue(reply.value) }

/** The condition of a cas, as the client library takes it. */
function conditionOf({ expected, ifVersion }: Extract<Wish, { kind: 'cas' }>) {
  if (expected === null) return { ifAbsent: true } as const
  return ifVersion === null ? { if: expected } : { ifVersion }
}
