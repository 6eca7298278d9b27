import { decodeForwarded } from '@paxon/priest'
import {
  type Ballot,
  type Birth,
  ballotText,
  compareBallots,
  type DurableState,
  higherBallot,
  type Identity,
  type Message,
  parseBallot,
} from '@paxon/synod'
import { tryDecode } from '@paxon/wire'
import type { Verdict } from '../outcome.ts'

/** The ballots, promises and votes that a priest has sent, and so must never forget. */
interface Statements {
  /** The highest ballot that the priest began. */
  tried: Ballot | null
  promised: Ballot | null
  /** The highest ballot in which the priest sent a vote, by decree number. */
  readonly votes: Map<number, Ballot>
}

/**
 * Checks that the ballots, promises and votes that a priest has sent are in its ledger each time it is reopened (the
 * paper, section 2.2). They are tracked per birth (storage id), since a new ledger need not hold an older one's
 * promises.
 */
export class DurabilityChecker {
  private readonly verdict: Verdict
  private readonly byBirth = new Map<Birth, Statements>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  messageSent(birth: Birth, message: Message): void {
    const said = this.byBirth.getOrInsertComputed(birth, () => ({
      tried: null,
      promised: null,
      votes: new Map<number, Ballot>(),
    }))
    switch (message.type) {
      case 'NextBallot':
        said.tried = higherBallot(said.tried, message.ballot)
        return
      case 'LastVote':
        said.promised = higherBallot(said.promised, message.ballot)
        return
      case 'Voted':
        said.promised = higherBallot(said.promised, message.ballot)
        for (let number = message.from; number <= message.to; number++)
          said.votes.set(number, higherBallot(said.votes.get(number) ?? message.ballot, message.ballot))
        return
      default:
    }
  }

  /**
   * Checks a vouch, a follower's statement that it has promised nothing above `ballot`. A vouch is sent as soon as it
   * is created. So any higher promise sent before it was also made before it, and proves the vouch false.
   */
  vouchSent({ name, birth }: Identity, ballot: Ballot): void {
    const promised = this.byBirth.get(birth)?.promised ?? null
    if (compareBallots(ballot, promised) < 0)
      this.verdict.wrong(
        `${name} vouches for ballot ${ballotText(ballot)} after it has promised ${ballotText(promised)}`,
      )
  }

  /**
   * Forgets what the priest has sent, since a rolled-back ledger may lack it. {@link RollbackChecker} applies instead.
   */
  ledgerRolledBack(birth: Birth): void {
    this.byBirth.delete(birth)
  }

  /** @param who the priest's name, for the failure message */
  ledgerOpened(birth: Birth, durableState: DurableState, who: string): void {
    const said = this.byBirth.get(birth)
    if (said === undefined) return
    this.compare(who, 'tried ballot', said.tried, durableState.lastTried)
    this.compare(who, 'promised ballot', said.promised, durableState.nextBal)
    for (const [number, ballot] of said.votes) {
      if (number <= durableState.writtenTo) continue
      const entry = durableState.entries.get(number)
      if (entry !== undefined && (entry.ballot === null || compareBallots(entry.ballot, ballot) >= 0)) continue
      const held = entry === undefined ? 'no vote' : `a vote in ${ballotText(entry.ballot)}`
      return this.verdict.wrong(
        `${who} said that it voted for decree ${number} in ballot ${ballotText(ballot)}, but its ledger has ${held}`,
      )
    }
  }

  private compare(who: string, what: string, said: Ballot | null, held: Ballot | null): void {
    if (compareBallots(said, held) > 0)
      this.verdict.wrong(`${who} said that it ${what} ${ballotText(said)}, but its ledger has ${ballotText(held)}`)
  }
}

/** What has been observed of a rolled-back ledger since it was last opened. */
interface RolledBack {
  /** The smallest number of priests that the ledger's priest may consider a majority. */
  readonly majority: number
  /**
   * The highest number of its ledger's write batches that the priest has reported to peers; null before its first hello
   * (handshake).
   */
  told: number | null
  /**
   * The last write batch of this ledger that any peer remembered, in hellos received before the priest sent its own.
   */
  remembered: number
  /** The peers whose hellos have arrived. */
  readonly peers: Set<string>
  /** The virtual time at which the ledger was opened; null until then. */
  openedMs: number | null
  /** Whether a peer reported a later batch than the ledger holds, before the priest could promise or vote. */
  isNoticed: boolean
  /** Whether every running peer has run beside the ledger since its copy was made, so that it must be noticed. */
  isWitnessed?: boolean
}

