import { type Identity, type Name, type Seat, sameIdentity } from '../names.ts'
import { compareFoundingBallots, type Founding, type FoundingBallot, type FoundingMessage } from './founding.ts'

export interface FounderOptions {
  /**
   * The founding priests, without duplicates. The only quorum is all of them. If empty, god (the supervisor) founds
   * nothing and joins the parliament that it meets.
   */
  readonly names: readonly Name[]
  /** Whether a founding may begin yet; default: always. */
  readonly mayFound?: () => boolean
  /** A random id of this supervisor process, so that no two runs begin the same ballot. */
  readonly god: string
  /** The id for the parliament if no founding was voted for before: 16 random bytes as 32 hex digits. */
  readonly parliament: string
  readonly alpha: number
  /** The highest feature level that this program supports; default 1. */
  readonly latestLevel?: number
}

export interface FounderMessage {
  readonly to: Name
  readonly message: FoundingMessage
}

/** Progress of the founding, for the log and for callers that wait for it. */
export type FoundingStatus =
  | { readonly state: 'waiting'; readonly missing: readonly Name[] }
  | { readonly state: 'trying' | 'polling'; readonly ballot: FoundingBallot; readonly silent: readonly Name[] }
  | { readonly state: 'founded'; readonly founding: Founding }
  /**
   * The parliament was founded, but all its priests came back without their ledgers. Founding another requires
   * restarting god, so that an operator notices the loss.
   */
  | { readonly state: 'lost'; readonly founding: Founding }
  /** Nothing was founded, and an operator must act. `why` says in one sentence what is wrong. */
  | { readonly state: 'stopped'; readonly why: string }

/** The parliament that a priest reports, and whether its ledger has ever been on that parliament's roll. */
type SeatedHello = Pick<FoundingHello, 'name' | 'founding'> & { readonly seated: boolean }

/** How many priests a god with empty `names` considers when choosing which parliament to join. */
const SEATED_MAX = 64

type LastVote = { readonly ballot: FoundingBallot; readonly founding: Founding } | null

type Phase =
  /**
   * Waiting for all named priests, or for the next `beat` after a refusal, so that two gods do not outbid each other at
   * full speed.
   */
  | { readonly state: 'waiting' }
  | { readonly state: 'trying'; readonly ballot: FoundingBallot; readonly heard: Map<Name, LastVote> }
  | {
      readonly state: 'polling'
      readonly ballot: FoundingBallot
      readonly founding: Founding
      readonly heard: Set<Name>
    }
  | { readonly state: 'founded'; readonly founding: Founding }
  | { readonly state: 'stopped'; readonly why: string }

/**
 * The proposer of decree 0, which founds a parliament. Runs in god (the supervisor): steps 1, 3 and 5 of the protocol,
 * with all named priests as the only quorum. God keeps nothing on disk. If it dies, the next god asks all priests again
 * and, by B3, continues any founding they voted for.
 */
export class Founder {
  private readonly options: FounderOptions
  private readonly hellos = new Map<Name, FoundingHello>()
  private readonly connectedNames = new Set<Name>()
  /** The parliament of each connected priest, named or not, whose ledger holds one. */
  private readonly ledgers = new Map<Name, string>()
  /**
   * For each named priest, the parliament whose roll it says it is or was on. Includes priests that god has rejected.
   */
  private readonly seated = new Map<Name, string>()
  /**
   * Connected priests that do not know their parliament's current roll yet. No founding begins meanwhile, since that
   * roll may include one of `names`.
   */
  private readonly undecided = new Set<Name>()
  private phase: Phase = { state: 'waiting' }
  /** The highest round begun, or heard of in a refusal. */
  private round = 0

  constructor(options: FounderOptions) {
    this.options = options
  }

  get status(): FoundingStatus {
    const { phase } = this
    const { names } = this.options
    if (phase.state === 'founded') return this.isLost(phase.founding) ? { ...phase, state: 'lost' } : phase
    if (phase.state === 'stopped') return phase
    const missing = names.filter((name) => !this.connectedNames.has(name))
    if (phase.state === 'waiting' || missing.length > 0) return { state: 'waiting', missing }
    return { state: phase.state, ballot: phase.ballot, silent: names.filter((name) => !phase.heard.has(name)) }
  }

  /**
   * Records which parliament a priest belongs to. Must be called before {@link strangerReason}, which depends on it.
   * God joins the parliament of the first priest it meets, but that priest may have another parliament's ledger. So god
   * switches if more of the named priests have seats in another one.
   */
  toldParliament({ name, founding, seated }: SeatedHello): void {
    const { names } = this.options
    // Count only priests that have been on the roll. A learner just joined whichever parliament a god told it of, so it
    // is no evidence.
    const counts = names.length === 0 ? this.seated.size < SEATED_MAX : names.includes(name)
    if (founding === null || !seated || !counts) return
    this.seated.set(name, founding.parliament)
    if (this.phase.state !== 'founded') return
    if (this.seatedIn(founding.parliament) > this.seatedIn(this.phase.founding.parliament))
      this.phase = { state: 'founded', founding }
  }

