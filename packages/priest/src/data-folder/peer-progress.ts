import type { Birth, Identity, LedgerRecord, Message, Name, PeerLedger } from '@paxon/synod'
import type { KnownBatches } from '../peer-hello.ts'

/**
 * How often, at most, this priest records how far each peer's ledger has got, ms. If it crashes, it forgets the peers'
 * progress since the last record.
 */
const RECORD_MS = 250
/** The delay of a record that only a first handshake has made due, ms. A decree meanwhile saves that write. */
const MISSED_MS = 1_000

/**
 * Follows how far the peers' ledgers have got, and decides when to write that into our own. These records reveal a peer
 * that later returns with an old copy of its ledger.
 *
 * A record is due only if a peer has reached a later decree. Otherwise idle priests would write forever: each record
 * advances the writer's ledger, which its peers would then record in turn. The exception is the first handshake with
 * each peer, since the last run may have ended between a decree and its record.
 */
export class PeerProgress {
  private readonly batches: KnownBatches
  /** The decrees up to here had passed before this start. They cause no record, so a crash loop fills no disk. */
  private readonly startedAt: number
  /** The last decree that each peer has reported with its batch number. */
  private readonly decrees = new Map<Name, number>()
  /** What our ledger had recorded at the start. */
  private readonly recorded: readonly PeerLedger[]
  private readonly greeted = new Set<Birth>()
  private staleAt = Number.POSITIVE_INFINITY
  private recordedAt = Number.NEGATIVE_INFINITY

  constructor(batches: KnownBatches, passedTo: number, recorded: readonly PeerLedger[]) {
    this.batches = batches
    this.recorded = recorded
    this.startedAt = passedTo
    // A peer that has shaken hands during the replay may be gone by now.
    if (batches.peerLedgers.some(({ birth }) => this.isUnrecorded(birth))) this.staleAt = Number.NEGATIVE_INFINITY
  }

  received({ name, birth }: Identity, message: Message): void {
    if (message.type !== 'Beat' && message.type !== 'BeatAnswer') return
    this.batches.batchReceived(birth, message.batch)
    const decree = message.type === 'Beat' ? message.upTo : message.heldTo
    if (!this.isNews(name, decree)) return
    this.decrees.set(name, decree)
    this.staleAt = Number.NEGATIVE_INFINITY
  }

  /** Notes a handshake, whose batch number stands for the reports that were missed. @param knownTo the last decree */
  met({ name, birth }: Identity, knownTo: number, now: number): void {
    const wasMissed = !this.greeted.has(birth) && this.isUnrecorded(birth)
    this.greeted.add(birth)
    if (this.isNews(name, knownTo)) this.staleAt = now
    else if (wasMissed) this.staleAt = Math.min(this.staleAt, now + MISSED_MS)
  }

  /** Returns the record to write now, or null. */
  recordDue(now: number): LedgerRecord | null {
    if (now < this.staleAt || now - this.recordedAt < RECORD_MS) return null
    this.staleAt = Number.POSITIVE_INFINITY
    this.recordedAt = now
    return { type: 'PeerLedgers', peers: this.batches.peerLedgers }
  }

  private isUnrecorded(birth: Birth): boolean {
    const batchIn = (peers: readonly PeerLedger[]) => peers.find((peer) => peer.birth === birth)?.batch ?? 0
    return batchIn(this.batches.peerLedgers) > batchIn(this.recorded)
  }

  private isNews(name: Name, decree: number): boolean {
    return decree > (this.decrees.get(name) ?? this.startedAt)
  }
}
