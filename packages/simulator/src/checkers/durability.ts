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
import type { Verdict } from '../outcome.js'

/** What a priest told others, and so must never forget. */
interface Statements {
  /** The highest ballot that it began. */
  tried: Ballot | null
  promised: Ballot | null
  /** By decree number, the highest ballot in which it said that it voted. */
  readonly votes: Map<number, Ballot>
}

/**
 * What a priest told others is in its ledger (the paper, section 2.2). Ballots, promises and votes are noted as they
 * are sent, and looked for each time that the ledger is opened. They belong to a birth: a new ledger need not hold what
 * an older one promised.
 */
export class DurabilityChecker {
  private readonly verdict: Verdict
  private readonly byBirth = new Map<Birth, Statements>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  messageSent(birth: Birth, message: Message): void {
    const said = this.byBirth.get(birth) ?? { tried: null, promised: null, votes: new Map<number, Ballot>() }
    this.byBirth.set(birth, said)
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
   * A vouch says that its author has promised nothing higher. It leaves in the turn in which it is made, so it cannot be
   * older than a promise that has left before.
   */
  vouchSent({ name, birth }: Identity, ballot: Ballot): void {
    const promised = this.byBirth.get(birth)?.promised ?? null
    if (compareBallots(ballot, promised) < 0)
      this.verdict.wrong(
        `${name} vouches for ballot ${ballotText(ballot)} after it has promised ${ballotText(promised)}`,
      )
  }

  /** A ledger that was rolled back may lack what its priest said. Instead {@link RollbackChecker} applies to it. */
  ledgerRolledBack(birth: Birth): void {
    this.byBirth.delete(birth)
  }

  /** @param who the priest, for the complaint */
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

/** A ledger that was rolled back, since it was last opened. */
interface RolledBack {
  /** How many priests may be a majority in the eyes of its priest. */
  readonly majority: number
  /** The largest batch number that its priest told peers; null before it told any. */
  told: number | null
  /** The largest batch number that a peer remembered before that. */
  remembered: number
  /** Peers that have said what they remember. */
  readonly peers: Set<string>
  /** The virtual time at which the ledger was opened; null if it was not. */
  openedMs: number | null
  /** A peer remembered more of the ledger than it holds, and said so before the priest could promise or vote. */
  isNoticed: boolean
}

/**
 * What a priest with a rolled-back ledger must not send: it may contradict what the priest has forgotten. A BeatAnswer
 * is included, since it confirms inquiries.
 */
const BINDING: ReadonlySet<Message['type']> = new Set(['NextBallot', 'LastVote', 'BeginBallot', 'Voted', 'BeatAnswer'])

/** The ballots for which a priest vouches in a part that the messenger carries without reading it. */
export function vouchesIn(part: Uint8Array): Ballot[] {
  if (!Buffer.from(part.buffer, part.byteOffset, part.length).includes('"vouch"')) return []
  const forwarded = tryDecode(decodeForwarded, part)
  const requests = 'requests' in forwarded ? forwarded.requests : []
  return requests.flatMap((asked) => (asked.type === 'inquiry' && asked.vouch && parseBallot(asked.vouch)) || [])
}

/**
 * A priest waits 300 ms for its peers before it promises or votes. This is that time by the fastest clock of a
 * simulation.
 */
const ENTER_MS = 270

/**
 * A priest whose ledger was rolled back to an earlier state never promises or votes again under that birth, if a peer
 * that remembers more of the ledger says so while the priest is entering. If no peer does, nobody can notice, and the
 * protocol promises nothing. Then `onUnnoticed` is called before the message leaves, to remove the priest.
 */
export class RollbackChecker {
  onUnnoticed: (who: Identity) => void = () => {}
  private readonly verdict: Verdict
  private readonly ledgers = new Map<Birth, RolledBack>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  /** @param majority of the smallest roll that its priest may take for the present one */
  ledgerRolledBack(birth: Birth, majority: number): void {
    this.ledgers.set(birth, { majority, told: null, remembered: 0, peers: new Set(), openedMs: null, isNoticed: false })
  }

  /** Whether any ledger is being watched, so that every frame has to be decoded. */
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

  /** The priest has sent a hello. @param batch the last batch of its ledger, as the hello says */
  helloSent(birth: Birth, batch: number): void {
    const ledger = this.ledgers.get(birth)
    if (ledger === undefined) return
    if (ledger.told === null && ledger.remembered > batch) ledger.isNoticed = true
    ledger.told = Math.max(ledger.told ?? 0, batch)
  }

  /**
   * The priest has received a hello.
   * @param remembers the last batch that the peer remembers of this birth; 0 for none
   */
  helloReceived(birth: Birth, peer: string, remembers: number, nowMs: number): void {
    const ledger = this.ledgers.get(birth)
    if (ledger === undefined || ledger.openedMs === null || nowMs - ledger.openedMs > ENTER_MS) return
    // Once the priest and the peers that it has met are a majority, it no longer waits and may have promised already.
    if (ledger.peers.size + 1 >= ledger.majority) return
    ledger.peers.add(peer)
    if (ledger.told === null) ledger.remembered = Math.max(ledger.remembered, remembers)
    else if (remembers > ledger.told) ledger.isNoticed = true
  }

  messageSent(from: Identity, { type }: Message): void {
    if (BINDING.has(type)) this.bound(from, type)
  }

  /** A vouch says as much as a BeatAnswer. */
  vouchSent(from: Identity): void {
    this.bound(from, 'vouch')
  }

  private bound(from: Identity, type: string): void {
    const ledger = this.ledgers.get(from.birth)
    if (ledger === undefined) return
    this.ledgers.delete(from.birth)
    if (ledger.isNoticed)
      this.verdict.wrong(`${from.name} sent a ${type}, though a peer had told it that its ledger was rolled back`)
    else this.onUnnoticed(from)
  }
}
