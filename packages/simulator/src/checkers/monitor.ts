import { crc32 } from 'node:zlib'
import { decodeEnvelope } from '@paxon/law'
import { type LedgerReading, readLedger, type SimulatedDisk } from '@paxon/ledger'
import type { FrameParts } from '@paxon/messenger'
import { DIGESTS } from '@paxon/priest'
import {
  type Ballot,
  type BeginBallot,
  type Birth,
  compareBallots,
  type Founding,
  heldToOf,
  higherBallot,
  type Identity,
} from '@paxon/synod'
import { decodeHello, decodePeerFrame, type PeerFrame, type PeerHello } from '@paxon/wire'
import type { LedgerCondition } from '../faults/ledger-damage.ts'
import type { Plan } from '../faults/plan.ts'
import type { Verdict } from '../outcome.ts'
import type { RareCase } from '../rare-cases.ts'
import { tokenOfBody } from '../world/law.ts'
import type { Trace } from '../world/trace.ts'
import { AgreementChecker, FoundingChecker } from './agreement.ts'
import { B1Checker, B3Checker, InvariantChecker } from './conditions.ts'
import { DurabilityChecker, RollbackChecker, vouchesIn } from './durability.ts'
import { majorityOf, RollModel } from './roll-model.ts'
import { SeatChecker } from './seats.ts'
import { SnapshotChecker } from './snapshots.ts'

/**
 * The message types that checkers look at. A frame is decoded if it contains one of them, or the `vouch` field of a
 * forwarded read.
 */
const CHECKED = ['"NextBallot"', '"LastVote"', '"BeginBallot"', '"Voted"', '"Page"']

/** A machine whose ledger the checkers may read. */
export interface LedgerHost {
  readonly name: string
  readonly disk: SimulatedDisk
  readonly folder: string
  readonly ledger: LedgerCondition
  readonly isImpaired: boolean
}

/** Feeds the events of a run to the checkers that operate during the run. */
export class Monitor {
  readonly agreement: AgreementChecker
  private readonly b1: B1Checker
  private readonly b3: B3Checker
  private readonly durability: DurabilityChecker
  private readonly seats: SeatChecker
  private readonly foundings: FoundingChecker
  /** Null for seeds that skip this check. */
  private readonly invariants: InvariantChecker | null
  readonly rollback: RollbackChecker
  readonly snapshots: SnapshotChecker
  /**
   * While this is set, it counts the digest (checksum) lists and the hellos (handshakes) that priests send. That is
   * slow, since every frame must be decoded.
   */
  traffic: { digestBytes: number; hellos: number; helloBytes: number } | null = null
  /**
   * Whether a priest has lost its ledger, including the founding. God (the supervisor) cannot tell which parliament
   * that priest belongs to, so it may give up founding.
   */
  hasLostFounding = false
  /** All machines. Their ledgers are read when messages have not revealed which decrees passed. */
  hosts: readonly LedgerHost[] = []
  /** Called when a president proposes a decree that adds or removes priests, or that completes such a change. */
  onRollStep: () => void = () => {}
  /** Called when the first priest applies a petition. The others do not know yet that its decree has passed. */
  onFirstApplied: () => void = () => {}
  /** Called when a priest has sent a promise. */
  onPromise: (name: string) => void = () => {}
  /** Called for each BeginBallot that is sent. */
  onProposal: (proposal: BeginBallot) => void = () => {}
  private model: RollModel | null = null
  /**
   * The highest ballot in which a decree was proposed. A majority has promised it, so presidents of lower ballots are
   * deposed.
   */
  private presiding: Ballot | null = null
  private readonly lastWrites = new Map<string, number>()
  /** The last decree number for which {@link onRollStep} was called. */
  private lastRollStep = 0
  /**
   * Whether each petition writes a unique value, which identifies it. False in runs that test the client library, since
   * calls such as `lead` write the same value again.
   */
  private readonly hasTokens: boolean
  private readonly verdict: Verdict
  private readonly trace: Trace
  private readonly reached: Set<RareCase>
  private readonly senders = new WeakMap<Uint8Array, Identity>()
  /** Caches decoded hellos (handshakes), since a priest that cannot connect keeps resending the same one. */
  private readonly hellos = new Map<string, PeerHello>()
  /** The previous frame, so that a broadcast is decoded only once. */
  private last: { readonly parts: FrameParts; readonly frame: PeerFrame | null } = { parts: [], frame: null }

