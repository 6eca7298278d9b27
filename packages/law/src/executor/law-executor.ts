import { FunctionsLaw } from '../defined/define-law.ts'
import { ByteReader, ByteWriter, joined } from '../encoding.ts'
import {
  ACCOUNTS_LEVEL,
  BACKUP_DATE_LEVEL,
  DATES_LEVEL,
  DISOWNING_LEVEL,
  EXPIRY_LEVEL,
  FIRST_LEVEL,
  FORGETTING_LEVEL,
  HISTORY_LEVEL,
  LATEST_LEVEL,
  LEASES_LEVEL,
  MEMBERSHIP_LEVEL,
  OFFERED_SESSIONS_LEVEL,
  REVISIONS_LEVEL,
  RIGHTS_LEVEL,
  SNAPSHOTS_LEVEL,
  TERMS_LEVEL,
  TIMED_EXPIRE_LEVEL,
  TTL_BALLOT_LEVEL,
  VOIDING_LEVEL,
  WRITE_ORDER_LEVEL,
} from '../feature-level.ts'
import { KeyValueLaw } from '../key-value/key-value-law.ts'
import type { Law, Restoring } from '../law.ts'
import { type AccountEnvelope, type Accounts, type LimitsEnvelope, levelOfChange } from './accounts.ts'
import { envelopeAt } from './date.ts'
import { Digest } from './digest.ts'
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
} from './envelope.ts'
import {
  type FirstRoll,
  type Membership,
  type ReadmissionRefusal,
  RollHistory,
  type RollInForce,
  type RollSeat,
} from './roll-history.ts'
import { type Answered, type Session, Sessions } from './sessions.ts'
import { type AmendEnvelope, amended, NO_TERMS, type Terms } from './terms.ts'
import { errorOf, isPromise } from './users-code.ts'
import { isVoiding, voidedIn } from './voiding.ts'

/** The result of a question for which the law threw, or did not return bytes. The state is unchanged. */
export interface Unanswered {
  readonly kind: 'unanswered'
  /** Not part of the digest, since the message may differ between versions of the JavaScript engine. */
  readonly why: Error
}

/** The initial replicated state, as fixed when the parliament was founded. */
export interface FoundingState extends FirstRoll {
  /** The feature level at which the parliament was founded; by default the first. */
  readonly level?: number
}

/** The result of applying a passed decree. */
export type DecreeOutcome =
  | Answered
  | Unanswered
  /** The decree opened a session. The session's id is `id` if present, and otherwise the decree's `number`. */
  | { readonly kind: 'session'; readonly number: number; readonly id?: number }
  | { readonly kind: 'olive-day' }
  /**
   * SESSION_ENDED: the session has ended or never existed. This attempt was not applied, but an earlier one may have
   * been.
   */
  | { readonly kind: 'ended' }
  /** SESSION_FULL: the session has too many unacknowledged answers, or too large ones. Not applied. */
  | { readonly kind: 'full' }
  /** Not applied, since it has overtaken a petition that it names as earlier. A retry can succeed. */
  | { readonly kind: 'early' }
  /** Not applied: a retry of a petition whose answer the citizen has acknowledged, so the answer is gone. */
  | { readonly kind: 'acknowledged' }
  /** A priest's new ledger has replaced its lost one on the roll, with effect from decree `from`. */
  | ({ readonly kind: 'readmitted' } & RollInForce)
  /** A readmission was refused, and the roll is unchanged. */
  | { readonly kind: 'not readmitted'; readonly why: ReadmissionRefusal }
  /** Step 1 of a membership change: `names` were recorded as the desired roll. */
  | { readonly kind: 'wanted'; readonly names: readonly string[] }
  /** Step 2: the roll was changed to the wanted names, with effect from decree `from`. */
  | ({ readonly kind: 'enrolled' } & RollInForce)
  /** Step 3: the priests that the change removed are not needed any more. */
  | { readonly kind: 'settled' }
  /** An account was added, changed or removed. */
  | { readonly kind: 'account' }
  /**
   * Not applied, since the sender used a revoked version of its account's secret. The session does not record this
   * outcome, so a retry with a valid one can succeed.
   */
  | { readonly kind: 'stale' }
  /** A change of the roll, an account or a custom law's settings was based on outdated state, and had no effect. */
  | { readonly kind: 'out of turn' }
  /** From the next decree on the parliament has this feature level. */
  | { readonly kind: 'raised'; readonly level: number }
  /** The state as of this decree is to be saved as a snapshot. Nothing has changed. */
  | { readonly kind: 'save' }
  /**
   * A custom law's settings, such as its enabled commands, were changed. A decree that pauses or migrates the law has
   * the outcome `save` instead.
   */
  | { readonly kind: 'amended' }
  /** Not applied, since the law is paused. The session does not record this outcome, so a retry can succeed. */
  | { readonly kind: 'paused' }
  /** A new president announced its ballot. */
  | { readonly kind: 'presides' }
  /** The decree ended these leases. Any others that it lists had ended before, or are still alive. */
  | { readonly kind: 'expired'; readonly leases: readonly number[] }
  /** The decree deleted this many expired keys. */
  | { readonly kind: 'swept'; readonly keys: number }
  /** Old answers were dropped from the sessions. */
  | { readonly kind: 'forgotten' }
  /** The date of a backup was recorded. */
  | { readonly kind: 'backup' }
  /** The decree is not a valid envelope at this feature level. Nothing has changed. */
  | { readonly kind: 'unreadable' }

