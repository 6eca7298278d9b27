import { Citizen, type CitizenOptions, type RollWish } from '@paxon/citizen'
import { God, ISLAND_NAMES, nodeRandomHex } from '@paxon/god'
import { type DefinedLaw, isDefinedLaw, type Law } from '@paxon/law'
import { systemClock, WebSocketNetwork } from '@paxon/messenger'
import { type Log, silentLog } from '@paxon/priest'
import { isName, type Name } from '@paxon/synod'
import {
  badRequest,
  checkOptionsOf,
  nameValue,
  type OptionNames,
  ParliamentError,
  type PriestStatus,
  writeUrl,
} from '@paxon/wire'
import { Cuts } from './cuts.ts'
import { TestPriest, type TestPriestOptions } from './test-priest.ts'

export interface TestParliamentOptions {
  /** How many priests there are, 1 to 7, or their names. Default: 3. */
  readonly priests?: number | readonly string[] | undefined
  /**
   * The result of `defineLaw`, or a function that creates a `Law` for each start of each priest. In the commands of a
   * defined law, `Date.now`, `new Date()` and `Math.random` throw. Default: the built-in key-value law.
   */
  readonly law?: DefinedLaw | (() => Law) | undefined
  /** Receives the priests' logs. Default: they are discarded. */
  readonly log?: Log | undefined
}

const OPTIONS: OptionNames<TestParliamentOptions> = { priests: true, law: true, log: true }
const PRIESTS = 3
/** The time allowed for a priest to become ready, or for a roll change. */
const READY_MS = 20_000

/**
 * A parliament inside a test, in the same process, to see what a program does when priests fail. Its priests listen on
 * free ports of 127.0.0.1, so the program connects as to any other parliament. Their ledgers are in memory: nothing is
 * written to a disk, and nothing has to be cleaned up.
 *
 * @example await using parliament = await TestParliament.start()
 * const citizen = await parliament.connect()
 * await citizen.put('colour', 'green')
 * await parliament.kill(parliament.president)
 * console.log((await citizen.get('colour')).value) // → green
 */
export class TestParliament {
  private readonly priests = new Map<string, TestPriest>()
  private readonly options: Pick<TestPriestOptions, 'law' | 'log'>
  private readonly god: God
  private readonly cuts = new Cuts()
  private readonly citizens = new Set<Citizen>()

  private constructor(god: God, options: TestParliament['options']) {
    this.god = god
    this.options = options
  }

  /**
   * Founds a parliament and waits until all its priests take part.
   * @throws ParliamentError BAD_REQUEST for an invalid option
   */
  static async start(options: TestParliamentOptions = {}): Promise<TestParliament> {
    checkOptionsOf('a TestParliament', options, OPTIONS)
    const { priests: wanted = PRIESTS, law, log = silentLog } = options
    const names = namesFrom(wanted)
    if (law !== undefined && typeof law !== 'function' && !isDefinedLaw(law))
      throw badRequest(`law is ${nameValue(law)}: it must be a function that makes a law, or the result of defineLaw.`)
    const { god, founded } = await foundingGod(names)
    const parliament = new TestParliament(god, { law, log })
    const priests = names.map((name) => parliament.newPriest(name))
    try {
      await Promise.all(priests.map((priest) => priest.start()))
      await founded
      await Promise.all(priests.map((priest) => priest.ready(READY_MS)))
      return parliament
    } catch (error) {
      await parliament.stop()
      throw error
    }
  }

  /** The addresses of all priests, including killed ones, for `Citizen` and for programs. */
  get at(): readonly string[] {
    return [...this.priests.values()].map(({ url }) => url)
  }

  /** The URL with these addresses, for `Citizen.connect`, and for programs as `PARLIAMENT_URL`. */
  get url(): string {
    return writeUrl({ at: this.at })
  }

  get names(): readonly string[] {
    return [...this.priests.keys()]
  }

  /** The president's name according to most running priests; null if there is none. */
  get president(): string | null {
    const told = [...this.priests.values()].flatMap((priest) => priest.status()?.president ?? [])
    // Ignore a killed president, since the others need a moment to notice its death.
    const heard = told.filter((name) => this.status(name) !== null)
    const count = (name: string) => heard.filter((other) => other === name).length
    return heard.toSorted((a, b) => count(b) - count(a))[0] ?? null
  }

  /** The status of a priest; null while it is dead. */
  status(name: string): PriestStatus | null {
    return this.priest(name).status()
  }

  /** Connects a citizen, which is closed when the parliament stops. */
  async connect(options: Omit<CitizenOptions, 'at'> = {}): Promise<Citizen> {
    const citizen = await Citizen.connect({ ...options, at: this.at })
    this.citizens.add(citizen)
    return citizen
  }

