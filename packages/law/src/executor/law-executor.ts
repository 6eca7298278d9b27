import { FunctionsLaw } from '../defined/define-law.js'
import { ByteReader, ByteWriter, joined } from '../encoding.js'
import {
  ACCOUNTS_LEVEL,
  DATES_LEVEL,
  EXPIRY_LEVEL,
  FIRST_LEVEL,
  FORGETTING_LEVEL,
  HISTORY_LEVEL,
  LATEST_LEVEL,
  LEASES_LEVEL,
  MEMBERSHIP_LEVEL,
  REVISIONS_LEVEL,
  RIGHTS_LEVEL,
  SNAPSHOTS_LEVEL,
  TERMS_LEVEL,
} from '../feature-level.js'
import { KeyValueLaw } from '../key-value/key-value-law.js'
import type { Law, Restoring } from '../law.js'
import type { AccountEnvelope, Accounts } from './accounts.js'
import { envelopeAt } from './date.js'
import { Digest } from './digest.js'
import {
  type BallotNumber,
  type DecreeEnvelope,
  decodeEnvelope,
  type EnrolEnvelope,
  type ExpireEnvelope,
  type PresidesEnvelope,
  type RaiseEnvelope,
  type ReadmitEnvelope,
  SESSION_ID_MIN,
  type SessionEnvelope,
  type SettleEnvelope,
  type SweepEnvelope,
  type WantEnvelope,
} from './envelope.js'
import {
  type FirstRoll,
  type Membership,
  type ReadmissionRefusal,
  RollHistory,
  type RollInForce,
  type RollSeat,
} from './roll-history.js'
import { type Answered, type Session, Sessions } from './sessions.js'
import { type AmendEnvelope, amended, NO_TERMS, type Terms } from './terms.js'
import { errorOf, isPromise } from './users-code.js'

/** The law threw at a question, or returned no bytes. Nothing has changed. */
export interface Unanswered {
  readonly kind: 'unanswered'
  /** Not part of the digest, since the message may differ between versions of the JavaScript engine. */
  readonly why: Error
}

/** What the founding says of the replicated state. */
export interface FoundingState extends FirstRoll {
  /** The feature level at which the parliament was founded; by default the first. */
  readonly level?: number
}

/** What became of a passed decree. */
export type DecreeOutcome =
  | Answered
  | Unanswered
  /** A session was opened by this decree, whose number is also that of the session, unless it has an id of its own. */
  | { readonly kind: 'session'; readonly number: number; readonly id?: number }
  | { readonly kind: 'olive-day' }
  /**
   * SESSION_ENDED: the session has ended or never existed. Not carried out now, but an earlier attempt may have been.
   */
  | { readonly kind: 'ended' }
  /** SESSION_FULL: the session has too many unacknowledged answers, or too large ones. Not carried out. */
  | { readonly kind: 'full' }
  /** Not carried out: the citizen has acknowledged the answer, which is therefore not kept any more. */
  | { readonly kind: 'acknowledged' }
  /** A seat was given to another ledger. This roll is in force from decree `from` on. */
  | ({ readonly kind: 'readmitted' } & RollInForce)
  /** The roll was not changed. */
  | { readonly kind: 'not readmitted'; readonly why: ReadmissionRefusal }
  /** These names shall have seats. */
  | { readonly kind: 'wanted'; readonly names: readonly string[] }
  /** The roll was made equal to the wanted names. It is in force from decree `from` on. */
  | ({ readonly kind: 'enrolled' } & RollInForce)
  /** The priests that the last change of the roll removed are not needed any more. */
  | { readonly kind: 'settled' }
  /** An account was added, changed or removed. */
  | { readonly kind: 'account' }
  /** Not carried out, since the version of the account has ended. Its session does not remember it. */
  | { readonly kind: 'stale' }
  /** A change of the roll, the terms or an account does not follow the step before it. Nothing has changed. */
  | { readonly kind: 'out of turn' }
  /** From the next decree on the parliament has this feature level. */
  | { readonly kind: 'raised'; readonly level: number }
  /** The state as of this decree is to be saved as a snapshot. Nothing has changed. */
  | { readonly kind: 'save' }
  /** The law runs with new terms. A decree that pauses or migrates it has the outcome `save`. */
  | { readonly kind: 'amended' }
  /** Not carried out, since the law is paused. Its session does not remember it. */
  | { readonly kind: 'paused' }
  /** A president has named its ballot. */
  | { readonly kind: 'presides' }
  /** These leases have ended by this decree. The others that it names had ended before, or still live. */
  | { readonly kind: 'expired'; readonly leases: readonly number[] }
  /** So many keys were due, and were deleted by this decree. */
  | { readonly kind: 'swept'; readonly keys: number }
  /** Old answers were dropped from the sessions. */
  | { readonly kind: 'forgotten' }
  /** The decree is no envelope. Nothing has changed. */
  | { readonly kind: 'unreadable' }