  constructor(
    verdict: Verdict,
    trace: Trace,
    plan: Pick<Plan, 'seed'> & Partial<Pick<Plan, 'programs'>>,
    reached: Set<RareCase>,
  ) {
    this.reached = reached
    this.hasTokens = !plan.programs
    this.verdict = verdict
    this.trace = trace
    this.agreement = new AgreementChecker(verdict)
    this.b1 = new B1Checker(verdict)
    this.b3 = new B3Checker(verdict)
    this.durability = new DurabilityChecker(verdict)
    this.seats = new SeatChecker(verdict, (birth) => this.hadSeat(birth))
    this.foundings = new FoundingChecker(verdict)
    this.invariants = InvariantChecker.judges(plan.seed) ? new InvariantChecker(verdict) : null
    this.rollback = new RollbackChecker(verdict)
    this.snapshots = new SnapshotChecker(verdict)
  }

  /** Checks a frame that a priest sends to a peer. @param hello the sender's handshake on that connection */
  frameSent(hello: Uint8Array, parts: FrameParts): void {
    for (const part of parts) this.trace.add(crc32(part))
    const frame = this.read(parts)
    if (frame === null) return
    const from = this.sender(hello)
    if (this.traffic !== null)
      for (const part of frame.forwarded) if (part[0] === DIGESTS) this.traffic.digestBytes += part.length
    for (const ballot of frame.forwarded.flatMap(vouchesIn)) this.vouchSent(from, ballot)
    for (const message of frame.messages) {
      this.seats.messageSent(from, message)
      this.rollback.messageSent(from, message)
      this.b1.messageSent(from, message)
      this.b3.messageSent(from, message)
      this.invariants?.messageSent(from, message)
      this.durability.messageSent(from.birth, message)
      if (message.type === 'BeginBallot') this.noteProposal(message)
      if (message.type === 'BeginBallot') this.onProposal(message)
      if (message.type === 'LastVote' && message.to !== null) this.reached.add('a LastVote has several pages')
      if (message.type === 'LastVote') this.onPromise(from.name)
      if (message.type !== 'Page') continue
      for (const [index, decree] of message.decrees.entries())
        this.agreement.hasPassed(message.from + index, decree, `a Page from ${from.name}`)
    }
  }

  private vouchSent(from: Identity, ballot: Ballot): void {
    this.rollback.vouchSent(from)
    this.durability.vouchSent(from, ballot)
    if (compareBallots(ballot, this.presiding) < 0) this.reached.add('a vouch for a deposed president')
  }

  /** The first number in the last proposal of this priest that did not begin with an olive-day; 0 for none. */
  lastWriteOf(name: string): number {
    return this.lastWrites.get(name) ?? 0
  }

  private noteProposal({ ballot, from, decrees }: BeginBallot): void {
    const [first] = decrees
    if (first?.length) this.lastWrites.set(ballot.by.name, from)
    this.presiding = higherBallot(this.presiding, ballot)
    if (from <= this.lastRollStep || first === undefined || first.length === 0) return
    const kind = decodeEnvelope(first)?.kind
    if (kind !== 'enrol' && kind !== 'settle') return
    this.lastRollStep = from
    this.onRollStep()
  }

  /** Returns the rolls that follow from the decrees known to have passed; null before the founding. */
  rolls(): RollModel | null {
    if (this.founding === null) return null
    this.model ??= new RollModel(this.founding)
    for (;;) {
      const next = this.agreement.decree(this.model.number + 1)
      if (next === null) return this.model
      this.model.follow(next)
    }
  }

