import type { Opened } from '@paxon/ledger'
import type { CloseReason } from '@paxon/messenger'
import type { Address, Birth, Founding, Identity, Name, PeerLedger, PeerMet } from '@paxon/synod'
import { CLOSE, type PeerHello } from '@paxon/wire'

export interface HelloFacts {
  /** The feature level that the parliament has reached, and the highest one that this priest supports. */
  readonly versions: readonly [number, number]
  readonly holdLevel?: number | undefined
  readonly opened: Opened
  /** This priest's identity according to the law. */
  readonly me: Identity
  /** Random id of this run of the priest; see `Life` in requests/forwarding.ts. */
  readonly life: string
  /** Number of the ledger's last synced batch. */
  readonly batch: number
  readonly founding: Founding | null
  readonly law: { readonly name: string; readonly version: number }
  readonly knownBatches: KnownBatches
  readonly addresses: ReadonlyMap<Name, Address>
  /** The peers that are connected. */
  readonly reaches?: readonly Name[]
}

/** Builds the handshake message that a priest sends first on each peer connection. */
export function helloOf({
  versions: [level, latest],
  holdLevel = latest,
  opened,
  me,
  life,
  batch,
  founding,
  law,
  knownBatches,
  addresses,
  reaches = [],
}: HelloFacts): PeerHello {
  const { start } = opened
  return {
    type: 'hello',
    // Announce `holdLevel` as our highest supported feature level, unless the current level is already higher. This
    // holds the level down, because no president of any release raises it above what a member announces.
    versions: [level, Math.min(latest, Math.max(level, holdLevel))],
    ...(holdLevel < latest ? { supports: latest } : {}),
    name: me.name,
    incarnation: me.incarnation,
    birth: me.birth,
    founding: founding === null ? null : { ...founding, roll: [...founding.roll] },
    law: { name: law.name, version: law.version },
    alpha: founding?.alpha ?? null,
    start,
    life,
    batch,
    remembers: knownBatches.forHello(),
    addresses: Object.fromEntries(addresses),
    reaches: [...reaches],
  }
}

export interface CheckFacts {
  /**
   * This priest's founding, even if it is not synced yet. A connection is checked only at its handshake, so a peer of
   * another parliament that was accepted during that sync would stay, and get this priest's votes.
   */
  readonly founding: Founding | null
  /** Whether this identity is a voting member of the roll. */
  readonly isSeated: (who: Identity) => boolean
  /** Whether this priest has voted to found a different parliament. */
  readonly hasVotedAgainst: (founding: Founding) => boolean
  readonly law: { readonly name: string; readonly version: number }
}

/**
 * Decides whether a peer may connect. It is refused if it belongs to another parliament or runs another law. It is also
 * refused if another connected process holds the vote under that name, as when two copies of a ledger were started.
 * @param connected the peer already connected under that name
 * @returns null if the peer may connect
 */
export function checkPeerHello(hello: PeerHello, connected: Identity | null, facts: CheckFacts): CloseReason | null {
  const refused = (reason: string): CloseReason => ({ code: CLOSE.WRONG_PARLIAMENT, reason })
  const { founding, law } = facts
  if (founding !== null && hello.founding !== null && hello.founding.parliament !== founding.parliament) {
    return refused(
      `${hello.name} belongs to parliament ${hello.founding.parliament}, this priest to ${founding.parliament}`,
    )
  }
  if (founding === null && hello.founding !== null && facts.hasVotedAgainst(hello.founding)) {
    return refused(
      `${hello.name} belongs to parliament ${hello.founding.parliament}; this priest has voted for another one`,
    )
  }
  if (hello.law.name !== law.name || hello.law.version !== law.version) {
    return refused(
      `${hello.name} keeps the law ${hello.law.name} ${hello.law.version}, this priest ${law.name} ${law.version}`,
    )
  }
  if (connected !== null && connected.birth !== hello.birth && founding !== null) {
    if (facts.isSeated(connected) && !facts.isSeated(hello))
      return refused(`another process speaks for ${hello.name}, and it has the seat`)
  }
  return null
}

/** Why a priest with this law cannot take part in the parliament; null when it can. */
export function wrongLawReason({ law: theirs }: Founding, ours: CheckFacts['law']): string | null {
  if (theirs.name === ours.name && theirs.version === ours.version) return null
  const [kept, mine] = [theirs, ours].map(({ name, version }) => `${name} ${version}`)
  return `the parliament was founded with the law ${kept} and keeps it, this priest has ${mine}: start it with theirs, see --law; a new parliament needs another --dir`
}