/**
 * The law threw at a decree, or returned something else than bytes, such as a promise. Its state cannot be trusted
 * after that.
 */
export class BrokenLawError extends Error {
  override readonly name = 'BrokenLawError'
  /** The decree at which it happened; for a snapshot the last decree before it. */
  readonly number: number

  constructor(law: Law, what: string, number: number, cause?: unknown) {
    super(`the law ${law.name} (version ${law.version}) ${what} at decree ${number}`, { cause })
    this.number = number
  }
}

/** @internal The law cannot carry out a decree that needs this revision. If `migrate` has failed, that is the cause. */
export class RevisionError extends BrokenLawError {
  readonly needed: number

  constructor(law: FunctionsLaw, needed: number, number: number, cause?: Error) {
    const what = cause ? 'fails to migrate' : `has revision ${law.revision}, but revision ${needed} is needed`
    super(law, what, number, cause)
    this.needed = needed
  }
}

/**
 * A decree raises the parliament to a feature level that this program does not support. The decree was not carried out,
 * and the priest must stop: it would answer later decrees differently.
 */
export class NewerLevelError extends Error {
  override readonly name = 'NewerLevelError'

  constructor(level: number, latest: number) {
    super(
      `the parliament was raised to feature level ${level}, and this program supports levels up to ${latest}: start a newer release of it`,
    )
  }
}

/** What a snapshot has before the state of the law. */
interface Head {
  readonly level: number
  readonly number: number
  readonly time: number
  readonly outcomes: readonly [number, number]
  readonly decrees: readonly [number, number]
  readonly sessions: Sessions
  readonly rollHistory: RollHistory
}

/** The first byte of a snapshot. From feature level 2 on the level follows it. */
const SNAPSHOT_VERSION = 1
const SNAPSHOT_VERSION_WITH_LEVEL = 2
const WORD_MAX = 0xffff_ffff
/** A program may wrap this, on one law or on the prototype, and then expects to be called. */
const BUILT_IN_RESTORE = KeyValueLaw.prototype.restore

/** What each kind of outcome adds to the digest. Must never be changed, since priests compare digests. */
const KIND_CODES: Readonly<Record<DecreeOutcome['kind'], number>> = {
  'olive-day': 0,
  answered: 1,
  session: 2,
  ended: 3,
  full: 4,
  acknowledged: 5,
  unreadable: 6,
  readmitted: 7,
  'not readmitted': 8,
  unanswered: 9,
  // A priest of the first release cannot read the decree, and must come to the same digest.
  raised: 6,
  save: 10,
  presides: 11,
  expired: 12,
  wanted: 13,
  enrolled: 14,
  settled: 15,
  'out of turn': 16,
  swept: 17,
  amended: 18,
  paused: 19,
  forgotten: 20,
  account: 21,
  stale: 22,
}

const OLIVE_DAY: DecreeOutcome = { kind: 'olive-day' }
const ENDED: DecreeOutcome = { kind: 'ended' }
const FULL: DecreeOutcome = { kind: 'full' }
const ACKNOWLEDGED: DecreeOutcome = { kind: 'acknowledged' }
const UNREADABLE: DecreeOutcome = { kind: 'unreadable' }
const SAVE: DecreeOutcome = { kind: 'save' }
const OUT_OF_TURN: DecreeOutcome = { kind: 'out of turn' }

