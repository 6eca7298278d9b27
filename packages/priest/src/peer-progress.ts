import type { Identity, LedgerRecord, Message, Name } from '@paxon/synod'
import type { KnownBatches } from './peer-hello.js'

/**
 * How often, at most, this priest records how far each peer's ledger has got, ms. If it crashes, it forgets the peers'
 * progress since the last record.
 */
const RECORD_MS = 250

/**
 * Follows how far the peers' ledgers have got, and decides when to write that into our own. These records reveal a peer
 * that later returns with an old copy of its ledger.
 *
 * A record is due only if a peer has reached a later decree. Otherwise idle priests would write forever: each record
 * advances the writer's ledger, which its peers would then record in turn.
 */
export class PeerProgress {
  private readonly batches: KnownBatches
  /** The decrees up to here had passed before this start. They cause no record, so a crash loop fills no disk. */
  private readonly startedAt: number
  /** The last decree that each peer has reported with its batch number. */
  private readonly decrees = new Map<Name, number>()
  private isStale = false
  private recordedAt = Number.NEGATIVE_INFINITY

  constructor(batches: KnownBatches, passedTo: number) {
    this.batches = batches
    this.startedAt = passedTo
  }

  received({ name, birth }: Identity, message: Message): void {
    if (message.type !== 'Beat' && message.type !== 'BeatAnswer') return
    this.batches.batchReceived(birth, message.batch)
    const decree = message.type === 'Beat' ? message.upTo : message.heldTo
    if (!this.isNews(name, decree)) return
    this.decrees.set(name, decree)
    this.isStale = true
  }

  /** Notes a handshake, whose batch number stands for the reports that were missed. @param knownTo the last decree */
  met(name: Name, knownTo: number): void {
    this.isStale ||= this.isNews(name, knownTo)
  }

  /** Returns the record to write now, or null. */
  recordDue(now: number): LedgerRecord | null {
    if (!this.isStale || now - this.recordedAt < RECORD_MS) return null
    this.isStale = false
    this.recordedAt = now
    return { type: 'PeerLedgers', peers: this.batches.peerLedgers }
  }

  private isNews(name: Name, decree: number): boolean {
    return decree > (this.decrees.get(name) ?? this.startedAt)
  }
}