/**
 * The law threw while applying a decree, or returned something other than bytes, such as a promise. Its state cannot be
 * trusted afterwards.
 */
export class BrokenLawError extends Error {
  override readonly name = 'BrokenLawError'
  /** The decree at which the law failed; for a snapshot, the last decree that the snapshot covers. */
  readonly number: number

  constructor(law: Law, what: string, number: number, cause?: unknown) {
    super(`the law ${law.name} (version ${law.version}) ${what} at decree ${number}`, { cause })
    this.number = number
  }
}

/**
 * @internal A decree needs revision `needed` of a user's law. Either this priest runs another revision, or `migrate`
 * failed (see `cause`).
 */
export class RevisionError extends BrokenLawError {
  readonly needed: number

  constructor(law: FunctionsLaw, needed: number, number: number, cause?: Error) {
    const what = cause ? 'fails to migrate' : `has revision ${law.revision}, but revision ${needed} is needed`
    super(law, what, number, cause)
    this.needed = needed
  }
}

/**
 * A decree raises the parliament to a feature level that this release does not support. The decree was not applied, and
 * the priest must stop, since it would answer later decrees differently from the other priests.
 */
export class NewerLevelError extends Error {
  override readonly name = 'NewerLevelError'

  constructor(level: number, latest: number) {
    super(
      `the parliament was raised to feature level ${level}, and this program supports levels up to ${latest}: start a newer release of it`,
    )
  }
}

/** A snapshot's header: everything that precedes the law's own state. */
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
/**
 * The unmodified `restore`, to detect that a program has wrapped it on an instance or the prototype. `restoreInPieces`
 * must then call the wrapper instead of streaming.
 */
const BUILT_IN_RESTORE = KeyValueLaw.prototype.restore

/** The code that each kind of outcome adds to the digest. These must never change, since priests compare digests. */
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
  // The same code as `unreadable`. The first release cannot decode a decree that raises the feature level, and must
  // still reach the same checksum.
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
  early: 23,
  backup: 24,
}

const OLIVE_DAY: DecreeOutcome = { kind: 'olive-day' }
const ENDED: DecreeOutcome = { kind: 'ended' }
const FULL: DecreeOutcome = { kind: 'full' }
const ACKNOWLEDGED: DecreeOutcome = { kind: 'acknowledged' }
const UNREADABLE: DecreeOutcome = { kind: 'unreadable' }
const SAVE: DecreeOutcome = { kind: 'save' }
const OUT_OF_TURN: DecreeOutcome = { kind: 'out of turn' }

/**
 * Applies the passed decrees in order, and each petition only once however often it was retried (the paper, section 4).
 *
 * The law's state, the sessions, the rolls, the time and the decree number belong together, so one snapshot holds them
 * all. If the sessions were lost, a late retry would be applied a second time.
 */