/**
 * Carries out the passed decrees in the order of their numbers, and each petition only once however often it was
 * repeated (the paper, section 4).
 *
 * The state of the user's law, the sessions, the rolls, the time and the decree number belong together: one snapshot
 * has them all. If the sessions were lost, a late retry would be carried out a second time.
 */
export class LawExecutor {
  private readonly law: Law
  /**
   * The built-in law, which alone has leases; null for any other, also for one that extends it. It keeps none of the
   * bytes that it is given, and makes a new buffer for each answer. So nothing has to be copied for it.
   */
  readonly builtIn: KeyValueLaw | null
  /** @internal Null unless the law was made with `defineLaw`. */
  readonly defined: FunctionsLaw | null
  /** @internal Commands in force that the law lacks. It must carry out nothing while there are any. */
  lackedCommands: readonly string[] = []
  private readonly first: FoundingState
  private readonly latestLevel: number
  private rollHistory: RollHistory
  private sessions = new Sessions()
  /** Over the number and the outcome of each decree. */
  private readonly outcomeDigest = new Digest()
  /** Over the number and the bytes of each decree. */
  private readonly decreeDigest = new Digest()
  private lastNumber = 0
  private lastTime = 0
  private featureLevel: number
  /** The last answer of a user's law to a question. It changes no state, so that questions may be edited. */
  private undigested: DecreeOutcome | null = null
  private broken: BrokenLawError | null = null

  /**
   * @param first what the founding says; without it there are no seats to give back
   * @param latestLevel the highest feature level that is supported; a lower one makes this an older program
   */
  constructor(law: Law, first: FoundingState = { seats: [], alpha: 1 }, latestLevel = LATEST_LEVEL) {
    this.law = law
    this.builtIn = isBuiltInLaw(law) ? law : null
    this.defined = law instanceof FunctionsLaw ? law : null
    this.latestLevel = latestLevel
    this.first = first
    this.rollHistory = new RollHistory(first)
    this.featureLevel = first.level ?? FIRST_LEVEL
    this.builtIn?.founded(this.featureLevel)
  }

  /** The number of the last decree that was carried out; 0 at first. */
  get number(): number {
    return this.lastNumber
  }

  /** The parliament time at that decree, in ms. */
  get time(): number {
    return this.lastTime
  }

  /** The feature level for the next decree; see feature-level.ts. */
  get level(): number {
    return this.featureLevel
  }

  /** The roll for the next decree, then the later ones (the paper, section 3.3.6). */
  get rolls(): readonly RollInForce[] {
    return this.rollHistory.inForce
  }

  /** Which names have seats and which are wanted, as of decree `number`. */
  get membership(): Membership {
    return this.rollHistory.membership
  }

  /** The highest ballot that a president has named. Lower ones end no leases. */
  get namedBallot(): BallotNumber | null {
    return this.rollHistory.namedBallot
  }

  /** Whether a sweep of {@link namedBallot} was carried out. */
  get isSwept(): boolean {
    return this.rollHistory.isSwept
  }

  /** Whether the ledger with this birth ever had a seat. It may have lost it since. */
  hadSeat(birth: string): boolean {
    return this.rollHistory.hadSeat(birth)
  }

  /** @internal */
  get terms(): Terms {
    return this.rollHistory.terms
  }

  /** @internal It is the same object until a decree changes it. */
  get accounts(): Accounts {
    return this.rollHistory.accounts
  }

  /** @internal Writes {@link decreesDigest} and {@link digest} as four words, which is cheap enough for each decree. */
  copyDigests(words: Uint32Array, at: number): void {
    this.decreeDigest.copyTo(words, at)
    this.outcomeDigest.copyTo(words, at + 2)
  }