  /**
   * Returns a sentence explaining why a priest does not belong to the parliament founded or joined here; null if it may
   * stay.
   */
  strangerReason(hello: FoundingHello): string | null {
    if (this.phase.state !== 'founded') return null
    const { parliament, roll } = this.phase.founding
    const theirs = hello.founding ?? (roll.some((seat) => sameIdentity(seat, hello)) ? null : hello.voted)
    if (theirs === null || theirs.parliament === parliament) return null
    if (hello.founding !== null)
      return `${hello.name} belongs to parliament ${theirs.parliament}, and this is ${parliament}`
    return `${hello.name} has voted for another founding than ${parliament}: to join this one, give it another folder`
  }

  /**
   * Handles a priest's first or repeated handshake. A priest outside `names` takes no part in founding, but may already
   * belong to a parliament.
   */
  priestConnected(hello: FoundingHello): FounderMessage[] {
    if (hello.founding === null) this.ledgers.delete(hello.name)
    else this.ledgers.set(hello.name, hello.founding.parliament)
    if (hello.roll === null) this.undecided.add(hello.name)
    else this.undecided.delete(hello.name)
    if (!this.options.names.includes(hello.name)) return this.metUnnamed(hello)
    const before = this.hellos.get(hello.name)
    this.hellos.set(hello.name, hello)
    this.connectedNames.add(hello.name)
    if (this.phase.state === 'founded') return this.toSilent([hello.name])
    if (this.phase.state === 'stopped') return []
    if (hello.founding !== null) return this.join(hello.founding, hello)
    const objection = objectionToLaw(hello, this.connected())
    if (objection !== null) return this.stop(objection)
    if (this.phase.state === 'waiting') return this.begin()
    // The priest has reconnected with a new ledger, so start a new ballot. Its old promise is lost, and the roll to be
    // founded must list the new ledger.
    if (before !== undefined && !sameIdentity(before, hello)) return this.begin()
    return this.toSilent([hello.name])
  }

  /**
   * Handles a priest outside `names`. God joins that priest's parliament if one of `names` is or was on its roll. The
   * named priest may have lost its ledger, and must not found a second parliament.
   */
  private metUnnamed(hello: FoundingHello): FounderMessage[] {
    const { founding } = hello
    if (this.phase.state !== 'waiting' || founding === null) return []
    return objectionToJoining(hello, founding, this.options.names) === null ? this.join(founding, hello) : []
  }

  /** Handles a closed connection. The priest's promises and votes still count. */
  priestDisconnected(name: Name): void {
    this.connectedNames.delete(name)
    this.ledgers.delete(name)
    this.undecided.delete(name)
  }

  /** Handles a message from priest `from`, and returns the messages to send. */
  received(from: Name, message: FoundingMessage): FounderMessage[] {
    const { phase } = this
    if (!this.connectedNames.has(from) || phase.state === 'stopped') return []
    switch (message.type) {
      case 'FoundingSuccess':
        this.ledgers.set(from, message.founding.parliament)
        if (phase.state === 'founded') return []
        // This priest just learnt of the parliament, so it knows only the first roll. If other priests may still report
        // a later one, treat the roll as unknown (null).
        return this.join(message.founding, { name: from, roll: this.undecided.size > 0 ? null : undefined })
      case 'LastFoundingVote':
        if (phase.state !== 'trying' || compareFoundingBallots(message.ballot, phase.ballot) !== 0) return []
        phase.heard.set(from, message.vote)
        return this.isAll(phase.heard) ? this.poll(phase.ballot, phase.heard) : []
      case 'FoundingVoted':
        if (phase.state !== 'polling' || compareFoundingBallots(message.ballot, phase.ballot) !== 0) return []
        phase.heard.add(from)
        return this.isAll(phase.heard) ? this.found(phase.founding) : []
      case 'FoundingRefused':
        if (phase.state !== 'trying' && phase.state !== 'polling') return []
        if (compareFoundingBallots(message.ballot, phase.ballot) !== 0) return []
        this.round = Math.max(this.round, message.promised.round)
        this.phase = { state: 'waiting' }
        return []
      case 'NextFounding':
      case 'BeginFounding':
        return []
    }
  }

