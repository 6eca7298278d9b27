import type { CloseReason, Connection, Door } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import {
  CITIZEN_FRAME_BYTES_MAX,
  CITIZEN_VERSIONS,
  type CitizenReply,
  type CitizenRequest,
  CLOSE,
  commonVersion,
  ParliamentError,
  type PriestStatus,
  ROLL_VERSION,
  stretch,
} from '@paxon/wire'
import type { Carrier } from '../carrier.js'
import type { Refusal } from '../logging/fault-log.js'
import type { Counts } from '../metrics/counts.js'
import { ALL_REPLIES_BYTES_MAX, OPEN_REQUESTS_MAX, tooManyOpen } from '../overload.js'
import { errorReply } from '../requester.js'
import type { Access } from '../rights/access.js'
import { isOwnUnlock, type OwnLeases, withoutForbiddenLeases } from '../rights/own-leases.js'
import type { Rights } from '../rights/rights.js'
import { forbidden, objectionTo, type Request } from '../rights/rules.js'
import type { BackupSender } from '../snapshots/backup-sender.js'
import type { Watches } from '../watches/watches.js'
import { CitizenConnection } from './citizen-connection.js'
import { decodeForwarded, ForwardingPriest, type Life } from './forwarding.js'
import { pendingRequest, type RequestMessage } from './request.js'
import type { RequestTable } from './request-table.js'

/** The most citizens connected to one priest; further connections are refused. */
const CITIZENS_MAX = 1_024
/** A citizen that has not sent its hello by then is disconnected (LATE), so that others can connect. */
const HELLO_MS = 3_000
/** The most priests whose forwarded requests are answered. For one more, the first that waits for nothing is forgotten. */
const PRIESTS_MAX = 64

export interface DoorOptions {
  readonly me: Name
  /** The longest round trip to expect, ms. */
  readonly roundTripMs?: number | undefined
  readonly now: () => number
  /** Calls back once after this time; the function that it returns cancels that. */
  readonly after: (ms: number, call: () => void) => () => void
  readonly carrier: Carrier
  /**
   * The id of this priest's parliament, known before there is a request table; null while it is in none, or still reads
   * its ledger.
   */
  readonly parliament: () => string | null
  readonly president: () => Name | null
  /** Where citizens find each priest, `ws://host:port`. */
  readonly citizensUrls: () => ReadonlyMap<Name, string>
  readonly status: () => PriestStatus
  readonly lastDecrees: () => [number: number, text: string][]
  /** Null until this priest belongs to a parliament and its law has caught up with its ledger. */
  readonly requestTable: () => RequestTable | null
  /** Null as long as there is no request table. */
  readonly backups: () => BackupSender | null
  readonly watches: () => Watches | null
  readonly leases: () => OwnLeases | null
  /** What this priest still does before there is a request table; null if it belongs to no parliament. */
  readonly openingText: () => string | null
  readonly counts: Pick<Counts, 'requested' | 'refused'>
  readonly access: Pick<Access, 'isBuiltIn' | 'rightsOf' | 'onChange'>
  readonly onForbidden: (refusal: Refusal) => void
  /** Replies wait to be flushed, so a turn has to end. */
  readonly onReply: () => void
  /** The connection of a citizen was closed because of what it sent. */
  readonly onFault: (remote: string, reason: CloseReason) => void
}

/** The carrier of a messenger that does not exist at first, and is replaced when the ledger is opened again. */
export const carrierOver = (messenger: () => Carrier | null): Carrier => ({
  forward: (to, bytes) => messenger()?.forward(to, bytes),
  bufferedBytes: (name) => messenger()?.bufferedBytes(name) ?? 0,
})

/**
 * Where citizens connect to a priest. It checks their hello and their rights, answers requests for the status, and
 * gives all other requests to the request table, together with those that other priests forward.
 */