  /** @internal Whether a decree `forget` would drop an answer. */
  canForget(upTo: number): boolean {
    return this.featureLevel >= FORGETTING_LEVEL && this.sessions.hasAnswersUpTo(upTo)
  }

  /** How many sessions are open. */
  get sessionCount(): number {
    return this.sessions.count
  }

  /**
   * 16 hex digits over the outcomes of all decrees up to `number`. Equal on two priests whose laws gave the same
   * answers.
   */
  get digest(): string {
    return this.outcomeDigest.text
  }

  /** 16 hex digits over the bytes of all decrees up to `number`. Equal on two priests with the same decrees. */
  get decreesDigest(): string {
    return this.decreeDigest.text
  }

  /**
   * Carries out the next decree.
   * @throws RangeError if `number` does not follow the last one
   * @throws BrokenLawError if the law does not keep to its interface. Nothing works after that until {@link restore}
   * @throws NewerLevelError if the decree asks for a level that this program does not support
   */
  apply(number: number, decree: Uint8Array): DecreeOutcome {
    this.assertUnbroken()
    if (number !== this.lastNumber + 1)
      throw new RangeError(`decree ${number} cannot follow decree ${this.lastNumber} in the law`)
    const outcome = this.carryOut(number, decree)
    this.lastNumber = number
    this.rollHistory.dropRollsUpTo(number)
    this.decreeDigest.addNumber(number)
    this.decreeDigest.addBytes(decree)
    if (outcome !== this.undigested) this.addToDigest(outcome)
    return outcome
  }

  /**
   * Asks the law a question, as of decree `number`.
   * @param asker the entry of the rights that asks; null for the shared secret
   * @throws BrokenLawError if the law failed at an earlier decree
   */
  inquire(question: Uint8Array, asker: string | null = null): Answered | Unanswered {
    this.assertUnbroken()
    return this.ask(question, this.lastNumber, asker)
  }

  /** The whole state as bytes. Equal states give equal bytes. @throws BrokenLawError as {@link apply} does */
  snapshot(): Uint8Array {
    return joined(this.snapshotInPieces())
  }

  /**
   * The bytes of {@link snapshot} as of this call. Most of them are written only when they are drawn, and decrees may
   * be carried out meanwhile. All parts of the state must be of the same decree: if a later petition were among the
   * answers and not in the state of the law, it would count as answered after a restart, and never be carried out.
   * @throws BrokenLawError as {@link apply} does, also while the pieces are drawn
   */
  snapshotInPieces(): Iterable<Uint8Array> {
    this.assertUnbroken()
    const head = new ByteWriter()
    if (this.featureLevel === FIRST_LEVEL) head.byte(SNAPSHOT_VERSION)
    else {
      head.byte(SNAPSHOT_VERSION_WITH_LEVEL)
      head.integer(this.featureLevel)
    }
    head.integer(this.lastNumber)
    head.integer(this.lastTime)
    for (const digest of [this.outcomeDigest, this.decreeDigest]) for (const word of digest.words) head.integer(word)
    const rolls = new ByteWriter()
    this.rollHistory.write(rolls)
    return inTurn([[head.done()], this.sessions.inPieces(), [rolls.done()], this.stateOfLaw()])
  }

  /** Frees the memory of the store before a state is read. A law of the user's own sees no additional `restore`. */
  makeRoom(firstState: Uint8Array): void {
    if (this.builtIn !== null) this.restore(firstState)
  }

  /**
   * Replaces the whole state.
   * @throws RangeError if the bytes are no snapshot of this law. The state is then as before
   * @throws BrokenLawError and NewerLevelError as {@link apply} does
   */
  restore(snapshot: Uint8Array): void {
    const reader = new ByteReader(snapshot)
    const head = this.readHead(reader)
    const restored: unknown = this.law.restore(this.copied(reader.bytes(reader.left)))
    if (isPromise(restored)) throw this.breakAt(head.number, 'returned a promise from restore()')
    this.goOnFrom(head)
  }

