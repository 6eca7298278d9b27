import { type DecreeOutcome, HISTORY_LEVEL, type LawExecutor, SNAPSHOTS_LEVEL } from '@paxon/law'
import { DISK_RESERVE_BYTES, isDiskFullError, type Ledger, type SnapshotInfo } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import type { Agreed, Birth, Decree, Identity, LegislatorCore, Name, TransitOf } from '@paxon/synod'
import { ParliamentError, type PriestStatus } from '@paxon/wire'
import type { RollCall } from '../attendance.js'
import type { Carrier } from '../carrier.js'
import type { Verdict } from '../law/verdict.js'
import type { Log } from '../logging/log.js'
import { roomBeside } from '../memory-budget.js'
import type { Times } from '../scaled-timeouts.js'
import { SnapshotAgreement } from './agreement.js'
import { type HistoryCopy, type Need, usualNeed } from './history-copy.js'
import type { CopiedStore } from './pieces.js'
import { SnapshotReceiver } from './receiver.js'
import { SnapshotSaver } from './saver.js'
import { SnapshotSender } from './sender.js'
import { decodeSnapshotPart, encodeSnapshotPart, type SnapshotPart } from './snapshot-messages.js'

/** After how many decrees, or how many bytes of them, a president proposes to save the next snapshot. */
export interface SnapshotIntervals {
  readonly decrees: number
  readonly bytes: number
}

export const SNAPSHOT_INTERVALS: SnapshotIntervals = { decrees: 100_000, bytes: 32 * 1024 * 1024 }
/** A ledger keeps its last 2α decrees for a priest that was away for a short time, but only so many bytes of them. */
export const RECENT_BYTES = 64 * 1024 * 1024

/** The built-in store may save once the ledger has gained this share of its last snapshot. */
const EARLY_SHARE = 1 / 2

/** What a decree takes in the ledger beside its own bytes, about. */
const RECORD_BYTES = 16

/** What a member of a parliament knows. */
export interface MemberFacts {
  readonly alpha: number
  readonly lawKeeper: { readonly level: number; readonly verdict: Verdict }
  readonly ownLaw: OwnLawFacts | null
  readonly core: Pick<LegislatorCore, 'roll' | 'heldTo' | 'missingAfter' | 'wantsSeat' | 'learnerReason'>
  readonly attendance: { readonly rollCall: RollCall }
  readonly isCatchingUp: boolean
  /** Tells how much memory watches take. */
  readonly store: { readonly watches: { readonly bytes: number } } | null
}

/** What a law of the user's own asks of the snapshots; law/own-law.ts explains the fields. */
interface OwnLawFacts {
  readonly known: Agreed
  readonly boundaryToCross: number | null
  readonly startsAgainFrom: number | null
}

export interface SnapshotsOptions {
  readonly name: Name
  readonly birth: Birth
  readonly ledger: Ledger
  readonly clock: Clock
  readonly log: Log
  readonly times: Times
  readonly messenger: Carrier & { isConnected(name: Name): boolean; connectedNames(): Name[]; transitOf: TransitOf }
  /** Something was given to the messenger, which has to be flushed. */
  readonly onSent: () => void
  readonly intervals: SnapshotIntervals
  /** Null for a law of the user's own, of whose memory nothing is known. */
  readonly memory: CopiedStore | null
  /** Only the history of keys can be read, so no other law needs older snapshots. */
  readonly hasKeys: boolean
  /** A program has embedded the priest, which cannot tell when that has work. */
  readonly sharesProcess: boolean
  /** How many bytes of the ledger are kept at least. */
  readonly history: number | 'all'
  /** Null for a law of the user's own, which may be unable to replay old decrees. */
  readonly copy: HistoryCopy | null
  /** Null until the priest takes part in a parliament. */
  readonly member: () => MemberFacts | null
  /** A majority has saved another state than this priest. Returns whether the law is rebuilt for that. */
  readonly onDiffers: (why: string) => boolean
  /** A majority has saved the same state. */
  readonly onAgreed: () => void
  /** A snapshot has arrived from others. The ledger must be opened again, and goes on from it. */
  readonly onReceived: () => void
}