  /**
   * Resends the last message to priests that have not answered, and retries after a refusal. Called at jittered
   * intervals.
   */
  beat(): FounderMessage[] {
    return this.phase.state === 'waiting' ? this.begin() : this.toSilent(this.options.names)
  }

  /** Step 1 (prepare): starts a ballot above every one seen. */
  private begin(): FounderMessage[] {
    const { names, god } = this.options
    this.phase = { state: 'waiting' }
    // A priest that has not connected yet may belong to a parliament already.
    if (names.length === 0 || names.some((name) => !this.connectedNames.has(name))) return []
    if (this.undecided.size > 0 || this.options.mayFound?.() === false) return []
    for (const hello of this.connected()) {
      const objection = objectionToFounding(hello, this.connected(), names)
      if (objection !== null) return this.stop(objection)
    }
    this.round += 1
    this.phase = { state: 'trying', ballot: { round: this.round, god }, heard: new Map() }
    return this.toSilent(names)
  }

  /**
   * Step 3: proposes the founding with the latest vote (B3), whichever god began it, or a new one if nobody has voted.
   */
  private poll(ballot: FoundingBallot, lastVotes: ReadonlyMap<Name, LastVote>): FounderMessage[] {
    let latest: LastVote = null
    for (const [name, vote] of lastVotes) {
      if (vote === null) continue
      const objection = objectionToVote(name, vote.founding, this.connected(), this.options.names)
      if (objection !== null) return this.stop(objection)
      if (compareFoundingBallots(vote.ballot, latest?.ballot ?? null) > 0) latest = vote
    }
    const founding = latest?.founding ?? this.draft()
    this.phase = { state: 'polling', ballot, founding, heard: new Set() }
    return this.toSilent(this.options.names)
  }

  /** Step 5: announces the founding once all have voted. */
  private found(founding: Founding): FounderMessage[] {
    for (const { name } of founding.roll) this.seated.set(name, founding.parliament)
    this.phase = { state: 'founded', founding }
    return this.toSilent(this.options.names)
  }

  /**
   * Joins a priest's existing parliament if one of `names` has or had a seat there, and otherwise stops. If the priest
   * does not know the roll yet, waits for its next handshake.
   */
  private join(founding: Founding, told: Teller): FounderMessage[] {
    const { names } = this.options
    const objection = objectionToJoining(told, founding, names)
    if (objection !== null && told.roll === null) {
      this.undecided.add(told.name)
      this.phase = { state: 'waiting' }
      return []
    }
    if (objection !== null) return this.stop(objection)
    this.phase = { state: 'founded', founding }
    return this.toSilent(names)
  }

  private stop(why: string): FounderMessage[] {
    this.phase = { state: 'stopped', why }
    return []
  }

  private toSilent(names: readonly Name[]): FounderMessage[] {
    const message = this.currentMessage()
    if (message === null) return []
    return names.filter((name) => this.connectedNames.has(name) && this.isSilent(name)).map((to) => ({ to, message }))
  }

  private isSilent(name: Name): boolean {
    const { phase } = this
    if ('heard' in phase) return !phase.heard.has(name)
    return phase.state === 'founded' && !this.ledgers.has(name) && this.canEnter(name, phase.founding)
  }

  /**
   * Whether the priest is on the founding roll, or can catch up from a connected priest of this parliament. If not, it
   * is not told of the founding. Were all ledgers lost, it would wait forever to catch up, and could never found a new
   * parliament.
   */
  private canEnter(name: Name, { parliament, roll }: Founding): boolean {
    const hello = this.hellos.get(name)
    const hasSeat = hello !== undefined && roll.some((seat) => sameIdentity(seat, hello))
    return hasSeat || [...this.ledgers.values()].includes(parliament)
  }

  private isLost(founding: Founding): boolean {
    return founding.roll.every(({ name }) => this.connectedNames.has(name) && !this.canEnter(name, founding))
  }

  /** Returns the message to send in the current phase. */
  private currentMessage(): FoundingMessage | null {
    const { phase } = this
    switch (phase.state) {
      case 'trying':
        return { type: 'NextFounding', ballot: phase.ballot }
      case 'polling':
        return { type: 'BeginFounding', ballot: phase.ballot, founding: phase.founding }
      case 'founded':
        return { type: 'FoundingSuccess', founding: phase.founding }
      default:
        return null
    }
  }

  private seatedIn(parliament: string): number {
    return [...this.seated.values()].filter((theirs) => theirs === parliament).length
  }

  private isAll(heard: { has(name: Name): boolean }): boolean {
    return this.options.names.every((name) => heard.has(name))
  }

  private connected(): FoundingHello[] {
    return [...this.connectedNames].flatMap((name) => this.hellos.get(name) ?? [])
  }