export class CitizensDoor implements Door {
  readonly maxFrameBytes = CITIZEN_FRAME_BYTES_MAX
  readonly maxConnections = CITIZENS_MAX
  private readonly options: DoorOptions
  private readonly citizens = new Set<CitizenConnection>()
  /** Those with replies to send, in the order in which they got their first. */
  private readonly answered: CitizenConnection[] = []
  private readonly priests = new Map<Name, ForwardingPriest>()
  private present = true
  /** No less than what the network has not taken yet of all replies. */
  private unreadBytes = 0
  /** The status as it was first asked for in this turn. Everybody who asks in the same turn gets this one. */
  private status: PriestStatus | null = null

  constructor(options: DoorOptions) {
    this.options = options
    options.access.onChange(() => this.closeChanged())
  }

  onConnection(connection: Connection): void {
    this.admit(connection, null)
  }

  onNamedConnection(connection: Connection, name: string): void {
    const rights = this.options.access.rightsOf(name)
    if (rights === undefined) connection.close(CLOSE.UNPROVED, `the rights have no entry ${name} any more`)
    else this.admit(connection, rights)
  }

  /** The same door for citizens that prove no secret, and count as those of this entry; null for all rights. */
  forEntry(name: string | null): Door {
    if (name === null) return this
    const { maxFrameBytes, maxConnections } = this
    return { maxFrameBytes, maxConnections, onConnection: (connection) => this.onNamedConnection(connection, name) }
  }

  /** A watch is checked only when it begins, so it must not outlast the rights that allowed it. */
  private closeChanged(): void {
    for (const citizen of [...this.citizens]) {
      const { rights } = citizen
      if (rights !== null && rights !== this.options.access.rightsOf(rights.name))
        citizen.close(CLOSE.GOING, `the rights of the entry ${rights.name} have changed`)
    }
  }

  private admit(connection: Connection, rights: Rights | null): void {
    if (!this.present) return connection.close(CLOSE.ABSENT, `${this.options.me} is absent`)
    const citizen = new CitizenConnection(connection, rights, {
      onHello: (from, hello) => this.receiveHello(from, hello),
      onRequest: (from, request) => this.receiveRequest(from, request),
      onEnded: (ended) => {
        this.citizens.delete(ended)
        this.options.watches()?.watcherGone(ended)
      },
      onRefused: (code) => {
        this.options.counts.refused[code] += 1
      },
      onFault: this.options.onFault,
      onReply: (to, isFirst) => {
        if (isFirst) this.answered.push(to)
        this.options.onReply()
      },
    })
    this.citizens.add(citizen)
    const helloMs = stretch(HELLO_MS, this.options.roundTripMs)
    citizen.cancelHelloTimeout = this.options.after(helloMs, () =>
      citizen.close(CLOSE.LATE, `no hello in ${helloMs} ms`),
    )
  }

  /** How many citizens are connected. */
  get size(): number {
    return this.citizens.size
  }

  /**
   * Whether requests of several requesters may arrive in one turn of the event loop. If so, the priest's turn waits for
   * all of them, so that they share one batch of the ledger. The petitions of a single citizen arrive in one frame, and
   * there is nothing to wait for.
   */
  get isShared(): boolean {
    return this.citizens.size + this.priests.size > 1
  }

  /**
   * Another priest forwards requests of its citizens, or returns replies to requests that this priest forwarded.
   * @throws BadFrame
   */
  receiveForwarded(from: Name, bytes: Uint8Array): void {
    const forwarded = decodeForwarded(bytes)
    if (forwarded.kind === 'replies') {
      const ours = this.options.requestTable()
      // Replies to an earlier life of this priest belong to nobody: their ids are in use again.
      if (ours?.life === forwarded.life) for (const reply of forwarded.replies) ours.forwardedReply(from, reply)
      return
    }
    const priest = this.forwardingPriest(from, forwarded.life)
    for (const asked of forwarded.requests) {
      if (!priest.isFirstArrival(asked.id)) continue
      const requestTable = this.options.requestTable()
      priest.openRequests += 1
      if (requestTable === null) priest.reply(this.notReady(asked.id))
      else if (priest.openRequests > OPEN_REQUESTS_MAX) priest.reply(errorReply(asked.id, tooManyOpen(this.options.me)))
      else requestTable.submit(pendingRequest(priest, asked, this.options.now() + asked.left, forwarded.owner))
    }
  }