/**
 * After this time without a snapshot, the others have no room for it either, ms. Where the last one was large, it is as
 * much longer as a slow disk takes to write that.
 */
const OTHERS_SAVE_MS = 30_000
const SLOW_BYTES_PER_MS = 1_000

/**
 * The snapshots of one priest. All priests save the state of the law as of the same decree, and tell each other the
 * digest of the bytes. Only a snapshot that a majority shares starts a law, is given to others, or lets decrees go from
 * the ledger.
 */
export class Snapshots {
  /** How far the law has got, while it is built from a snapshot and the ledger. */
  lawProgress: NonNullable<PriestStatus['progress']> | null = null
  private readonly options: SnapshotsOptions
  private readonly agreement: SnapshotAgreement
  private readonly saver: SnapshotSaver
  private readonly sender: SnapshotSender
  private readonly receiver: SnapshotReceiver
  /** When the first list of a peer has arrived. */
  private firstListAt: number | null = null
  /** Since when each seat has been absent, and the seats of which the peers were told so. */
  private absentSince = new Map<Name, number>()
  private absent: readonly Name[] = []
  /** What was told to all peers last. */
  private told: { readonly keptFrom: number; readonly snapshots: readonly SnapshotInfo[] } = {
    keptFrom: 1,
    snapshots: [],
  }
  /** Snapshots that no majority shares. */
  private readonly disputed = new Set<number>()
  /** What has passed since the last decree that asked for a snapshot, and up to where that was counted. */
  private since = { decrees: 0, bytes: 0 }
  private countedTo = 0
  /** The last decree that asked for a snapshot when one was due. Any other is probably that of a backup. */
  private lastRoutine = 0
  /** Snapshots for which the store was told that a majority has them. */
  private readonly agreeing = new Set<number>()
  /** The digests of the snapshots that were there when the ledger was opened. */
  private readonly inherited: ReadonlySet<string>
  /** The option `history`, or less while the disk is short of room. */
  private historyBytes = 0
  /** {@link RECENT_BYTES}, or less while the disk is short of room. */
  private recentBytes = RECENT_BYTES
  /** The first decree of the ledger when room became short, until the loss of history was logged. */
  private shortage: { readonly keptFrom: number } | 'logged' | null = null

  constructor(options: SnapshotsOptions) {
    this.options = options
    const { birth, ledger, clock, log, messenger } = options
    const send = (to: Name, part: SnapshotPart) => this.send(to, part)
    this.keepHistory(options.history === 'all' ? Number.POSITIVE_INFINITY : options.history)
    this.inherited = new Set(ledger.snapshots.all.map(({ digest }) => digest))
    this.agreement = new SnapshotAgreement(birth)
    this.saver = new SnapshotSaver({
      store: ledger.snapshots,
      clock,
      log,
      bytesAfter: (number) => ledger.bytesAfter(number),
      othersMayWait: () => options.sharesProcess || ledger.syncingSince !== null,
      onSaved: () => this.changed(),
    })
    this.sender = new SnapshotSender({
      ledger,
      clock,
      send,
      transitOf: (to) => messenger.transitOf(to),
      bufferedBytes: (to) => messenger.bufferedBytes(to),
      sendHeld: (to) => this.sendHeld(to),
    })
    this.receiver = new SnapshotReceiver({
      store: ledger.snapshots,
      clock,
      log,
      transitOf: (name) => messenger.transitOf(name),
      isConnected: (name) => messenger.isConnected(name),
      times: options.times,
      send,
      neededTo: () => this.need()?.to ?? null,
      preferred: () => this.need()?.preferred,
      onReceived: ({ number }) => {
        this.copy?.received(number, log)
        options.onReceived()
      },
    })
  }