  /** Whether the founding or a passed decree ever put the ledger with this `birth` (storage id) on the roll. */
  hadSeat(birth: Birth): boolean {
    return this.foundings.hasSeated(birth) || this.rollsShow((model) => model.hadSeat(birth))
  }

  /**
   * Whether `isTrue` holds for the rolls known so far. If not, reads the ledgers to learn of more passed decrees, and
   * tries again. More decrees must never turn `isTrue` from true to false.
   */
  private rollsShow(isTrue: (model: RollModel) => boolean): boolean {
    const isShown = () => {
      const model = this.rolls()
      return model !== null && isTrue(model)
    }
    if (isShown()) return true
    for (const { disk, folder, name, ledger } of this.hosts) if (ledger.isUnharmed) this.checkLedger(disk, folder, name)
    return isShown()
  }

  /**
   * Checks a roll change that was reported as done at `decree`. The removed priests may now be destroyed, so a majority
   * of the new roll must have synced all of the old roll's decrees as passed. A ledger that suffered a fault counts,
   * since it may have synced them before the fault.
   */
  checkSettled(decree: number): void {
    this.rollsShow(({ number }) => number >= decree)
    const change = this.rolls()?.enrolments.findLast(({ number }) => number <= decree)
    if (change === undefined) return
    const holders = this.hosts.filter(({ name, disk, folder, isImpaired }) => {
      if (!change.seats.some((seat) => seat.name === name)) return false
      const reading = isImpaired ? null : readLedger(disk.asSynced(), folder)
      return isImpaired || (reading !== null && heldToOf(reading.durableState) >= change.from - 1)
    })
    if (holders.length >= majorityOf(change.seats.length)) return
    this.verdict.wrong(
      `the change of the roll by decree ${change.number} was reported as done, and only ${holders.length} of its ${change.seats.length} priests have synced that decree ${change.from - 1} has passed`,
    )
  }

  /** Records that a law has applied a petition. */
  executed(number: number, body: Uint8Array, who: string): void {
    this.trace.add(number)
    if (!this.agreement.wasExecuted(number)) this.onFirstApplied()
    const token = !this.hasTokens || this.agreement.wasExecuted(number) ? null : tokenOfBody(body)
    this.agreement.lawExecuted(number, body, token, who)
  }

  /** Records a hello (handshake) sent to a peer. @returns the birth (storage id) of the sender's ledger */
  helloSent(hello: Uint8Array): Birth {
    const { birth, batch } = this.readHello(hello)
    this.rollback.helloSent(birth, batch)
    if (this.traffic !== null) {
      this.traffic.hellos += 1
      this.traffic.helloBytes += hello.length
    }
    return birth
  }

  /** Records that the priest with this birth (storage id) received a peer's handshake. */
  helloReceived(birth: Birth, hello: Uint8Array, nowMs: number): void {
    if (!this.rollback.isWatching(birth)) return
    const { name, remembers } = this.readHello(hello)
    const [, , , batch, before] = remembers.find(([whose]) => whose === birth) ?? [birth, '', 0, 0, 0]
    this.rollback.helloReceived(birth, name, Math.max(batch, before), nowMs)
  }

  /** The first founding that anybody reported; null before that. */
  get founding(): Founding | null {
    return this.foundings.first
  }

  /** Records a founding reported by god, a ledger or a handshake. */
  founded(founding: Founding, where: string): void {
    this.foundings.hasPassed(founding, where)
  }

  /** Checks a ledger that its priest has just opened, before the priest sends anything. */
  ledgerOpened(disk: SimulatedDisk, folder: string, condition: LedgerCondition, who: string, nowMs: number): void {
    const reading = readLedger(disk, folder)
    if (reading === null || reading.me === null)
      return this.verdict.wrong(`${who} has opened a ledger that cannot be read`)
    const why = condition.opened(reading, (birth) => this.rollsShow((model) => model.isWantedAgain(birth)))
    if (why !== null) this.verdict.wrong(`${who} ${why}`)
    const { doubted, founding } = reading.durableState
    if (doubted !== null && founding === null) this.hasLostFounding = true
    this.rollback.ledgerOpened(reading.me.birth, nowMs)
    this.durability.ledgerOpened(reading.me.birth, reading.durableState, who)
    this.compare(reading, who)
  }