  /** After a restart a priest is a new requester: nobody waits any more for what it forwarded before. */
  private forwardingPriest(name: Name, life: Life): ForwardingPriest {
    const known = this.priests.get(name)
    if (known?.life === life) return known
    if (known !== undefined) known.gone = true
    const priest = new ForwardingPriest(name, life, this.options.carrier, this.options.onReply)
    if (known === undefined && this.priests.size >= PRIESTS_MAX) {
      const all = [...this.priests]
      const oldest = all.find(([, { openRequests }]) => openRequests === 0) ?? all[0]
      if (oldest !== undefined) {
        oldest[1].gone = true
        this.priests.delete(oldest[0])
      }
    }
    this.priests.set(name, priest)
    return priest
  }

  /**
   * Called regularly. Slow citizens that each stay within their own limit may be too many together: the slowest are
   * disconnected.
   */
  disconnectSlowest(): void {
    this.unreadBytes = 0
    for (const citizen of this.citizens) this.unreadBytes += citizen.bufferedBytes
    while (this.unreadBytes > ALL_REPLIES_BYTES_MAX) {
      let slowest: CitizenConnection | null = null
      for (const citizen of this.citizens) if (citizen.bufferedBytes > (slowest?.bufferedBytes ?? 0)) slowest = citizen
      if (slowest === null) return
      this.unreadBytes -= slowest.bufferedBytes
      slowest.dropUnread()
    }
  }

  /** Replies that have not been flushed are never sent: this priest has failed in the turn in which they were made. */
  dropReplies(): void {
    this.status = null
    for (const citizen of this.citizens) citizen.dropReplies()
  }

  /**
   * Sends the replies of this turn to the citizens connected here. Whoever waits for a lock hears of it before the last
   * holder is answered, so its next write does not wait for that holder's.
   */
  flush(): void {
    this.status = null
    for (const citizen of this.answered.splice(0)) {
      this.unreadBytes += citizen.flush()
      // One large change is copied for each citizen that watches it.
      if (this.unreadBytes > ALL_REPLIES_BYTES_MAX) this.disconnectSlowest()
    }
  }

  /** Gives the replies of this turn for other priests' citizens to the messenger. */
  flushForwarded(): void {
    for (const priest of this.priests.values()) priest.flush()
  }

  setPresent(present: boolean): void {
    this.present = present
    if (!present) this.closeAll(CLOSE.ABSENT, `${this.options.me} is absent`)
  }

  closeAll(code: number, reason: string): void {
    for (const citizen of [...this.citizens]) citizen.close(code, reason)
  }

  private receiveHello(citizen: CitizenConnection, hello: Extract<CitizenRequest, { type: 'hello' }>) {
    const version = commonVersion(hello.versions, CITIZEN_VERSIONS)
    if (version === null) return { code: CLOSE.VERSION, reason: `speaks versions ${hello.versions.join('-')}` }
    const wrong = this.wrongParliament(citizen)
    if (wrong !== null) return wrong
    citizen.version = version
    this.welcome(citizen)
    return null
  }

  /** Addresses or seats have changed. A citizen that stays here while all priests are replaced must learn the new ones. */
  welcomeAgain(): void {
    for (const citizen of this.citizens) if (citizen.version >= ROLL_VERSION) this.welcome(citizen)
  }

  /** This priest has lost its seat and may be stopped soon. Older citizens learn addresses only when they connect. */
  closeOlder(): void {
    for (const citizen of [...this.citizens])
      if (citizen.version > 0 && citizen.version < ROLL_VERSION)
        citizen.close(CLOSE.GOING, `${this.options.me} was removed from the roll`)
  }