  /** For `parliament status`. */
  get status(): Pick<PriestStatus, 'keptFrom' | 'snapshot' | 'progress'> {
    const { ledger } = this.options
    const last = ledger.snapshots.all.at(-1)
    const snapshot = last && {
      decree: last.number,
      bytes: last.bytes,
      state: last.agreed
        ? ('agreed' as const)
        : this.disputed.has(last.number)
          ? ('disputed' as const)
          : ('new' as const),
    }
    const arrived = this.receiver.progress
    const progress = arrived ? { step: 'receiving' as const, done: arrived.bytes, of: arrived.of } : this.lawProgress
    return { keptFrom: ledger.keptFrom, snapshot: snapshot ?? null, ...(progress && { progress }) }
  }

  /**
   * Enough has passed since the last snapshot. Those of a large state are rarer: otherwise the disk would do more work
   * for them than for the decrees. The built-in store saves a byte several times as fast as it replays one, so it saves
   * earlier, unless a seat is still busy with the last snapshot.
   */
  get isDue(): boolean {
    if (!this.mayBeDue || this.saver.isSaving) return false
    const { ledger, memory, member } = this.options
    const { bytes } = this.since
    const last = ledger.snapshots.all.at(-1)
    if (last === undefined || bytes >= last.bytes) return true
    // If the history fits between two snapshots, an early one must not make it need a third.
    if (bytes < this.historyBytes && this.historyBytes <= last.bytes) return false
    return memory !== null && this.agreement.isListedByAll(last, member()?.core.roll ?? [])
  }

  /** Before this, no president asks for a snapshot by itself. */
  private get mayBeDue(): boolean {
    const { intervals, ledger } = this.options
    const { decrees, bytes } = this.since
    if (decrees < intervals.decrees && bytes < intervals.bytes) return false
    return bytes >= EARLY_SHARE * (ledger.snapshots.all.at(-1)?.bytes ?? 0)
  }

  /** The law has carried out a decree; while it is rebuilt, once more. @param atStart counts until there is a member */
  applied(
    number: number,
    decree: Decree,
    outcome: DecreeOutcome,
    executor: Pick<LawExecutor, 'snapshotInPieces'>,
    atStart: () => Verdict,
  ): void {
    if (number > this.countedTo) {
      this.countedTo = number
      this.since.decrees += 1
      this.since.bytes += decree.length + RECORD_BYTES
      if (outcome.kind === 'save') {
        if (this.mayBeDue) this.lastRoutine = number
        this.since = { decrees: 0, bytes: 0 }
      }
    }
    this.othersWork()
    const { memory } = this.options
    if (outcome.kind === 'save') {
      const mayWrite = () => (this.options.member()?.lawKeeper.verdict ?? atStart()).maySave
      this.saver.save(number, () => executor.snapshotInPieces(), memory, mayWrite)
      // A backup need not wait for a snapshot that nobody waits for. A user's law may need that of a certain decree.
      if (memory !== null && number !== this.lastRoutine) this.saver.skip(this.lastRoutine)
    }
    if (memory !== null && this.saver.isSaving)
      this.saver.keepWithin(roomBeside(memory) - (this.options.member()?.store?.watches.bytes ?? 0))
  }

  /** The priest has served a client, so a snapshot that is being saved leaves time for the next request. */
  othersWork(): void {
    this.saver.othersWork()
  }

  /** Whether a majority would start from a snapshot that includes this decree. */
  isGivenByMajority(decree: number): boolean {
    const { ledger, member } = this.options
    return this.agreement.isGivenByMajority(decree, ledger.snapshots.all, member()?.core.roll ?? [])
  }

