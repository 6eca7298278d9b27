import { Citizen } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { type Event, LegislatorCore, type Message } from '@paxon/synod'
import type { Host, HostOptions } from './host.ts'
import { Island } from './island.ts'
import { TestGod } from './test-god.ts'

const ALPHA = 16

const { step } = LegislatorCore.prototype
afterEach(() => {
  LegislatorCore.prototype.step = step
})

/** What arrives of a message between two priests: null for nothing. */
type Filter = (from: string, to: string, message: Message) => Message | null

/** An island on which a test decides which messages reach the cores of the priests. */
export class RollIsland extends Island {
  filter: Filter = (_from, _to, message) => message
  private readonly cores = new Map<string, LegislatorCore>()

  constructor(...names: string[]) {
    super(...names)
    const island = this
    LegislatorCore.prototype.step = function (event: Event, now: number) {
      island.cores.set(this.me.name, this)
      if (event.type !== 'Received' || event.from.name === this.me.name) return step.call(this, event, now)
      const message = island.filter(event.from.name, this.me.name, event.message)
      // A message that a priest ignores stands for one that was lost.
      return step.call(this, { ...event, message: message ?? IGNORED }, now)
    }
  }

  /** The first of these priests presides, and has done so for more than an election time. */
  static async of(names: readonly string[], options: HostOptions = {}): Promise<RollIsland> {
    const island = new RollIsland(...names)
    new TestGod(island, island.names, null, ALPHA)
    await island.start(names, options)
    const citizen = island.client(names[0] ?? '')
    await island.done(citizen.preside(names[0] ?? ''))
    citizen.close()
    await island.pass(700)
    return island
  }

  /** Starts priests, and waits until they hear a president. */
  async start(names: readonly string[], options: HostOptions = {}): Promise<void> {
    for (const name of names) void this.host(name).start(options)
    await this.until(() => names.every((name) => this.host(name).status.president !== null))
  }

  /** Kills a priest and starts it again. */
  async restart(name: string, options: HostOptions = {}): Promise<Host> {
    const host = this.host(name)
    host.kill()
    await this.pass(10)
    await this.done(host.start(options))
    return host
  }

  core(name: string): LegislatorCore {
    const core = this.cores.get(name)
    if (core === undefined) throw new Error(`${name} has taken no step`)
    return core
  }

  /** From now on these messages are lost, and all others arrive. */
  lose(isLost: (from: string, to: string, message: Message) => boolean): void {
    this.filter = (from, to, message) => (isLost(from, to, message) ? null : message)
  }

  loseNothing(): void {
    this.lose(() => false)
  }

  /** @param learn whether it goes to other priests than this one */
  client(name: string, learn = true, machine = 'citizen'): Citizen {
    const { clock, chance, hub } = this
    return new Citizen({ at: this.host(name).url, network: new MemoryNetwork(hub, machine), clock, chance, learn })
  }

  /** Long waits go in steps of 10 ms, which is much cheaper. Only citizens are delayed by that. */
  override async pass(ms: number): Promise<void> {
    let left = ms
    for (; left > 20; left -= 10) {
      this.clock.advance(10)
      await super.pass(0)
    }
    await super.pass(left)
  }

  /** Lets time pass until the call has ended. */
  async done<T>(call: Promise<T>, ms = 10_000): Promise<T> {
    const { hasEnded } = watched(call)
    await this.until(hasEnded, ms)
    return await call
  }
}

const IGNORED: Message = { type: 'AskAnswer', round: 2 ** 40, role: 'learner', hears: null, promised: null, heldTo: 0 }

/** A call that a test waits for later, or never. */
export function watched<T>(call: Promise<T>): { readonly call: Promise<T>; readonly hasEnded: () => boolean } {
  let hasEnded = false
  const end = () => {
    hasEnded = true
  }
  call.then(end, end)
  return { call, hasEnded: () => hasEnded }
}

export const seatsOf = ({ seats }: { readonly seats: readonly { readonly name: string }[] }): string[] =>
  seats.map(({ name }) => name)

/** The lines of a priest's log with this event. */
export const logged = ({ lines }: Host, event: string) => lines.filter((line) => line.event === event)