/**
 * Messages that a priest with a rolled-back ledger must not send, since they may contradict what it has forgotten. That
 * includes BeatAnswer (a heartbeat reply), on which the president relies to answer reads.
 */
const BINDING: ReadonlySet<Message['type']> = new Set(['NextBallot', 'LastVote', 'BeginBallot', 'Voted', 'BeatAnswer'])

/**
 * Returns the ballots that a follower vouches for (confirms as current) in the forwarded reads in this part of a frame.
 */
export function vouchesIn(part: Uint8Array): Ballot[] {
  if (!Buffer.from(part.buffer, part.byteOffset, part.length).includes('"vouch"')) return []
  const forwarded = tryDecode(decodeForwarded, part)
  const requests = 'requests' in forwarded ? forwarded.requests : []
  return requests.flatMap((asked) => (asked.type === 'inquiry' && asked.vouch && parseBallot(asked.vouch)) || [])
}

/**
 * A starting priest waits 300 ms for its peers before it promises or votes. This is that wait in virtual time, on the
 * fastest simulated clock.
 */
const ENTER_MS = 270

/**
 * Checks that a priest never promises or votes with a ledger that it knows was rolled back. It knows if, during
 * startup, a peer remembers a later write batch than the ledger holds. If no peer does, the rollback is undetectable
 * and the protocol guarantees nothing. Then `onUnnoticed` is called to remove the priest before its promise or vote is
 * sent.
 */
export class RollbackChecker {
  onUnnoticed: (who: Identity) => void = () => {}
  private readonly verdict: Verdict
  private readonly ledgers = new Map<Birth, RolledBack>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  /** @param majority the majority of the smallest roll that the priest may consider current */
  ledgerRolledBack(birth: Birth, majority: number): void {
    this.ledgers.set(birth, { majority, told: null, remembered: 0, peers: new Set(), openedMs: null, isNoticed: false })
  }

  /** Records that every running peer has seen this rolled-back ledger hold a later decree than it does now. */
  witnessed(birth: Birth): void {
    const ledger = this.ledgers.get(birth)
    if (ledger !== undefined) ledger.isWitnessed = true
  }

  /** Whether any ledger is being watched. If so, every frame must be decoded. */
  get isActive(): boolean {
    return this.ledgers.size > 0
  }

  isWatching(birth: Birth): boolean {
    return this.ledgers.has(birth)
  }

  ledgerOpened(birth: Birth, nowMs: number): void {
    const ledger = this.ledgers.get(birth)
    if (ledger === undefined) return
    Object.assign(ledger, { told: null, remembered: 0, peers: new Set(), openedMs: nowMs, isNoticed: false })
  }

  /** Records that the priest sent a hello (handshake). @param batch its ledger's last batch, according to the hello */
  helloSent(birth: Birth, batch: number): void {
    const ledger = this.ledgers.get(birth)
    if (ledger === undefined) return
    if (ledger.told === null && ledger.remembered > batch) ledger.isNoticed = true
    ledger.told = Math.max(ledger.told ?? 0, batch)
  }

  /**
   * Records that the priest received a hello (handshake).
   *
   * @param remembers the last batch of this ledger that the peer remembers; 0 for none
   */
  helloReceived(birth: Birth, peer: string, remembers: number, nowMs: number): void {
    const ledger = this.ledgers.get(birth)
    if (ledger === undefined || ledger.openedMs === null || nowMs - ledger.openedMs > ENTER_MS) return
    // A starting priest waits for hellos only until it has met a majority, counting itself. A later hello does not
    // count, because the priest may already have promised.
    if (ledger.peers.size + 1 >= ledger.majority) return
    ledger.peers.add(peer)
    if (ledger.told === null) ledger.remembered = Math.max(ledger.remembered, remembers)
    else if (remembers > ledger.told) ledger.isNoticed = true
  }

  messageSent(from: Identity, { type }: Message): void {
    if (BINDING.has(type)) this.bound(from, type)
  }

  /**
   * A vouch (a follower's statement that it has promised no higher ballot) lets the president answer reads, so a
   * rolled-back priest must not send one either.
   */
  vouchSent(from: Identity): void {
    this.bound(from, 'vouch')
  }

  private bound(from: Identity, type: string): void {
    const ledger = this.ledgers.get(from.birth)
    if (ledger === undefined) return
    this.ledgers.delete(from.birth)
    if (ledger.isNoticed)
      this.verdict.wrong(`${from.name} sent a ${type}, though a peer had told it that its ledger was rolled back`)
    else if (ledger.isWitnessed)
      this.verdict.wrong(`${from.name} sent a ${type} from an old copy, though its peers have run beside it since`)
    else this.onUnnoticed(from)
  }
}