  /**
   * @internal As {@link restore}, for a snapshot of this length. The built-in law reads each piece as it comes, and any
   * other gets the whole at the end. Either call may throw what `restore` throws.
   */
  restoreInPieces(length: number): Restoring {
    // The system gives memory only to the part that is written, which for the built-in law is about the head.
    let gathered = new Uint8Array(length)
    let [size, nextTry] = [0, 0]
    let begun: { readonly head: Head; readonly store: Restoring } | null = null
    return {
      add: (piece) => {
        if (begun !== null) return begun.store.add(piece)
        gathered.set(piece, size)
        size += piece.length
        if (this.builtIn?.restore !== BUILT_IN_RESTORE || size < nextTry) return
        // Only reading the head tells where it ends. With the answers of sessions it may have many pieces.
        nextTry = 2 * size
        const reader = new ByteReader(gathered.subarray(0, size))
        const head = nullIfRangeError(() => this.readHead(reader))
        if (head === null) return
        begun = { head, store: this.builtIn.restoreInPieces() }
        gathered = new Uint8Array(0)
        begun.store.add(reader.bytes(reader.left))
      },
      finish: () => {
        if (begun === null) return this.restore(gathered.subarray(0, size))
        begun.store.finish()
        this.goOnFrom(begun.head)
      },
    }
  }

  private readHead(reader: ByteReader): Head {
    const version = reader.byte()
    if (version !== SNAPSHOT_VERSION && version !== SNAPSHOT_VERSION_WITH_LEVEL)
      throw new RangeError('this is not a snapshot of a law')
    const level = version === SNAPSHOT_VERSION ? FIRST_LEVEL : reader.integer()
    if (level > this.latestLevel) throw new NewerLevelError(level, this.latestLevel)
    const number = reader.integer()
    const time = reader.integer()
    const outcomes = readWords(reader)
    const decrees = readWords(reader)
    const sessions = Sessions.read(reader)
    const rollHistory = RollHistory.read(reader, this.first.alpha)
    return { level, number, time, outcomes, decrees, sessions, rollHistory }
  }

  private goOnFrom({ level, number, time, outcomes, decrees, sessions, rollHistory }: Head): void {
    this.featureLevel = level
    this.lastNumber = number
    this.lastTime = time
    this.outcomeDigest.words = outcomes
    this.decreeDigest.words = decrees
    this.sessions = sessions
    this.rollHistory = rollHistory
    this.followTerms()
    this.broken = null
  }

  /**
   * Goes on as the state of another parliament, which has these seats and gives out only numbers above `number`.
   * Sessions end: a citizen of the old parliament could otherwise go on in one whose later answers are lost.
   * @throws RangeError if numbers would be given out a second time
   */
  beginAnew(number: number, seats: readonly RollSeat[]): void {
    if (number < this.lastNumber)
      throw new RangeError(`a parliament that begins at decree ${number} would repeat numbers up to ${this.lastNumber}`)
    this.lastNumber = number
    this.sessions = new Sessions()
    const { terms, accounts } = this
    this.rollHistory = new RollHistory({ ...this.first, seats })
    this.rollHistory.terms = { ...NO_TERMS, revision: terms.revision }
    this.rollHistory.accounts = accounts
    this.followTerms()
  }

  private stateOfLaw(): Iterable<Uint8Array> {
    if (this.builtIn !== null) return this.builtIn.snapshotInPieces()
    const state: unknown = this.law.snapshot()
    if (isBytes(state)) return [this.copied(state)]
    if (!isIterable(state)) throw this.breakAt(this.lastNumber, 'gave a snapshot that is not a Uint8Array')
    const pieces = this.checkedPieces(state, this.lastNumber)
    // A generator does nothing before its first piece is drawn, not even take a copy of the state.
    const first = pieces.next()
    return first.done ? [] : inTurn([[first.value], pieces])
  }

  private *checkedPieces(pieces: Iterable<unknown>, number: number): Generator<Uint8Array, undefined> {
    for (const piece of pieces) {
      if (!isBytes(piece)) throw this.breakAt(number, 'gave a piece of a snapshot that is not a Uint8Array')
      yield this.copied(piece)
    }
  }

