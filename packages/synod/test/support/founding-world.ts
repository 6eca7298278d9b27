import {
  ALPHA_DEFAULT,
  applyRecord,
  birthOf,
  type DurableState,
  emptyDurableState,
  Founder,
  type FounderMessage,
  type Founding,
  type FoundingBallot,
  type FoundingMessage,
  FoundingPriest,
  foundingBallotText,
  type Identity,
  type LedgerRecord,
  type Name,
  nameOf,
} from '../../src/index.ts'

import '../../../../testing/synod/transcript.ts'

const LAW = { name: 'kv', version: 1 }

/** A priest, its ledger, and the answers that wait for a sync. */
interface WorldPriest {
  me: Identity
  empty: boolean
  durable: LedgerRecord[]
  unsynced: LedgerRecord[]
  held: { god: string; message: FoundingMessage }[]
  durableState: DurableState
  half: FoundingPriest
}

export type Flight =
  | { readonly kind: 'to priest'; readonly god: string; readonly priest: Name; readonly message: FoundingMessage }
  | { readonly kind: 'to god'; readonly god: string; readonly priest: Name; readonly message: FoundingMessage }

/**
 * Gods, priests, and the messages between them. Nothing happens by itself. `said` has a line
 * for everything that happened.
 */
export class FoundingWorld {
  readonly said: string[] = []
  readonly gods = new Map<string, Founder>()
  readonly priests = new Map<Name, WorldPriest>()
  readonly flying: Flight[] = []
  /** Every vote that was ever durable. */
  readonly votes: { by: Identity; ballot: FoundingBallot; founding: Founding }[] = []
  private births = 0

  constructor(names: readonly string[]) {
    for (const name of names) this.priests.set(nameOf(name), this.newPriest(nameOf(name)))
  }

  startGod(id: string, names: readonly string[]): void {
    const parliament = id.padStart(32, '0')
    const founder = new Founder({ names: names.map(nameOf), god: id, parliament, alpha: ALPHA_DEFAULT })
    this.gods.set(id, founder)
    for (const name of this.priests.keys()) this.meet(id, name)
  }

  killGod(id: string): void {
    this.gods.delete(id)
    this.drop((flight) => flight.god === id)
    for (const priest of this.priests.values()) priest.held = priest.held.filter((held) => held.god !== id)
  }

  beat(id: string): void {
    this.send(id, this.god(id).beat())
  }

  /** The priest connects again. Messages on the old connection are lost. */
  meet(id: string, name: Name): void {
    const { me, empty, durableState } = this.priest(name)
    this.part(id, name)
    const { founding, foundingVote } = durableSum(this.priest(name))
    this.say(`${name} meets god-${id}${durableState.founding === null ? '' : ', founded'}`)
    const hello = { ...me, empty, founding, voted: foundingVote?.founding ?? null, law: LAW }
    this.send(id, this.god(id).priestConnected(hello))
    this.sayStopped(id)
  }

  part(id: string, name: Name): void {
    this.drop((flight) => flight.god === id && flight.priest === name)
    this.priest(name).held = this.priest(name).held.filter((held) => held.god !== id)
    this.god(id).priestDisconnected(name)
  }

  /** One message arrives. `keep`: a copy of it stays on its way. */
  deliver(index: number, keep = false): void {
    const flight = this.flying[index]
    if (flight === undefined) return
    if (!keep) this.flying.splice(index, 1)
    if (flight.kind === 'to god') {
      this.say(`god-${flight.god} receives from ${flight.priest}: ${messageText(flight.message)}`)
      this.send(flight.god, this.god(flight.god).received(flight.priest, flight.message))
      this.sayStopped(flight.god)
      return
    }
    const priest = this.priest(flight.priest)
    this.say(`${flight.priest} receives from god-${flight.god}: ${messageText(flight.message)}`)
    const effects = priest.half.received(flight.message)
    priest.unsynced.push(...effects.writes)
    for (const record of effects.writes) this.say(`  ${flight.priest} writes ${recordText(record)}`)
    priest.held.push(...effects.afterSync.map((message) => ({ god: flight.god, message })))
    for (const message of effects.now) this.flying.push({ ...flight, kind: 'to god', message })
  }

  sync(name: Name): void {
    const priest = this.priest(name)
    for (const record of priest.unsynced)
      if (record.type === 'FoundingVoted')
        this.votes.push({ by: priest.me, ballot: record.ballot, founding: record.founding })
    priest.durable.push(...priest.unsynced)
    priest.unsynced = []
    for (const { god, message } of priest.held) this.flying.push({ kind: 'to god', god, priest: name, message })
    priest.held = []
  }

  /** Stops a priest, and starts it again with what it had synced. */
  crash(name: Name): void {
    const priest = this.priest(name)
    this.say(`${name} dies and comes back`)
    priest.unsynced = []
    priest.durableState = durableSum(priest)
    priest.half = new FoundingPriest(priest.me, priest.durableState, priest.empty)
    for (const id of this.gods.keys()) this.meet(id, name)
  }

  /** The priest loses its folder, and comes back with a new birth. */
  wipe(name: Name): void {
    this.say(`${name} loses its folder and comes back`)
    this.priests.set(name, this.newPriest(name))
    for (const id of this.gods.keys()) this.meet(id, name)
  }