export class LawExecutor {
  private readonly law: Law
  /**
   * The law, if it is the built-in key-value law, which alone has leases; null for any other, including a subclass. The
   * built-in law retains no input bytes and allocates each answer, so it needs no defensive copies.
   */
  readonly builtIn: KeyValueLaw | null
  /** @internal The law, if it was made with `defineLaw`; otherwise null. */
  readonly defined: FunctionsLaw | null
  /**
   * @internal The commands that a decree has enabled but this priest's law does not define. The priest must apply
   * nothing while there are any.
   */
  lackedCommands: readonly string[] = []
  private readonly first: FoundingState
  private readonly latestLevel: number
  private rollHistory: RollHistory
  private sessions = new Sessions()
  /** A running checksum of each decree's number and outcome. */
  private readonly outcomeDigest = new Digest()
  /** A running checksum of each decree's number and bytes. */
  private readonly decreeDigest = new Digest()
  private lastNumber = 0
  private lastTime = 0
  /** How often `time` was set, even to the same value. It is not part of the state. */
  timeSettings = 0
  private featureLevel: number
  /**
   * A custom law's last answer to a read that passed as a decree. It is left out of the checksum, so that users can
   * edit their queries without priests seeming to diverge.
   */
  private undigested: DecreeOutcome | null = null
  private broken: BrokenLawError | null = null

  /**
   * @param first the state at the founding; without it the roll is empty, and no priest can be readmitted
   * @param latestLevel the highest supported feature level; a lower one emulates an older release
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

  /** The number of the last applied decree; 0 at first. */
  get number(): number {
    return this.lastNumber
  }

  /** The parliament's clock at the last applied decree, in ms. */
  get time(): number {
    return this.lastTime
  }

  /** The feature level for the next decree; see feature-level.ts. */
  get level(): number {
    return this.featureLevel
  }

  /** The roll for the next decree, followed by those that take effect later (the paper, section 3.3.6). */
  get rolls(): readonly RollInForce[] {
    return this.rollHistory.inForce
  }

  /** The current and the wanted members of the roll, as of decree `number`. */
  get membership(): Membership {
    return this.rollHistory.membership
  }

  /**
   * The highest ballot that a president has announced in a decree. Decrees from a lower ballot cannot expire leases.
   */
  get namedBallot(): BallotNumber | null {
    return this.rollHistory.namedBallot
  }

  /** Whether the president of {@link namedBallot} has had a sweep (the decree that deletes expired keys) applied. */
  get isSwept(): boolean {
    return this.rollHistory.isSwept
  }

  /** Whether the ledger with this birth (storage id) is or ever was on the roll. */
  hadSeat(birth: string): boolean {
    return this.rollHistory.hadSeat(birth)
  }

  /** @internal */
  get terms(): Terms {
    return this.rollHistory.terms
  }

  /** @internal The accounts. Returns the same object until a decree changes them. */
  get accounts(): Accounts {
    return this.rollHistory.accounts
  }

  /** @internal When the last backup was reported, as Unix time in ms; 0 if none was. */
  get backedUpAt(): number {
    return this.rollHistory.backedUpAt
  }

  /** @internal Writes {@link decreesDigest} and {@link digest} as four words, which is cheap enough for each decree. */
  copyDigests(words: Uint32Array, at: number): void {
    this.decreeDigest.copyTo(words, at)
    this.outcomeDigest.copyTo(words, at + 2)
  }

  /** @internal Whether sessions still keep answers for retries that a `forget` decree with this `upTo` would drop. */
  canForget(upTo: number): boolean {
    return this.featureLevel >= FORGETTING_LEVEL && this.sessions.hasAnswersUpTo(upTo)
  }

  /** @internal Whether a session has this id, so that no petition can open one with it. */
  hasSession(id: number): boolean {
    return this.sessions.has(id)
  }

  /** How many sessions are open. */
  get sessionCount(): number {
    return this.sessions.count
  }

  /**
   * A checksum of the outcomes of all decrees up to `number`, as 16 hex digits. Equal on two priests whose laws gave
   * the same answers.
   */
  get digest(): string {
    return this.outcomeDigest.text
  }

  /** A checksum of all decrees up to `number`, as 16 hex digits. Equal on two priests with the same decrees. */
  get decreesDigest(): string {
    return this.decreeDigest.text
  }

  /**
   * Applies the next decree.
   * @throws RangeError if `number` does not follow the last one
   * @throws BrokenLawError if the law violates its interface. The executor is then unusable until {@link restore}
   * @throws NewerLevelError if the decree raises the feature level beyond what this release supports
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
   * Runs a read-only query on the current state.
   * @param asker the account or rights-file entry that asks; null for the parliament's main secret
   * @param quietMs how long ago `time` was last set, which counts towards the age of a lock
   * @throws BrokenLawError if the law failed at an earlier decree
   */
  inquire(question: Uint8Array, asker: string | null = null, quietMs = 0): Answered | Unanswered {
    this.assertUnbroken()
    return this.ask(question, this.lastNumber, asker, undefined, quietMs)
  }

