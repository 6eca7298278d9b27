import type { Accounts } from '@paxon/law'
import type { Clock, ProvedSecret } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { type ClientIdentity, latestUses, type Rotations, type SecretUse } from '@paxon/wire'

/** Maximum number of programs remembered per older secret. */
const USES_MAX = 16
/** If many accounts are rotated at once, a report has fewer programs of each, so that it fits into one reply. */
const TOLD_USES_MAX = 2_048
const MET_PRIESTS_MAX = 256

/** A connection, as the list of clients knows it. */
type User = Pick<ClientIdentity, 'via' | 'name' | 'host' | 'pid' | 'address' | 'entry'> & {
  readonly secret: ProvedSecret | undefined
}

type Use = Omit<SecretUse, 'agoMs'> & { readonly at: number }

/** This priest's observations of one account's secret rotation. */
interface Rotation {
  /** Identifies the older secret. Its version would not do, since that changes when the account loses a right. */
  readonly salt: string
  readonly firstVersion: number
  /** The time since which every use has been recorded. */
  since: number
  /** Uses by closed connections, latest first. */
  ended: readonly Use[]
}

/**
 * While an account's secret is being rotated, records which clients still use the old secret, and since when this
 * priest has been watching. Disconnected clients are included, so that jobs which connect only occasionally are not
 * missed. The records do not survive a restart.
 */
export class OlderSecrets {
  private readonly clock: Clock
  private byAccount: ReadonlyMap<string, Rotation> = new Map()
  /**
   * When each peer was last connected. Each priest sees only its own clients, so an absent peer means that some uses of
   * an old secret may be unknown.
   */
  private readonly peers = new Map<Name, number>()

  constructor(clock: Clock) {
    this.clock = clock
  }

  follow(accounts: Accounts): void {
    const rotations = new Map<string, Rotation>()
    for (const { name, secrets } of accounts.all) {
      const [older, newer] = secrets
      if (older === undefined || newer === undefined) continue
      const known = this.byAccount.get(name)
      const begun = { salt: older.salt, firstVersion: older.version, since: this.clock.now(), ended: [] }
      rotations.set(name, known?.salt === older.salt ? known : begun)
    }
    this.byAccount = rotations
  }

  /** Records a disconnect as the last use of the secret. A connection counts as using its secret even while idle. */
  left(user: User): void {
    const rotation = this.rotationOf(user)
    if (rotation === undefined) return
    rotation.ended = latestUses([useOf(user, false, this.clock.now()), ...rotation.ended]).slice(0, USES_MAX)
  }

  met(peer: Name): void {
    this.peers.delete(peer)
    this.peers.set(peer, this.clock.now())
    if (this.peers.size <= MET_PRIESTS_MAX) return
    const [name, at] = [...this.peers].reduce((oldest, each) => (each[1] < oldest[1] ? each : oldest))
    this.peers.delete(name)
    for (const rotation of this.byAccount.values()) rotation.since = Math.max(rotation.since, at)
  }

  tick(now: number, isConnected: (peer: Name) => boolean): void {
    if (this.byAccount.size === 0) return
    for (const peer of this.peers.keys()) if (isConnected(peer)) this.peers.set(peer, now)
  }

  told(connected: Iterable<User>): Rotations {
    const now = this.clock.now()
    const ago = (at: number) => Math.max(0, Math.floor(now - at))
    const open = new Map([...this.byAccount.values()].map((rotation) => [rotation, [] as Use[]]))
    for (const user of connected) {
      const rotation = this.rotationOf(user)
      if (rotation !== undefined) open.get(rotation)?.push(useOf(user, true, now))
    }
    const usesMax = Math.min(USES_MAX, Math.ceil(TOLD_USES_MAX / this.byAccount.size))
    return {
      secrets: [...this.byAccount].map(([account, rotation]) => ({
        account,
        watchedMs: ago(rotation.since),
        uses: latestUses([...(open.get(rotation) ?? []), ...rotation.ended])
          .slice(0, usesMax)
          .map(({ at, ...use }) => ({ ...use, agoMs: ago(at) })),
      })),
      peers: [...this.peers].map(([name, at]) => ({ name, agoMs: ago(at) })),
    }
  }

  /**
   * Returns the account's current secret rotation, if this connection uses the secret being replaced. The version check
   * excludes a connection that is left over from the previous rotation.
   */
  private rotationOf({ entry, secret }: User): Rotation | undefined {
    if (entry === null || !secret?.isOlder || secret.version === undefined) return undefined
    const rotation = this.byAccount.get(entry)
    return rotation !== undefined && secret.version >= rotation.firstVersion ? rotation : undefined
  }
}

function useOf({ via, name, host, pid, address }: User, isConnected: boolean, at: number): Use {
  return { via, name, host, pid, address, isConnected, at }
}