  private welcome(citizen: CitizenConnection): void {
    const { me, parliament, president, citizensUrls } = this.options
    citizen.reply({
      type: 'welcome',
      version: citizen.version,
      parliament: parliament(),
      name: me,
      president: president(),
      priests: Object.fromEntries(citizensUrls()),
    })
  }

  private receiveRequest(citizen: CitizenConnection, asked: Request): void {
    const { me, requestTable, now, status, counts } = this.options
    counts.requested(asked.type)
    const { rights } = citizen
    if (asked.type === 'status') {
      this.status ??= status()
      // Short values can be guessed from the digests.
      const shown = rights === null ? this.status : { ...this.status, law: null, entry: rights.name }
      const ledger = asked.decrees && rights === null ? { decrees: this.options.lastDecrees() } : {}
      return citizen.reply({ type: 'status', id: asked.id, status: shown, ...ledger })
    }
    const table = requestTable()
    const watches = this.options.watches()
    if (asked.type === 'unwatch') return watches?.unwatch(citizen, asked.id)
    if (table === null || watches === null) return refuse(citizen, asked, this.notReady(asked.id))
    // The citizen may have connected before the founding. In this parliament the number of its session may belong to
    // another citizen.
    const wrong = this.wrongParliament(citizen)
    if (wrong !== null) return citizen.reject(wrong)
    const refusal = rights === null ? null : (table.refusalForOwner(rights.name) ?? this.check(citizen, rights, asked))
    if (refusal !== null) return refuse(citizen, asked, errorReply(asked.id, refusal))
    if (asked.type === 'watch') {
      watches.watch(citizen, asked)
      return this.options.onReply()
    }
    if (citizen.openRequests > OPEN_REQUESTS_MAX) return citizen.reply(errorReply(asked.id, tooManyOpen(me)))
    if (asked.type === 'saved') return this.options.backups()?.send(citizen, asked)
    table.submit(pendingRequest(citizen, this.allowed(citizen, asked), now() + asked.left, rights?.name))
  }

  /** The request without the leases that its citizen may not renew any more. */
  private allowed({ rights, remote }: CitizenConnection, asked: RequestMessage): RequestMessage {
    if (rights === null || asked.type !== 'inquiry') return asked
    const leases = this.options.leases()
    const body = leases && withoutForbiddenLeases(asked.body, rights, leases)
    if (body === null) return asked
    this.options.onForbidden({ entry: rights.name, request: asked.type, remote })
    return { ...asked, body }
  }

  /** Null if the rights allow the request. */
  private check({ remote, version }: CitizenConnection, rights: Rights, asked: Request): ParliamentError | null {
    const objection = objectionTo(asked, rights, this.options.access.isBuiltIn)
    if (objection === null) return null
    const leases = this.options.leases()
    if (asked.type === 'petition' && leases !== null && isOwnUnlock(asked.body, rights, leases)) return null
    this.options.onForbidden({ entry: rights.name, request: asked.type, remote })
    return forbidden(asked, rights, objection, version)
  }

  /**
   * The reason to disconnect a citizen of another parliament; null when it is of this one, or one of the two is not
   * known yet.
   */
  private wrongParliament({ parliament }: CitizenConnection): CloseReason | null {
    const ours = this.options.parliament()
    if (parliament === null || ours === null || parliament === ours) return null
    return { code: CLOSE.WRONG_PARLIAMENT, reason: `${this.options.me} belongs to parliament ${ours}` }
  }

  private notReady(id: number): CitizenReply {
    const { me } = this.options
    const openingText = this.options.openingText()
    return errorReply(
      id,
      openingText === null
        ? new ParliamentError('UNFOUNDED', `${me} belongs to no parliament yet`)
        : new ParliamentError('NO_PRESIDENT', `${me} ${openingText}`),
    )
  }
}

/** A watch does not count among the open requests, since it has no single reply. */
const refuse = (citizen: CitizenConnection, { type }: Request, error: CitizenReply): void =>
  type === 'watch' ? citizen.push(error) : citizen.reply(error)