  private carryOut(number: number, decree: Uint8Array): DecreeOutcome {
    if (decree.length === 0) return OLIVE_DAY
    if (this.featureLevel < DATES_LEVEL && envelopeAt(decree) > 0) return UNREADABLE
    const envelope = decodeEnvelope(decree)
    if (envelope === null || (this.featureLevel < RIGHTS_LEVEL && 'owner' in envelope)) return UNREADABLE
    if ('stamp' in envelope) {
      if (this.featureLevel < ACCOUNTS_LEVEL) return UNREADABLE
      if (!this.accounts.admits(envelope.stamp)) return { kind: 'stale' }
    }
    switch (envelope.kind) {
      case 'decree':
        this.advanceTime(envelope.time)
        return this.carryOutPetition(number, envelope)
      case 'session':
        this.advanceTime(envelope.time)
        return this.openSession(number, envelope)
      case 'inquire':
        this.advanceTime(envelope.time)
        return this.askByDecree(number, envelope.body)
      case 'amend':
        if (this.featureLevel < (envelope.revision ? REVISIONS_LEVEL : TERMS_LEVEL)) return UNREADABLE
        return this.amend(number, envelope)
      case 'account':
        return this.featureLevel < ACCOUNTS_LEVEL ? UNREADABLE : this.changeAccount(number, envelope)
      case 'readmit':
        return this.readmit(number, envelope)
      case 'raise':
        return this.raise(envelope)
      case 'save':
        return this.featureLevel < SNAPSHOTS_LEVEL ? UNREADABLE : SAVE
      case 'presides':
      case 'expire':
        return this.carryOutOfPresident(number, envelope)
      case 'sweep':
        return this.featureLevel < EXPIRY_LEVEL ? UNREADABLE : this.sweep(number, envelope)
      case 'forget':
        if (this.featureLevel < FORGETTING_LEVEL) return UNREADABLE
        this.sessions.forget(envelope.upTo)
        return { kind: 'forgotten' }
      case 'want':
      case 'enrol':
      case 'settle':
        return this.featureLevel < MEMBERSHIP_LEVEL ? UNREADABLE : this.changeRoll(number, envelope)
    }
  }

  private changeAccount(number: number, envelope: AccountEnvelope): DecreeOutcome {
    const accounts = this.accounts.changedBy(number, envelope)
    if (accounts === null) return OUT_OF_TURN
    this.rollHistory.accounts = accounts
    return { kind: 'account' }
  }

  private amend(number: number, envelope: AmendEnvelope): DecreeOutcome {
    const terms = amended(this.terms, number, envelope)
    if (terms === null) return OUT_OF_TURN
    const migrates = terms.revision > this.terms.revision
    if (migrates) this.migrate(number, terms.revision)
    this.rollHistory.terms = terms
    this.followTerms()
    return terms.mode === 'running' && !migrates ? { kind: 'amended' } : SAVE
  }

  private migrate(number: number, to: number): void {
    if (this.defined === null) return
    this.requireRevision(number, to)
    const migration = this.defined.migration(this.terms.revision)
    if (migration.kind === 'failed') throw new RevisionError(this.defined, to, number, migration.error)
    for (const word of migration.commit().words) this.outcomeDigest.addNumber(word)
  }

  private requireRevision(number: number, needed = this.terms.revision): void {
    if (this.defined !== null && this.defined.revision !== needed) throw new RevisionError(this.defined, needed, number)
  }

  /** Below feature level 6 the answer is digested, so it must stay what older releases give. */
  private askByDecree(number: number, question: Uint8Array): DecreeOutcome {
    if (this.featureLevel < TERMS_LEVEL || this.builtIn !== null) {
      this.requireRevision(number)
      return this.ask(question, number)
    }
    this.undigested = this.ask(question, number, null, this.lastTime)
    return this.undigested
  }

  private followTerms(): void {
    this.lackedCommands = this.defined?.putInForce(this.terms.commands) ?? []
  }