  /** Why no snapshot as of this decree will come, as far as this priest can tell; null while one may come. */
  whyNotSaved(number: number): ParliamentError | null {
    const { failure, isSaving } = this.saver
    if (failure === null || failure.number < number || isSaving) return null
    const { name, clock, member, ledger } = this.options
    const last = ledger.snapshots.all.at(-1)
    if ((last?.number ?? 0) >= number || this.agreement.isGivenByOthers(number)) return null
    const why = failure.error instanceof Error ? failure.error.message : String(failure.error)
    // The law is deterministic, so it has thrown at all other priests too.
    if (failure.isOfLaw) return new ParliamentError('REFUSED_BY_LAW', `the law could not produce a snapshot: ${why}`)
    const othersSaveMs = OTHERS_SAVE_MS + (last?.bytes ?? 0) / SLOW_BYTES_PER_MS
    const othersMayHaveRoom = (member()?.core.roll.length ?? 1) > 1 && clock.now() - failure.at < othersSaveMs
    if (othersMayHaveRoom || !isDiskFullError(failure.error)) return null
    return new ParliamentError(
      'DISK_FULL',
      `${name} has no room on its disk to save the state, nor have others saved it`,
    )
  }

  /**
   * The law was found wrong: what it has saved is of no use.
   * @param mayBeEdited an earlier run may have had the right law, so its snapshots stay until a majority judges them
   */
  lawWasWrong(mayBeEdited = false): void {
    this.saver.abandon()
    this.disputed.clear()
    this.agreeing.clear()
    const { snapshots } = this.options.ledger
    for (const { number, agreed, digest } of snapshots.all)
      if (!agreed && !(mayBeEdited && this.inherited.has(digest))) snapshots.remove(number)
    this.changed()
  }

  /** What a halted law was saving is of no use, and it may need a snapshot from others. */
  lawHalted(): void {
    this.saver.abandon()
    this.receiver.begin()
  }

  /** A part that a peer has sent. @throws BadFrame */
  received(from: Identity, bytes: Uint8Array): void {
    const part = decodeSnapshotPart(bytes)
    if (part.kind === 'wanted') return this.sender.wanted(from.name, part)
    if (part.kind === 'piece') return this.receiver.piece(part)
    this.firstListAt ??= this.options.clock.now()
    this.agreement.receive(from.birth, part.snapshots)
    this.receiver.heldBy(from.name, part)
    this.compare()
  }

  /** A peer is connected: it learns what this priest has. */
  peerMet(name: Name): void {
    this.sendHeld(name)
    this.receiver.peerMet(name)
  }

  peerLost(name: Name): void {
    this.receiver.peerLost(name)
  }

  /** A peer asks for the decrees after a number. @param isCut they are not in this ledger any more */
  pageWanted(from: Name, after: number, isCut: boolean): void {
    this.sender.pageWanted(from, after)
    if (isCut) this.sendHeld(from)
  }

  tick(now: number): void {
    this.sender.tick(now)
    const ownLaw = this.options.member()?.ownLaw
    const from = ownLaw?.startsAgainFrom ?? null
    if (from !== null && this.options.ledger.snapshots.all.some(({ agreed, number }) => agreed && number >= from))
      return this.options.onReceived()
    // A peer may have named its snapshots before it could be reached, and does not name them again.
    if (ownLaw?.boundaryToCross || this.copy !== null) this.receiver.begin()
    this.followAbsences(now)
    this.saver.begin()
    this.cut()
    if (this.options.ledger.snapshots.all.some(({ agreed }) => !agreed)) this.compare()
    const { keptFrom, snapshots } = this.options.ledger
    if (keptFrom !== this.told.keptFrom || !areSame(snapshots.all, this.told.snapshots)) this.changed()
  }