  private draft(): Founding {
    const { names, parliament, alpha, latestLevel = 1 } = this.options
    const hellos = names.flatMap((name) => this.hellos.get(name) ?? [])
    const roll = hellos.map(({ name, incarnation, birth }): Seat => ({ name, incarnation, birth, weight: 1 }))
    const [first] = hellos
    if (first === undefined || roll.length !== names.length)
      throw new Error('A founding was drafted before all named priests had connected. This is a bug in Founder.')
    const format = Math.min(latestLevel, ...hellos.map(({ versions }) => versions?.[1] ?? 1))
    return { parliament, roll, alpha, law: first.law, format }
  }
}

/** A priest's handshake with god. */
export interface FoundingHello extends Identity {
  /** Whether the priest may take part in a founding: see FoundingPriest. */
  readonly empty: boolean
  readonly founding: Founding | null
  /** The founding that the priest has voted for; null for none. */
  readonly voted: Founding | null
  readonly law: Founding['law']
  /** The lowest and highest feature level that the priest supports; default 1. */
  readonly versions?: readonly [number, number]
  /** The current and former members. Null while unknown; omitted if membership cannot change. */
  readonly roll?: { readonly seats: readonly Named[]; readonly former: readonly Named[] } | null | undefined
}

type Named = Pick<Seat, 'name'>

/** A priest that reports an existing parliament. */
type Teller = Pick<FoundingHello, 'name' | 'roll'>

/** Returns an error message if the priest's law differs from that of a connected priest; otherwise null. */
function objectionToLaw(hello: FoundingHello, connected: readonly FoundingHello[]): string | null {
  const other = connected.find((priest) => !sameLaw(priest.law, hello.law))
  if (other === undefined) return null
  return (
    `${other.name} has the law ${lawText(other.law)} and ${hello.name} ${lawText(hello.law)}: ` +
    `start all priests with the same --law`
  )
}

/**
 * Returns an error message if this priest, which has no parliament yet, cannot found one; otherwise null.
 * @param connected all named priests
 */
function objectionToFounding(
  hello: FoundingHello,
  connected: readonly FoundingHello[],
  names: readonly Name[],
): string | null {
  if (!hello.empty && hello.voted === null)
    return (
      `${hello.name}'s folder is not empty and holds no parliament that can be read, so nothing was founded: ` +
      `keep that folder, since "parliament refound" may read what is left in it; to found a parliament without data, ` +
      `start ${hello.name} with another folder`
    )
  return hello.voted === null ? null : objectionToVote(hello.name, hello.voted, connected, names)
}

/**
 * Returns why god cannot continue a founding that was voted for, or null. Its roll must match the named priests and
 * their connected ledgers.
 */
function objectionToVote(
  by: Name,
  voted: Founding,
  connected: readonly FoundingHello[],
  names: readonly Name[],
): string | null {
  const theirs = voted.roll.map((seat) => seat.name)
  const sameNames = theirs.length === names.length && names.every((name) => theirs.includes(name))
  if (!sameNames || connected.some((priest) => !voted.roll.some((seat) => sameIdentity(seat, priest))))
    return (
      `${by} has voted for parliament ${voted.parliament} of ${rollText(voted)}, which is another roll than the one to be ` +
      `founded here: start and name exactly those priests, whose folders may hold its data; to found a parliament ` +
      `without data, start the named priests with other folders`
    )
  const other = connected.find((priest) => !sameLaw(priest.law, voted.law))
  if (other !== undefined)
    return (
      `${by} has voted for a parliament with the law ${lawText(voted.law)}, and ${other.name} has ` +
      `${lawText(other.law)}: start all priests with the law that was voted for`
    )
  return null
}

/**
 * Returns why god cannot join an existing parliament, or null. One of `names` must be on its current or an earlier
 * roll; the ledger need not match.
 */
function objectionToJoining({ name: by, roll }: Teller, founding: Founding, names: readonly Name[]): string | null {
  const seats = roll?.seats ?? founding.roll
  const ever = [...founding.roll, ...seats, ...(roll?.former ?? [])]
  if (names.length === 0 || ever.some(({ name }) => names.includes(name))) return null
  return (
    `${by} belongs to parliament ${founding.parliament} of ${seats.map((seat) => seat.name).join(', ')}, which ` +
    `has no seat for ${names.join(', ')}: name only priests of that parliament, and leave their folders as they are`
  )
}

const sameLaw = (a: Founding['law'], b: Founding['law']): boolean => a.name === b.name && a.version === b.version

const lawText = (law: Founding['law']): string => `${law.name} ${law.version}`

const rollText = (founding: Founding): string =>
  founding.roll.map((seat) => `${seat.name} (birth ${seat.birth})`).join(', ')