  private advanceTime(to: number): void {
    if (to > this.lastTime) this.lastTime = to
  }

  private readmit(number: number, { name, birth }: ReadmitEnvelope): DecreeOutcome {
    const roll = this.rollHistory.readmit(number, name, birth)
    return typeof roll === 'string' ? { kind: 'not readmitted', why: roll } : { kind: 'readmitted', ...roll }
  }

  private changeRoll(number: number, envelope: WantEnvelope | EnrolEnvelope | SettleEnvelope): DecreeOutcome {
    const { rollHistory } = this
    if (envelope.kind === 'want')
      return rollHistory.want(number, envelope) ? { kind: 'wanted', names: this.membership.wanted } : OUT_OF_TURN
    if (envelope.kind === 'settle') return rollHistory.settle(envelope) ? { kind: 'settled' } : OUT_OF_TURN
    const roll = rollHistory.enrol(number, envelope)
    return roll === null ? OUT_OF_TURN : { kind: 'enrolled', ...roll }
  }

  private raise({ level }: RaiseEnvelope): DecreeOutcome {
    if (this.latestLevel === FIRST_LEVEL) return UNREADABLE
    if (level > this.latestLevel) throw new NewerLevelError(level, this.latestLevel)
    // Two presidents may have proposed the same raise, and an old one may pass late.
    if (level > this.featureLevel) {
      this.featureLevel = level
      this.builtIn?.raised(level, this.lastTime)
    }
    return { kind: 'raised', level: this.featureLevel }
  }

  /**
   * An expiry that an earlier president proposed can pass much later, after the lease was renewed with another one. So
   * it has no effect once a later ballot was named.
   */
  private carryOutOfPresident(number: number, envelope: PresidesEnvelope | ExpireEnvelope): DecreeOutcome {
    if (this.featureLevel < LEASES_LEVEL) return UNREADABLE
    const presides = this.rollHistory.preside(envelope.ballot)
    if (envelope.kind === 'presides') return { kind: 'presides' }
    const ended = presides ? this.onBuiltIn(number, (law) => law.expire(envelope.leases, number, this.lastTime)) : []
    return { kind: 'expired', leases: ended ?? [] }
  }

  /** A sweep of a deposed president has no effect: its time has nothing to do with that of the present one. */
  private sweep(number: number, { ballot, time }: SweepEnvelope): DecreeOutcome {
    const which = this.rollHistory.sweep(ballot)
    if (which === 'deposed') return { kind: 'swept', keys: 0 }
    this.advanceTime(time)
    const isFirst = which === 'first'
    // New keys count from the law's time, which an earlier president's decree may have put far ahead.
    const at = isFirst && this.featureLevel >= HISTORY_LEVEL ? this.lastTime : time
    return { kind: 'swept', keys: this.onBuiltIn(number, (law) => law.sweep(number, at, isFirst)) ?? 0 }
  }

  /** The built-in law throws if one of its invariants is broken. Its state must then not be read or saved any more. */
  private onBuiltIn<T>(number: number, work: (law: KeyValueLaw) => T): T | null {
    try {
      return this.builtIn && work(this.builtIn)
    } catch (thrown) {
      throw this.breakAt(number, 'threw', thrown)
    }
  }

  private openSession(number: number, { uniqueId, owner }: SessionEnvelope): DecreeOutcome {
    const hasOwnId = this.featureLevel > FIRST_LEVEL && uniqueId >= SESSION_ID_MIN
    const id = hasOwnId ? uniqueId : number
    // Ids have 52 random bits. If one is drawn again in spite of that, its citizen has to open another session.
    if (this.sessions.has(id)) return ENDED
    this.sessions.open(id, owner)
    return hasOwnId ? { kind: 'session', number, id } : { kind: 'session', number }
  }

