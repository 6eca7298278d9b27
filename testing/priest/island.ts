import { ManualClock, MemoryHub } from '@paxon/messenger'
import { type Name, nameOf } from '@paxon/synod'
import { drawer, Host, type HostOptions } from './host.ts'
import { TestCitizen } from './test-citizen.ts'
import { TestGod } from './test-god.ts'

/** A network in memory with hosts for priests, gods and citizens. Time passes only in `pass` and `until`. */
export class Island {
  readonly clock = new ManualClock()
  /** How long a message of so many bytes takes from one host to another, ms. */
  delayMs: (from: string, to: string, bytes: number) => number = () => 0
  /** The throughput of each connection from one host to another. */
  bytesPerMs: (from: string, to: string) => number = () => Number.POSITIVE_INFINITY
  readonly hub = new MemoryHub({
    later: (ms, call) => this.clock.after(ms, call),
    delayMs: (from, to, bytes) => this.delayMs(from, to, bytes),
    rate: { now: () => this.clock.now(), bytesPerMs: (from, to) => this.bytesPerMs(from, to) },
  })
  readonly chance = drawer(1)
  readonly names: readonly Name[]
  private readonly hosts = new Map<string, Host>()

  constructor(...names: string[]) {
    this.names = names.map(nameOf)
    for (const name of this.names) this.hosts.set(name, new Host(this, name))
  }

  /** An island whose priests have a parliament and a president. */
  static async founded(...names: string[]): Promise<Island> {
    return await Island.foundedWith({}, ...names)
  }

  /** The same, of priests with these options. */
  static async foundedWith(options: HostOptions, ...names: string[]): Promise<Island> {
    const island = new Island(...names)
    island.god()
    for (const name of names) void island.host(name).start(options)
    await island.until(() => names.every((name) => island.host(name).status.president !== null))
    return island
  }

  /** Alpha and beta, each with a parliament of its own; the god of beta is still running. */
  static async ofTwoParliaments(): Promise<{ island: Island; alpha: Host; beta: Host }> {
    const island = new Island('alpha')
    const [alpha, beta] = [island.host('alpha'), island.host('beta')]
    const first = island.god()
    void alpha.start()
    await island.until(() => alpha.status.president === alpha.name)
    first.kill()
    island.god([beta.name])
    void beta.start()
    await island.until(() => beta.status.president === beta.name)
    return { island, alpha, beta }
  }

  host(name: string): Host {
    const host = this.hosts.get(name) ?? new Host(this, nameOf(name))
    this.hosts.set(name, host)
    return host
  }

  god(names: readonly Name[] = this.names, secret: string | null = null, level?: number): TestGod {
    return new TestGod(this, names, secret, undefined, undefined, level)
  }

  /** @param port where the priest listens, if it has moved */
  citizen(name: string, port?: number): TestCitizen {
    return new TestCitizen(this, name, port)
  }

  /** A citizen that has said hello. */
  greeting(name: string): TestCitizen {
    const citizen = this.citizen(name)
    citizen.hello()
    return citizen
  }

  /** The host of the president, as the first priest with a president says. */
  get president(): Host {
    for (const host of this.hosts.values()) {
      if (host.isUp && host.status.president !== null) return this.host(host.status.president)
    }
    throw new Error('nobody hears a president')
  }

  /** A priest that does not preside. */
  get follower(): Host {
    const { president } = this
    for (const host of this.hosts.values()) if (host !== president && host.isUp) return host
    throw new Error('there is no other priest')
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left >= 0; left--) {
      this.clock.advance(left === 0 ? 0 : 1)
      await settled()
    }
  }

  /** @throws if it does not become true within `ms` of the island's time */
  async until(isTrue: () => boolean, ms = 10_000): Promise<void> {
    for (let left = ms; !isTrue(); left--) {
      if (left === 0) throw new Error(`it did not come true in ${ms} ms: ${isTrue.toString()}`)
      await this.pass(1)
    }
  }
}

/** A global is slow to look up under jest, and this one is needed for each millisecond. */
const { nextTick } = process

/** Lets promises settle that depend only on each other. Under jest each `await` is slow, so there is only one. */
const settled = (): Promise<void> => new Promise((resolve) => nextTick(resolve))