/**
 * Builds the core's `PeerMet` event from a peer's hello.
 * @param ours this priest's ledger and the id of its current run
 * @param hasDialled the peer opened this connection, and sends its messages over it
 */
export function peerMetEvent(
  hello: PeerHello,
  ours: { readonly opened: Opened; readonly life: string },
  hasDialled: boolean,
): PeerMet {
  const { name, incarnation, birth } = hello
  const known = hello.remembers.find(([of]) => of === ours.opened.me.birth)
  const level = hasDialled ? { level: hello.versions[1] } : {}
  return { type: 'PeerMet', peer: { name, incarnation, birth }, ...whatPeerRemembers(known, ours), ...level }
}

function whatPeerRemembers(
  known: PeerHello['remembers'][number] | undefined,
  { opened, life: ours }: { readonly opened: Opened; readonly life: string },
): Pick<PeerMet, 'remembers' | 'remembersBefore' | 'remembersLater'> {
  if (known === undefined) return { remembers: 0, remembersBefore: 0, remembersLater: false }
  const [, life, start, batch, before] = known
  if (life === ours) return { remembers: batch, remembersBefore: before, remembersLater: false }
  return { remembers: 0, remembersBefore: Math.max(batch, before), remembersLater: start >= opened.start }
}

/** Maximum number of peer ledgers tracked. Beyond it, the non-voter that has been silent longest is forgotten. */
const REMEMBERED_MAX = 64

type KnownBatch = Omit<PeerLedger, 'birth'>

/**
 * Detects a peer whose ledger was replaced by an old copy. Each peer reports how many batches of writes it has synced.
 * We remember the highest count for each ledger, and send it back in every handshake. A priest whose ledger has fewer
 * batches thus learns that it has lost promises or votes, and stops voting.
 *
 * The counts from the peer's current run and its earlier runs are kept apart. Only the earlier ones must have been in
 * its ledger when it started.
 */
export class KnownBatches {
  /** Ordered by last contact, oldest first. */
  private readonly births = new Map<Birth, KnownBatch>()
  private readonly hasSeat: (birth: Birth) => boolean

  constructor(hasSeat: (birth: Birth) => boolean = () => false) {
    this.hasSeat = hasSeat
  }

  /** Adds what this priest's ledger remembers from earlier runs. */
  remember(peers: readonly PeerLedger[]): void {
    for (const { birth, ...known } of peers) if (!this.births.has(birth)) this.keep(birth, known)
  }

  /** The state to persist in the ledger. */
  get peerLedgers(): PeerLedger[] {
    return [...this.births].map(([birth, known]) => ({ birth, ...known }))
  }

  /**
   * Records the batch count from a peer's handshake. A new `life` (run id) means that the peer has restarted, so its
   * `start` counter should have risen. If it has not, the handshake is ignored: it is a late one from an earlier run,
   * or the ledger is an old copy.
   */
  helloReceived(birth: Birth, { life, start, batch }: Pick<PeerHello, 'life' | 'start' | 'batch'>): void {
    const known = this.births.get(birth)
    if (known === undefined) this.keep(birth, { life, start, batch, before: 0 })
    else if (known.life === life) this.batchReceived(birth, batch)
    else if (start > known.start) this.keep(birth, { life, start, batch, before: Math.max(known.before, known.batch) })
  }

  /** Records the batch number from a peer's heartbeat or heartbeat answer. */
  batchReceived(birth: Birth, batch: number): void {
    const known = this.births.get(birth)
    if (known !== undefined) this.keep(birth, { ...known, batch: Math.max(known.batch, batch) })
  }

  private keep(birth: Birth, known: KnownBatch): void {
    this.births.delete(birth)
    this.births.set(birth, known)
    if (this.births.size <= REMEMBERED_MAX) return
    const oldest = [...this.births.keys()].find((one) => !this.hasSeat(one))
    if (oldest !== undefined) this.births.delete(oldest)
  }

  forHello(): PeerHello['remembers'] {
    return [...this.births].map(([birth, { life, start, batch, before }]) => [birth, life, start, batch, before])
  }
}