  /** Serialises the whole state. Equal states give equal bytes. @throws BrokenLawError as {@link apply} does */
  snapshot(): Uint8Array {
    return joined(this.snapshotInPieces())
  }

  /**
   * Returns the bytes of {@link snapshot} as of this call, in chunks. Most are encoded lazily, and decrees may be
   * applied meanwhile.
   *
   * All parts must reflect the same decree. Suppose the saved sessions included a petition that the saved state did
   * not. After a restart it would count as answered, and never be applied.
   * @throws BrokenLawError as {@link apply} does, also during the iteration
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
    return concatenated([[head.done()], this.sessions.inPieces(), [rolls.done()], this.stateOfLaw()])
  }

  /**
   * Resets the built-in law to `firstState`, to free its memory before a snapshot is loaded. A custom law is left
   * alone, so that it sees no extra `restore` call.
   */
  makeRoom(firstState: Uint8Array): void {
    if (this.builtIn !== null) this.restore(firstState)
  }

  /**
   * Replaces the whole state with a snapshot.
   * @throws RangeError if the bytes are not a snapshot of this law. The state is then unchanged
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
   * @internal A streaming {@link restore} for a snapshot of `length` bytes. The built-in law parses each chunk on
   * arrival; any other law gets the whole snapshot at the end. Both `add` and `finish` may throw what `restore` throws.
   * @param onRestored gets the whole snapshot after the law has, unless it was streamed
   */
  restoreInPieces(length: number, onRestored?: (snapshot: Uint8Array) => void): Restoring {
    // Allocating the full length is cheap: the OS commits only the part that is written. For the built-in law that is
    // about the header, since the rest is streamed.
    let gathered = new Uint8Array(length)
    let [size, nextTry] = [0, 0]
    let begun: { readonly head: Head; readonly store: Restoring } | null = null
    return {
      add: (piece) => {
        if (begun !== null) return begun.store.add(piece)
        gathered.set(piece, size)
        size += piece.length
        if (this.builtIn?.restore !== BUILT_IN_RESTORE || size < nextTry) return
        // The header's length is known only by parsing it, and with sessions it may span many chunks. So retry each
        // time the input has doubled.
        nextTry = 2 * size
        const reader = new ByteReader(gathered.subarray(0, size))
        const head = nullIfRangeError(() => this.readHead(reader))
        if (head === null) return
        begun = { head, store: this.builtIn.restoreInPieces() }
        gathered = new Uint8Array(0)
        begun.store.add(reader.bytes(reader.left))
      },
      finish: () => {
        if (begun === null) {
          this.restore(gathered.subarray(0, size))
          return onRestored?.(gathered.subarray(0, size))
        }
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
    this.timeSettings += 1
    this.outcomeDigest.words = outcomes
    this.decreeDigest.words = decrees
    this.sessions = sessions
    this.rollHistory = rollHistory
    this.followTerms()
    this.broken = null
  }

  /**
   * Turns this state into the initial state of a new parliament, with the roll `seats` and decree numbers above
   * `number`. Sessions are dropped: the snapshot may lack their latest answers, so old citizens must not continue them.
   * @param drawSalt if given, each account gets a new secret from it
   * @throws RangeError if decree numbers would be reused
   */
  beginAnew(number: number, seats: readonly RollSeat[], drawSalt?: () => string): void {
    if (number < this.lastNumber)
      throw new RangeError(`a parliament that begins at decree ${number} would repeat numbers up to ${this.lastNumber}`)
    this.lastNumber = number
    this.sessions = new Sessions(this.featureLevel < OFFERED_SESSIONS_LEVEL ? 0 : number)
    const { terms, accounts } = this
    this.rollHistory = new RollHistory({ ...this.first, seats })
    this.rollHistory.terms = { ...NO_TERMS, revision: terms.revision }
    this.rollHistory.accounts = drawSalt === undefined ? accounts : accounts.withNewSecrets(number, drawSalt)
    this.followTerms()
  }

  private stateOfLaw(): Iterable<Uint8Array> {
    if (this.builtIn !== null) return this.builtIn.snapshotInPieces()
    const state: unknown = this.law.snapshot()
    if (isBytes(state)) return [this.copied(state)]
    if (!isIterable(state)) throw this.breakAt(this.lastNumber, 'gave a snapshot that is not a Uint8Array')
    const pieces = this.checkedPieces(state, this.lastNumber)
    // Pull the first chunk immediately: until then a generator does not run, so it would not copy the current state.
    const first = pieces.next()
    return first.done ? [] : concatenated([[first.value], pieces])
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
    if (this.featureLevel < TTL_BALLOT_LEVEL && envelope.kind === 'decree' && envelope.ballot) return UNREADABLE
    if (this.featureLevel < WRITE_ORDER_LEVEL && 'earlier' in envelope) return UNREADABLE
    if (this.featureLevel < OFFERED_SESSIONS_LEVEL && 'opensFrom' in envelope) return UNREADABLE
    if (this.featureLevel < TIMED_EXPIRE_LEVEL && envelope.kind === 'expire' && 'time' in envelope) return UNREADABLE
    if (envelope.kind === 'account' && this.featureLevel < levelOfChange(envelope)) return UNREADABLE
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
        return this.changeAccount(number, envelope)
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
      case 'backup':
        if (this.featureLevel < BACKUP_DATE_LEVEL) return UNREADABLE
        this.rollHistory.backedUpAt = envelope.date
        return { kind: 'backup' }
      case 'want':
      case 'enrol':
      case 'settle':
        return this.featureLevel < MEMBERSHIP_LEVEL ? UNREADABLE : this.changeRoll(number, envelope)
    }
  }

  private changeAccount(number: number, envelope: AccountEnvelope | LimitsEnvelope): DecreeOutcome {
    const accounts = this.accounts.changedBy(number, envelope, this.featureLevel)
    if (accounts === null) return OUT_OF_TURN
    this.rollHistory.accounts = accounts
    const isRemoved = accounts.named(envelope.name) === undefined
    if (isRemoved && this.featureLevel >= DISOWNING_LEVEL) this.disown(number, envelope.name)
    return { kind: 'account' }
  }

  /** Takes from a removed account all that it owns by name, since a new account may get that name. */
  private disown(number: number, name: string): void {
    this.sessions.endAllOf(name)
    this.onBuiltIn(number, (law) => law.disown(name))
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

  /**
   * Answers a read that passed as a decree. From feature level 6 on, a custom law's answer is left out of the checksum
   * that priests compare. Below that level it is included, so it must match what older releases answer.
   */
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
    this.timeSettings += 1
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
    if (level > this.latestLevel) throw new NewerLevelError(level, this.latestLevel)
    // Two presidents may have proposed the same raise, and an old one may pass late.
    if (level > this.featureLevel) {
      this.featureLevel = level
      this.builtIn?.raised(level, this.lastTime)
    }
    return { kind: 'raised', level: this.featureLevel }
  }

  /**
   * Applies a president's announcement of its ballot (`presides`), or its decree to end leases (`expire`). An old
   * president's `expire` can pass after its successor has renewed the lease. So it has no effect once a higher ballot
   * has been announced.
   */
  private carryOutOfPresident(number: number, envelope: PresidesEnvelope | ExpireEnvelope): DecreeOutcome {
    if (this.featureLevel < LEASES_LEVEL) return UNREADABLE
    const presides = this.rollHistory.preside(envelope.ballot)
    if (envelope.kind === 'presides') return { kind: 'presides' }
    if (presides && envelope.time !== undefined) this.advanceTime(envelope.time)
    const ended = presides ? this.onBuiltIn(number, (law) => law.expire(envelope.leases, number, this.lastTime)) : []
    return { kind: 'expired', leases: ended ?? [] }
  }

  /**
   * Applies a `sweep` decree, which deletes expired keys. One from a deposed president has no effect, since its clock
   * is unrelated to the current president's.
   */
  private sweep(number: number, { ballot, time }: SweepEnvelope): DecreeOutcome {
    const which = this.rollHistory.sweep(ballot)
    if (which === 'deposed') return { kind: 'swept', keys: 0 }
    this.advanceTime(time)
    const isFirst = which === 'first'
    // An earlier president's decree may have put `lastTime` far ahead of `time`. So a ballot's first sweep counts as
    // made at `lastTime`. Otherwise new keys would get the difference added to their TTL.
    const at = isFirst && this.featureLevel >= HISTORY_LEVEL ? this.lastTime : time
    return { kind: 'swept', keys: this.onBuiltIn(number, (law) => law.sweep(number, at, isFirst)) ?? 0 }
  }

  /**
   * Runs `work` on the built-in law; returns null for any other law. A throw means a violated invariant, so the law is
   * marked as broken and its state is not read or saved any more.
   */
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
    // Ids have 52 random bits. If two collide anyway, the later citizen has to open another session.
    if (this.sessions.has(id)) return ENDED
    this.sessions.open(id, owner)
    return hasOwnId ? { kind: 'session', number, id } : { kind: 'session', number }
  }