  /** Gives up old decrees until there is room for a snapshot and twice the reserve. With `all`, it gives up nothing. */
  fitHistory(freeBytes: number): void {
    const { ledger, history, log } = this.options
    if (history === 'all') return
    const lacking = 2 * DISK_RESERVE_BYTES + (ledger.snapshots.all.at(-1)?.bytes ?? 0) - freeBytes
    const { keptFrom, historyFrom } = ledger
    if (typeof this.shortage === 'object' && keptFrom > (this.shortage?.keptFrom ?? keptFrom)) {
      this.shortage = 'logged'
      log.warn(
        { event: 'history shortened', historyFrom, freeBytes },
        `gives up history, since its disk is filling: it now begins at decree ${historyFrom}. Make room, or lower --history`,
      )
    }
    const fitting = Math.max(0, ledger.bytesAfter(0) - lacking)
    // What is held for others goes first, which may be enough.
    const mustShorten = lacking > 0 && !ledger.snapshots.giveUpHeldDecrees()
    // The history can only begin at a snapshot. So it is shortened again and again, until that frees enough.
    const fitted = (kept: number, wished: number) => Math.min(mustShorten ? Math.floor(kept / 4) : wished, fitting)
    this.keepHistory(fitted(this.historyBytes, history))
    this.recentBytes = fitted(this.recentBytes, RECENT_BYTES)
    this.shortage = fitting < history ? (this.shortage ?? { keptFrom }) : null
    if (lacking <= 0) return
    // Pages go only when one is begun, and no write would cause that on a full disk.
    this.cut()
    ledger.cutNow(freeBytes)
  }

  private keepHistory(bytes: number): void {
    this.historyBytes = bytes
    if (this.options.hasKeys) this.options.ledger.keepHistory(bytes)
  }

  stop(): void {
    this.saver.abandon()
    this.sender.stop()
    this.receiver.stop()
  }

  /**
   * Which snapshot is of use; null where none is needed. One is needed if a peer has cut
   * decrees that this ledger lacks, or if the first decrees of this ledger were cut and its own snapshots are damaged.
   */
  private need(): Need | null {
    const { ledger, member, clock, times } = this.options
    const known = member()
    if (known === null) return ledger.opened.lacksSnapshot ? { to: ledger.keptFrom - 1 } : null
    if (known.ownLaw?.boundaryToCross) return { to: Math.max(known.ownLaw.boundaryToCross, ledger.keptFrom - 1) }
    const next = known.core.missingAfter + 1
    const { copy, historyBytes } = this
    const { lists } = this.receiver
    if (copy === null) return usualNeed(next, lists)
    const now = clock.now()
    const mayWait = this.receiver.progress === null && now - (this.firstListAt ?? now) < times.gatheringMs
    return copy.decide({ now, next, lists, mayWait, historyBytes, isCut: ledger.keptFrom > 1 })
  }

  /** Null unless this priest may copy the history. */
  private get copy(): HistoryCopy | null {
    return this.options.member()?.core.wantsSeat ? this.options.copy : null
  }

  /** A peer that copies the history replays an old roll, and cannot tell by itself that a seat is absent. */
  private followAbsences(now: number): void {
    const { member, times, copy } = this.options
    const known = member()
    if (known === null || copy === null || known.lawKeeper.level < HISTORY_LEVEL) return
    const names = knowsSeats(known) ? known.attendance.rollCall.absent.map(({ name }) => name) : []
    if (names.length + this.absentSince.size === 0) return
    this.absentSince = new Map(names.map((name) => [name, this.absentSince.get(name) ?? now]))
    const absent = names.filter((name) => now - (this.absentSince.get(name) ?? now) >= times.reconnectMs)
    if (absent.join() === this.absent.join()) return
    this.absent = absent
    this.changed()
  }

  /** This priest's snapshots have changed, or the first decree that it keeps. */
  private changed(): void {
    const { ledger, member, messenger } = this.options
    this.told = { keptFrom: ledger.keptFrom, snapshots: ledger.snapshots.all }
    // Priests without a seat judge nothing, but they cut their ledgers too once a majority shares a snapshot.
    if (member() !== null) for (const name of messenger.connectedNames()) this.sendHeld(name)
    this.compare()
  }