  /** A founded priest connects to another one, and tells it of its founding. */
  tell(from: Name, to: Name): void {
    const { founding } = durableSum(this.priest(from))
    if (founding === null) return
    const { heard, writes } = this.priest(to).half.learnFounding(founding)
    this.priest(to).unsynced.push(...writes)
    this.say(`${to} hears ${from}: founded, and is ${heard}`)
    for (const record of writes) this.say(`  ${to} writes ${recordText(record)}`)
  }

  /** Every message arrives and every write is synced, until nothing more happens. */
  settle(): void {
    while (this.flying.length > 0 || [...this.priests.values()].some((priest) => priest.held.length > 0)) {
      while (this.flying.length > 0) this.deliver(0)
      for (const name of this.priests.keys()) this.sync(name)
    }
    for (const name of this.priests.keys()) this.sync(name)
  }

  founding(name: string): Founding | null {
    return durableSum(this.priest(nameOf(name))).founding
  }

  doubted(name: string): string | null {
    return durableSum(this.priest(nameOf(name))).doubted
  }

  /** The foundings for which, in one ballot, every seat of the roll has a durable vote. */
  passed(): Founding[] {
    const ballots = new Map(this.votes.map((vote) => [foundingBallotText(vote.ballot), vote]))
    const foundings = [...ballots].flatMap(([text, { founding }]) => {
      const voters = this.votes.filter((vote) => foundingBallotText(vote.ballot) === text).map((vote) => vote.by.birth)
      return founding.roll.every((seat) => voters.includes(seat.birth)) ? [founding] : []
    })
    return [...new Map(foundings.map((founding) => [JSON.stringify(founding), founding])).values()]
  }

  god(id: string): Founder {
    const founder = this.gods.get(id)
    if (founder === undefined) throw new Error(`there is no god-${id}`)
    return founder
  }

  priest(name: Name): WorldPriest {
    const priest = this.priests.get(name)
    if (priest === undefined) throw new Error(`there is no ${name}`)
    return priest
  }

  private newPriest(name: Name): WorldPriest {
    this.births += 1
    const me = { name, incarnation: 1, birth: birthOf(String(this.births).padStart(16, '0')) }
    const durableState = emptyDurableState()
    const half = new FoundingPriest(me, durableState, true)
    return { me, empty: true, durable: [], unsynced: [], held: [], durableState, half }
  }

  private send(id: string, words: readonly FounderMessage[]): void {
    for (const { to, message } of words) this.flying.push({ kind: 'to priest', god: id, priest: to, message })
  }

  private drop(which: (flight: Flight) => boolean): void {
    const rest = this.flying.filter((flight) => !which(flight))
    this.flying.splice(0, this.flying.length, ...rest)
  }

  private say(line: string): void {
    this.said.push(line)
  }

  private sayStopped(id: string): void {
    const { status } = this.god(id)
    if (status.state === 'stopped') this.say(`god-${id} stops: ${status.why}`)
  }
}

export function durableSum(priest: { readonly durable: readonly LedgerRecord[] }): DurableState {
  const sum = emptyDurableState()
  for (const record of priest.durable) applyRecord(sum, record)
  return sum
}

const foundingText = (founding: Founding): string =>
  `parliament ${founding.parliament.replace(/^0+/, '')} of ${founding.roll.map((seat) => seat.name).join(', ')}`

export function messageText(message: FoundingMessage): string {
  switch (message.type) {
    case 'NextFounding':
      return `NextFounding ${foundingBallotText(message.ballot)}`
    case 'LastFoundingVote':
      return `LastFoundingVote ${foundingBallotText(message.ballot)}, ${
        message.vote === null
          ? 'no vote'
          : `voted in ${foundingBallotText(message.vote.ballot)} for ${foundingText(message.vote.founding)}`
      }`
    case 'FoundingRefused':
      return `Refused ${foundingBallotText(message.ballot)}, promised ${foundingBallotText(message.promised)}`
    case 'BeginFounding':
      return `BeginFounding ${foundingBallotText(message.ballot)}, ${foundingText(message.founding)}`
    case 'FoundingVoted':
      return `Voted ${foundingBallotText(message.ballot)}`
    case 'FoundingSuccess':
      return `Success, ${foundingText(message.founding)}`
  }
}

function recordText(record: LedgerRecord): string {
  switch (record.type) {
    case 'FoundingPromised':
      return `its promise ${foundingBallotText(record.ballot)}`
    case 'FoundingVoted':
      return `its vote ${foundingBallotText(record.ballot)}`
    case 'Founded':
      return 'that it is founded'
    case 'Doubted':
      return `its doubt: ${record.why}`
    default:
      return record.type
  }
}

/** The lines for what happens in `act`. */
export function transcriptOf(world: FoundingWorld, act: () => void): string {
  world.said.length = 0
  act()
  return world.said.join('\n')
}

/** The messages to this priest arrive, its ledger is synced, and its answers arrive. */
export function hears(world: FoundingWorld, name: Name): void {
  const arrive = (kind: string) => {
    for (;;) {
      const index = world.flying.findIndex((flight) => flight.kind === kind && flight.priest === name)
      if (index < 0) return
      world.deliver(index)
    }
  }
  arrive('to priest')
  world.sync(name)
  arrive('to god')
}

export const foundingOf = (parliament: string, roll: Founding['roll']): Founding => ({
  parliament: parliament.padStart(32, '0'),
  roll,
  alpha: 1,
  law: { name: 'kv', version: 1 },
  format: 1,
})