  /** Notifies the checkers that a ledger was reset to an earlier state, losing later promises and votes. */
  ledgerRolledBack(birth: Birth): void {
    this.durability.ledgerRolledBack(birth)
    this.b3.ledgerRolledBack(birth)
    this.invariants?.ledgerRolledBack(birth)
    const sizes = this.rolls()?.rolls.map(({ seats }) => seats.length) ?? [1]
    this.rollback.ledgerRolledBack(birth, majorityOf(Math.min(...sizes)))
  }

  /**
   * Records that a wiped ledger was restored after a new ledger had replaced it on the roll. Its priest will notice and
   * start yet another ledger without reading the old votes, so the paper's invariants I1 to I7 do not apply to those
   * votes.
   */
  ledgerReturned(birth: Birth): void {
    this.invariants?.ledgerRolledBack(birth)
  }

  /**
   * Records a ledger's content before a fault, since it may have the last copy of a decree. For invariants I1 to I7
   * only synced records count: the rest may be gone after a restart, and no message depended on them yet (seed
   * 9217061).
   */
  recordLedger(disk: SimulatedDisk, folder: string, who: string): void {
    this.checkLedger(disk, folder, who)
    this.invariants?.readLedger(disk.asSynced(), folder)
  }

  /** Checks invariants I1 to I7, and that each decree had a majority. All ledgers must be recorded first. */
  checkInvariants(): void {
    if (this.founding !== null) this.invariants?.check(this.founding, this.agreement.withoutGaps)
    const model = this.rolls()
    if (model !== null) this.seats.checkMajorities(model)
  }

  /**
   * Checks that a ledger agrees with the others.
   *
   * @returns the number up to which it holds all passed decrees; 0 if there is no ledger
   */
  checkLedger(disk: SimulatedDisk, folder: string, who: string): number {
    const reading = readLedger(disk, folder)
    if (reading === null) return 0
    this.compare(reading, who)
    return heldToOf(reading.durableState)
  }

  private compare(reading: LedgerReading, who: string): void {
    const { founding } = reading.durableState
    if (founding !== null) this.founded(founding, `${who}'s ledger`)
    this.snapshots.found(reading.snapshots, `${who}'s ledger`)
    for (const { number, decree, passed } of reading.decrees())
      if (passed) this.agreement.hasPassed(number, decree, `${who}'s ledger`)
  }

  private read(parts: FrameParts): PeerFrame | null {
    if (this.last.parts === parts) return this.last.frame
    const isWanted = this.rollback.isActive || this.traffic !== null || isChecked(parts)
    const frame = isWanted ? decodePeerFrame(Buffer.concat(parts)) : null
    this.last = { parts, frame }
    return frame
  }

  private readHello(hello: Uint8Array): PeerHello {
    const bytes = Buffer.from(hello.buffer, hello.byteOffset, hello.length).toString('latin1')
    return this.hellos.getOrInsertComputed(bytes, () => decodeHello(hello))
  }

  private sender(hello: Uint8Array): Identity {
    return this.senders.getOrInsertComputed(hello, () => {
      const { name, incarnation, birth, founding } = this.readHello(hello)
      if (founding !== null) this.founded(founding, `${name}'s hello`)
      return { name, incarnation, birth }
    })
  }
}

/** Whether a frame contains something that checkers look at. */
function isChecked(parts: FrameParts): boolean {
  const texts = parts.map((part) => Buffer.from(part.buffer, part.byteOffset, part.length))
  const [head] = texts
  return CHECKED.some((type) => head?.includes(type, 0, 'latin1')) || texts.some((text) => text.includes('"vouch"'))
}