  /**
   * Starts new priests, and waits until they are on the roll and can vote.
   *
   * @example await parliament.add('delta', 'epsilon')
   */
  async add(...names: string[]): Promise<void> {
    const priests = namesFrom(names).map((name) => this.priests.get(name) ?? this.newPriest(name))
    await Promise.all(priests.map((priest) => priest.start()))
    await this.changeRoll({ add: names })
    await Promise.all(priests.map((priest) => priest.ready(READY_MS)))
  }

  /** Removes these priests from the roll, and stops them once the change is complete. */
  async remove(...names: string[]): Promise<void> {
    const priests = names.map((name) => this.priest(name))
    await this.changeRoll({ remove: names })
    await Promise.all(priests.map((priest) => priest.kill()))
    for (const name of names) this.priests.delete(name)
  }

  private async changeRoll(wish: RollWish): Promise<void> {
    const citizen = await this.connect()
    await citizen.changeRoll(wish, { deadlineMs: READY_MS }).finally(() => citizen.close())
  }

  private newPriest(name: Name): TestPriest {
    const priest = new TestPriest({ ...this.options, name, god: `ws://127.0.0.1:${this.god.port}`, cuts: this.cuts })
    this.priests.set(name, priest)
    return priest
  }

  /** Kills a priest as `kill -9` does. Its ledger survives. */
  async kill(name: string | null): Promise<void> {
    await this.priest(name).kill()
  }

  /** Restarts a killed priest at the same address, and waits until it is ready. */
  async restart(name: string): Promise<void> {
    await this.priest(name).start()
    await this.priest(name).ready(READY_MS)
  }

  /** Freezes a priest, as a long pause of its machine does. Its connections stay open, and nothing is answered. */
  pause(name: string | null): void {
    this.priest(name).pause()
  }

  resume(name: string): void {
    this.priest(name).resume()
  }

  /**
   * Cuts a priest off from another one, or from all others. Citizens still reach it.
   * @returns a function that connects them again
   */
  cut(name: string | null, from?: string): () => void {
    const { name: cut } = this.priest(name)
    const others = from === undefined ? this.names.filter((other) => other !== cut) : [this.priest(from).name]
    const repairs = others.map((other) => this.cuts.cut(cut, other))
    return () => {
      for (const repair of repairs) repair()
    }
  }

  /** Closes all citizens and ports, and stops all priests. */
  async stop(): Promise<void> {
    for (const citizen of this.citizens) citizen.close()
    await Promise.all([...this.priests.values()].map((priest) => priest.kill()))
    await this.god.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  private priest(name: string | null): TestPriest {
    const priest = this.priests.get(String(name))
    if (priest !== undefined) return priest
    const known = `there are ${this.names.join(', ')}`
    throw badRequest(name === null ? `nobody presides; ${known}.` : `${nameValue(name)} is not a priest: ${known}.`)
  }
}

function namesFrom(priests: number | readonly string[]): readonly Name[] {
  if (Array.isArray(priests)) {
    const names = priests.filter(isName)
    if (names.length > 0 && new Set(names).size === priests.length) return names
    throw badRequest('priests must have at least one name, each once: a letter, then letters, digits and dashes.')
  }
  if (Number.isInteger(priests) && Number(priests) >= 1 && Number(priests) <= ISLAND_NAMES.length)
    return ISLAND_NAMES.slice(0, Number(priests))
  throw badRequest(`priests is ${nameValue(priests)}: give a number from 1 to ${ISLAND_NAMES.length}, or names.`)
}

/** @returns a listening god (supervisor), and a promise that resolves at the founding */
async function foundingGod(names: readonly Name[]): Promise<{ god: God; founded: Promise<unknown> }> {
  const { promise: founded, resolve: onFounded, reject } = Promise.withResolvers<unknown>()
  const onStopped = (why: string) => reject(new ParliamentError('USAGE', why))
  // Avoid an unhandled rejection: if the priests fail first, nobody awaits this promise.
  founded.catch(() => {})
  const god = new God({
    names,
    host: '127.0.0.1',
    port: 0,
    network: new WebSocketNetwork(),
    clock: systemClock,
    chance: Math.random,
    randomHex: nodeRandomHex,
    // God uses only the four methods of a Log, though its option has the type of a pino logger.
    logger: silentLog,
    listener: { onMet: () => {}, onLost: () => {}, onFounded, onStopped, onDown: async () => {} },
  })
  await god.enter()
  return { god, founded }
}