  private carryOutPetition(number: number, petition: DecreeEnvelope): DecreeOutcome {
    const { session: id, owner = null, opensFrom } = petition
    const session =
      opensFrom === undefined ? this.sessions.use(id, owner) : this.sessions.useOffered(id, owner, opensFrom, number)
    if (session === undefined) return ENDED
    this.sessions.acknowledge(session, petition.acked)
    if (this.featureLevel >= VOIDING_LEVEL && isVoiding(petition))
      return this.sessions.void(session, voidedIn(petition.body)) ? ACKNOWLEDGED : FULL
    const before = session.answerToRetry(petition.seq)
    if (before !== null) return before === 'acknowledged' ? ACKNOWLEDGED : before
    if (this.terms.mode !== 'running') return { kind: 'paused' }
    if (session.isFullFor(petition.seq)) return FULL
    if (petition.earlier?.some((seq) => !session.isPast(seq))) return { kind: 'early' }
    if (petition.ballot !== undefined) this.rollHistory.writeWithTtl(petition.ballot)
    const answer = this.execute(petition, number, session)
    const answered: Answered = { kind: 'answered', number, bytes: answer }
    this.sessions.keep(session, petition.seq, answered)
    return answered
  }

  private execute({ body, stamp }: DecreeEnvelope, number: number, session: Session): Uint8Array {
    this.requireRevision(number)
    const writable = stamp === undefined ? undefined : this.accounts.withVersion(stamp)?.write
    let answer: Uint8Array
    try {
      answer =
        this.builtIn?.apply(body, number, this.lastTime, session.owner, session, writable) ??
        this.law.apply(this.copied(body), number, this.lastTime)
    } catch (thrown) {
      throw this.breakAt(number, 'threw', thrown)
    }
    if (!isBytes(answer)) throw this.breakAt(number, 'gave an answer that is not a Uint8Array')
    return this.copied(answer)
  }