  private carryOutPetition(number: number, petition: DecreeEnvelope): DecreeOutcome {
    const session = this.sessions.use(petition.session, petition.owner)
    if (session === undefined) return ENDED
    this.sessions.acknowledge(session, petition.acked)
    const before = session.answerToRetry(petition.seq)
    if (before !== null) return before === 'acknowledged' ? ACKNOWLEDGED : before
    if (this.terms.mode !== 'running') return { kind: 'paused' }
    if (session.isFullFor(petition.seq)) return FULL
    const answer = this.execute(petition.body, number, session)
    const answered: Answered = { kind: 'answered', number, bytes: answer }
    this.sessions.keep(session, petition.seq, answered)
    return answered
  }

  private execute(body: Uint8Array, number: number, session: Session): Uint8Array {
    this.requireRevision(number)
    let answer: Uint8Array
    try {
      answer =
        this.builtIn?.apply(body, number, this.lastTime, session.owner, session) ??
        this.law.apply(this.copied(body), number, this.lastTime)
    } catch (thrown) {
      throw this.breakAt(number, 'threw', thrown)
    }
    if (!isBytes(answer)) throw this.breakAt(number, 'gave an answer that is not a Uint8Array')
    return this.copied(answer)
  }

  /**
   * If the law fails at a question, its priest goes on. Otherwise any citizen could stop all priests with one question.
   */
  private ask(question: Uint8Array, number: number, asker: string | null = null, time?: number): Answered | Unanswered {
    try {
      this.requireRevision(number)
      const answer =
        this.builtIn?.query(question, this.lastTime, asker) ??
        this.defined?.query(question, time) ??
        this.law.query(this.copied(question))
      if (!isBytes(answer)) throw new TypeError('the result of query() is not a Uint8Array')
      return { kind: 'answered', number, bytes: this.copied(answer) }
    } catch (thrown) {
      return { kind: 'unanswered', why: errorOf(thrown) }
    }
  }

  /**
   * Copies what a law of a user is given and what it answers. Decrees are views into larger buffers, which would stay
   * in memory if the law kept them. An answer may be such a view too, or a buffer that the law uses again for its next
   * answer while this one is still kept for retries.
   */
  private copied(bytes: Uint8Array): Uint8Array {
    return this.builtIn !== null ? bytes : new Uint8Array(bytes)
  }

  private breakAt(number: number, what: string, cause?: unknown): BrokenLawError {
    this.broken = new BrokenLawError(this.law, what, number, cause)
    return this.broken
  }

  private assertUnbroken(): void {
    if (this.broken !== null) throw this.broken
  }

  private addToDigest(outcome: DecreeOutcome): void {
    this.outcomeDigest.addNumber(this.lastNumber)
    this.outcomeDigest.addNumber(KIND_CODES[outcome.kind])
    switch (outcome.kind) {
      case 'answered':
        this.outcomeDigest.addNumber(outcome.number)
        this.outcomeDigest.addBytes(outcome.bytes)
        break
      case 'readmitted':
      case 'enrolled':
        this.outcomeDigest.addNumber(outcome.from)
        break
      case 'swept':
        this.outcomeDigest.addNumber(outcome.keys)
        break
      case 'expired':
        for (const lease of outcome.leases) this.outcomeDigest.addNumber(lease)
        break
    }
  }
}

/** Whether this is the key-value law itself, and none that extends it. */
export const isBuiltInLaw = (law: object): law is KeyValueLaw =>
  law instanceof KeyValueLaw && law.constructor === KeyValueLaw

/** A law that is written in JavaScript may return anything, for instance a promise. */
const isBytes = (given: unknown): given is Uint8Array => !isPromise(given) && given instanceof Uint8Array

const isIterable = (given: unknown): given is Iterable<unknown> =>
  typeof given === 'object' && given !== null && Symbol.iterator in given

function* inTurn(parts: readonly Iterable<Uint8Array>[]): Generator<Uint8Array, undefined> {
  for (const part of parts) yield* part
}

function nullIfRangeError<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (error instanceof RangeError) return null
    throw error
  }
}

const readWords = (reader: ByteReader): readonly [number, number] => [
  reader.integer(WORD_MAX),
  reader.integer(WORD_MAX),
]