  private compare(): void {
    const { ledger, member, onDiffers, onAgreed } = this.options
    const known = member()
    if (known === null) return
    for (const info of ledger.snapshots.all) {
      const { number, agreed } = info
      if (agreed || this.agreeing.has(number)) continue
      // The priests that have shared the snapshot of a boundary may be away.
      const isOfBoundary = info.digest === known.ownLaw?.known.boundary?.snapshot
      const judgement = isOfBoundary ? 'agreed' : this.agreement.judge(info, known.core.roll)
      if (judgement === 'agreed') {
        // The record that its decrees have passed may not be written yet. If the priest were killed now, the next
        // opening would take the ledger for one that is behind its snapshot, and let all decrees before that go.
        // A law that waits for this snapshot must accept that: if all are halted, no president tells what has passed.
        if (number > ledger.heldTo && !(isOfBoundary && known.ownLaw?.boundaryToCross)) continue
        this.agreeing.add(number)
        this.disputed.delete(number)
        ledger.snapshots.agree(number)
        onAgreed()
      } else if (judgement !== 'open' && this.disputed.has(number)) continue
      else if (judgement === 'differs') {
        if (onDiffers(`its state as of decree ${number} is not the one that a majority has saved`)) return
        this.dispute(number, 'a majority has another state, also after the law was rebuilt')
      } else if (judgement === 'no majority') this.dispute(number, 'no majority has the same state')
    }
  }

  private dispute(number: number, why: string): void {
    this.disputed.add(number)
    const text = `finds that ${why} as of decree ${number}: its ledger keeps its decrees until the states are the same again`
    this.options.log.error({ event: 'snapshot disputed', number, why }, text)
  }

  /**
   * Lets old decrees go. The recent ones stay, and so does the history. So do at least as many bytes as a snapshot has,
   * since sending fewer decrees is cheaper than sending a snapshot.
   */
  private cut(): void {
    const { ledger, member, history } = this.options
    const known = member()
    if (known === null || history === 'all' || known.lawKeeper.level < SNAPSHOTS_LEVEL) return
    const [older, newer] = ledger.snapshots.all.filter(({ agreed }) => agreed).slice(-2)
    if (older === undefined || newer === undefined) return
    const keptBytes = Math.max(this.historyBytes, newer.bytes)
    const beforeRecent = known.core.heldTo - 2 * known.alpha
    if (ledger.bytesAfter(beforeRecent) < this.recentBytes)
      ledger.cut(Math.min(older.number, beforeRecent) + 1, keptBytes)
    else ledger.cut(older.number + 1, Math.max(keptBytes, this.recentBytes))
  }

  private sendHeld(to: Name): void {
    const { ledger, member } = this.options
    const known = member()
    const level = known?.lawKeeper.level ?? ledger.opened.format
    if (level < SNAPSHOTS_LEVEL) return
    const held = { kind: 'held', keptFrom: ledger.keptFrom, snapshots: ledger.snapshots.all } as const
    if (level < HISTORY_LEVEL) return this.send(to, held)
    const others = known !== null && knowsSeats(known) ? known.core.roll.filter(({ name }) => name !== to) : []
    // A seat may have returned since the last tick.
    const absences = others.length === 0 ? [] : (known?.attendance.rollCall.absent ?? [])
    const absent = absences.filter(({ name }) => name !== to && this.absent.includes(name)).length
    const snapshots = held.snapshots.map((info) => ({ ...info, bytesAfter: ledger.bytesAfter(info.number) }))
    this.send(to, { ...held, snapshots, seats: { present: others.length - absent, absent } })
  }

  private send(to: Name, part: SnapshotPart): void {
    const { name, messenger, onSent } = this.options
    if (to === name || !messenger.isConnected(to)) return
    messenger.forward(to, encodeSnapshotPart(part))
    onSent()
  }
}

const knowsSeats = ({ core, isCatchingUp }: MemberFacts): boolean => core.learnerReason === null && !isCatchingUp

const areSame = (some: readonly SnapshotInfo[], others: readonly SnapshotInfo[]): boolean =>
  some.length === others.length &&
  some.every(({ number, digest, agreed }, i) => {
    const other = others[i]
    return other?.number === number && other.digest === digest && other.agreed === agreed
  })