  /**
   * Runs a query. An exception does not mark the law as broken, or any citizen could stop all priests with one
   * question.
   */
  private ask(
    question: Uint8Array,
    number: number,
    asker: string | null = null,
    time?: number,
    quietMs = 0,
  ): Answered | Unanswered {
    try {
      this.requireRevision(number)
      const answer =
        this.builtIn?.query(question, this.lastTime, asker, quietMs) ??
        this.defined?.query(question, time) ??
        this.law.query(this.copied(question))
      if (!isBytes(answer)) throw new TypeError('the result of query() is not a Uint8Array')
      return { kind: 'answered', number, bytes: this.copied(answer) }
    } catch (thrown) {
      return { kind: 'unanswered', why: errorOf(thrown) }
    }
  }

  /**
   * Copies a custom law's input or output. Decrees are views into larger buffers, which would stay in memory if the law
   * kept them. An answer may be such a view too. The law may also reuse an answer's buffer while the session keeps it
   * for retries.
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

/** Whether `law` is exactly a `KeyValueLaw`, and not an instance of a subclass. */
export const isBuiltInLaw = (law: object): law is KeyValueLaw =>
  law instanceof KeyValueLaw && law.constructor === KeyValueLaw

/** A law that is written in JavaScript may return anything, for instance a promise. */
const isBytes = (given: unknown): given is Uint8Array => !isPromise(given) && given instanceof Uint8Array

const isIterable = (given: unknown): given is Iterable<unknown> =>
  typeof given === 'object' && given !== null && Symbol.iterator in given

function* concatenated(parts: readonly Iterable<Uint8Array>[]): Generator<Uint8Array, undefined> {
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
