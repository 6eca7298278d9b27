import { CHAINS_LEVEL } from '@paxon/law'
import type { Clock, CloseReason, Connection, Door, MainSecret, ProvedSecret } from '@paxon/messenger'
import type { Identity, Name } from '@paxon/synod'
import {
  CITIZEN_FRAME_BYTES_MAX,
  CITIZEN_VERSIONS,
  type CitizenReply,
  type CitizenRequest,
  CLOSE,
  commonVersion,
  encodeClients,
  encodeSamples,
  type LoadedCharter,
  ParliamentError,
  type PriestSamples,
  type PriestStatus,
  ROLL_VERSION,
} from '@paxon/wire'
import type { RequestCarrier } from '../carrier.js'
import type { LastDecrees } from '../law/last-decrees.js'
import type { Refusal } from '../logging/fault-log.js'
import type { Counts } from '../metrics/counts.js'
import {
  ALL_REPLIES_BYTES_MAX,
  OPEN_REQUESTS_MAX,
  repliesUnread,
  tooManyOpen,
  tooManyWaiting,
  UNSENT_BYTES_MAX,
} from '../request-limits.js'
import { errorReply } from '../requester.js'
import type { Access } from '../rights/access.js'
import type { AccountCatchUp } from '../rights/account-catch-up.js'
import { programsOn } from '../rights/loaded-charter.js'
import type { Rights } from '../rights/rights.js'
import { forbidden, objectionTo, type Request, statusFor } from '../rights/rules.js'
import type { Times } from '../scaled-timeouts.js'
import { SENDING_MS_MAX } from '../scheduler.js'
import type { BackupSender } from '../snapshots/backup-sender.js'
import type { Store } from '../store/store.js'
import { CitizenConnection } from './citizen-connection.js'
import type { ClientRecord } from './client-record.js'
import { Clients, type ClientsOptions, type StoreFacts } from './clients.js'
import { decodeForwarded, ForwardingPriest, type Life, vouchOf } from './forwarding.js'
import { pendingRequest, type RequestMessage } from './request.js'
import type { RequestTable } from './request-table.js'

/**
 * The most priests whose forwarded requests are answered. For one more, the first that waits for nothing is forgotten.
 */
const PRIESTS_MAX = 64
/** At so many connections in each ms, on average, the door looks for unread bytes that no reply has caused. */
const LOOKS_PER_MS = 10
/** The most bytes of a list of clients, and the most lists that wait to be made. */
export const CLIENT_LIST_BYTES_MAX = 3 * 1024 * 1024
export const CLIENT_LISTS_MAX = 64
/** So many of those may be for one team. */
const TEAM_LISTS_MAX = 8

type StatusRequest = Extract<Request, { type: 'status' }>

/** The parts of a member that serve citizens. */
export interface Served {
  readonly core: { readonly presidentName: Name | null }
  readonly lawKeeper: { readonly number: number }
  readonly lastDecrees: Pick<LastDecrees, 'lines'>
  readonly requestTable: RequestTable
  readonly backups: BackupSender
  readonly accountCatchUp: Pick<AccountCatchUp, 'catchUp'>
  readonly store: Store | null
}

export interface DoorOptions {
  readonly me: Name
  /** Further connections are refused. */
  readonly maxConnections: number
  /** Whether citizens are told that they may attach texts to their JSON. */
  readonly takesAttached?: boolean
  readonly isLastResort?: boolean
  readonly times: Times
  readonly clock: Clock
  readonly carrier: RequestCarrier
  /** The id of this priest's parliament. It is known before there is a member, but not before the ledger is open. */
  readonly parliament: () => string | null
  /** Where citizens find each priest, `ws://host:port`. */
  readonly citizensUrls: () => ReadonlyMap<Name, string>
  readonly status: () => PriestStatus
  /** Null until this priest belongs to a parliament and its law has caught up with its ledger. */
  readonly member: () => Served | null
  /** What this priest still does before there is a member; null if it belongs to no parliament. */
  readonly openingText: () => string | null
  readonly counts: Pick<Counts, 'requested' | 'sentError'>
  readonly samples: () => PriestSamples
  readonly access: Pick<Access, 'rightsOf' | 'onChange' | 'bodyRule' | 'entries'>
  readonly charter?: (asker: ClientRecord) => LoadedCharter
  /** The main secret that a change is about to end. */
  readonly oldSecret?: () => MainSecret | undefined
  readonly onForbidden: (refusal: Refusal) => void
  readonly onLoad: ClientsOptions['onLoad']
  /** Replies wait to be flushed, so a turn has to end. */
  readonly onReply: () => void
  /** The connection of a citizen was closed because of what it sent. */
  readonly onFault: (remote: string, reason: CloseReason) => void
}

/** The carrier of a messenger that does not exist at first, and is replaced when the ledger is opened again. */
export const carrierOver = (messenger: () => RequestCarrier | null): RequestCarrier => ({
  isConnected: (name) => messenger()?.isConnected(name) ?? false,
  forward: (to, bytes) => messenger()?.forward(to, bytes),
  bufferedBytes: (name) => messenger()?.bufferedBytes(name) ?? 0,
})

/**
 * Where citizens connect to a priest. It checks their hello and their rights, answers requests for the status, and
 * gives all other requests to the request table, together with those that other priests forward.
 */
export class CitizensDoor implements Door {
  readonly maxFrameBytes = CITIZEN_FRAME_BYTES_MAX
  readonly maxConnections: number
  readonly clients: Clients
  private readonly options: DoorOptions
  private readonly citizens = new Set<CitizenConnection>()
  /** Those with replies to send, in the order in which they got their first. */
  private readonly answered: CitizenConnection[] = []
  /** The bytes of all replies since `answered` was last empty. */
  private answeredBytes = 0
  private readonly priests = new Map<Name, ForwardingPriest>()
  private present = true
  /** The feature level that welcomes name. */
  private level: number | null = null
  private lookedAt = Number.NEGATIVE_INFINITY
  /** An upper bound of the bytes of replies that the network has not taken. `disconnectSlowest` makes it exact. */
  private unreadBytes = 0
  /** The status as it was first asked for in this turn. Everybody who asks in the same turn gets this one. */
  private status: PriestStatus | null = null
  /** A list of thousands of clients takes some ms, so a turn makes only one. Lists of samples wait here too. */
  private readonly wantedLists: (readonly [CitizenConnection, StatusRequest])[] = []

  constructor(options: DoorOptions) {
    this.options = options
    this.maxConnections = options.maxConnections
    this.clients = new Clients({ clock: options.clock, onLoad: options.onLoad, store: () => this.storeFacts() })
    options.access.onChange(() => this.closeChanged())
  }

  onConnection(connection: Connection, secret?: ProvedSecret): void {
    this.admit(connection, null, true, secret)
  }

  onNamedConnection(connection: Connection, name: string, secret: ProvedSecret): void {
    this.admitAs(connection, name, secret.version, secret)
  }

  /** A priest without a law knows no accounts, and cannot tell a new parliament from a lost disk. */
  catchUp(done: (isCaughtUp: boolean) => void): void {
    const member = this.options.member()
    if (member === null) done(false)
    else member.accountCatchUp.catchUp(done)
  }

  /** @param secret null for a citizen of the door for HTTP */
  private admitAs(
    connection: Connection,
    name: string | null,
    version: number | undefined,
    secret: ProvedSecret | null,
  ): void {
    const rights = name === null ? null : this.options.access.rightsOf(name, version)
    if (rights === undefined) connection.close(CLOSE.UNPROVED, `the rights have no entry ${name} any more`)
    else this.admit(connection, rights, secret !== null, secret ?? undefined)
  }

  /**
   * The same door for the citizens of the door for HTTP, which prove no secret. They are in no list of clients, since
   * their callers are.
   * @param name of the entry whose rights they have; null for all rights
   * @param version of the account of that name, whose rights they have instead
   */
  forHttp(name: string | null, version?: number): Door {
    const { maxFrameBytes, maxConnections } = this
    return {
      maxFrameBytes,
      maxConnections,
      onConnection: (connection) => this.admitAs(connection, name, version, null),
    }
  }

  /** A watch is checked only when it begins, so it must not outlast the rights that allowed it. */
  private closeChanged(): void {
    for (const citizen of [...this.citizens]) {
      const { rights } = citizen
      if (rights === null) continue
      const now = this.options.access.rightsOf(rights.name, rights.account?.version)
      // A version of an account only ever gains rights.
      if (now?.account) citizen.rights = now
      else if (now !== rights) citizen.close(CLOSE.GOING, `the rights of ${rights.title} have changed`)
    }
  }

  private admit(connection: Connection, rights: Rights | null, isListed: boolean, secret?: ProvedSecret): void {
    if (!this.present) return connection.close(CLOSE.ABSENT, `${this.options.me} is absent`)
    const record = this.clients.recordFor(
      { via: 'socket', address: connection.remote, entry: rights?.name ?? null },
      secret,
    )
    const citizen = new CitizenConnection(connection, rights, record, {
      onHello: (from, hello) => this.receiveHello(from, hello),
      onRequest: (from, request) => this.receiveRequest(from, request),
      onEnded: (ended) => {
        this.citizens.delete(ended)
        this.options.member()?.store?.watches.watcherGone(ended)
      },
      onRefused: (error) => this.options.counts.sentError(error),
      onFault: this.options.onFault,
      onReply: (to, isFirst, bytes) => {
        this.answeredBytes += bytes
        if (isFirst) this.answered.push(to)
        this.options.onReply()
      },
    })
    this.citizens.add(citizen)
    if (isListed) this.clients.enter(record, citizen)
    const { helloMs } = this.options.times
    citizen.cancelHelloTimeout = this.options.clock.after(helloMs, () =>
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
  receiveForwarded(from: Identity, bytes: Uint8Array): void {
    const forwarded = decodeForwarded(bytes)
    if (forwarded.kind === 'replies') {
      const ours = this.options.member()?.requestTable
      // Replies to an earlier life of this priest belong to nobody: their ids are in use again.
      if (ours?.life === forwarded.life) for (const reply of forwarded.replies) ours.forwardedReply(from.name, reply)
      return
    }
    const priest = this.forwardingPriest(from.name, forwarded.life)
    for (const asked of forwarded.requests) {
      if (!priest.isFirstArrival(asked.id)) continue
      const requestTable = this.options.member()?.requestTable
      priest.openRequests += 1
      if (requestTable === undefined) priest.reply(this.notReady(asked.id))
      else if (priest.openRequests > OPEN_REQUESTS_MAX) priest.reply(errorReply(asked.id, tooManyOpen(this.options.me)))
      else {
        const deadline = this.options.clock.now() + asked.left
        requestTable.submit(
          pendingRequest(priest, asked, deadline, forwarded.owner, vouchOf(from, asked), forwarded.stamp),
        )
      }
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

  /** Called regularly. The more citizens there are, the more rarely all of them are looked at. */
  tick(now: number): void {
    this.clients.tick(now)
    for (const priest of this.priests.values()) priest.recentBytes = 0
    if (now - this.lookedAt < this.citizens.size / LOOKS_PER_MS) return
    this.lookedAt = now
    this.disconnectSlowest()
  }

  /** Slow citizens that each stay within their own limit may be too many together: the slowest are disconnected. */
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
   *
   * Writing to thousands of sockets takes long enough to delay heartbeats, so the rest waits for the next turn when the
   * time of this one is over. That is not done where the replies take much memory.
   * @returns whether all have left
   */
  flush(): boolean {
    if (this.wantedLists.length > 0) this.tellList()
    this.status = null
    const { answered } = this
    if (answered.length === 0) return true
    const { clock, onReply } = this.options
    const until = this.answeredBytes > UNSENT_BYTES_MAX ? Number.POSITIVE_INFINITY : clock.now() + SENDING_MS_MAX
    let count = 0
    for (const citizen of answered) {
      if (count > 0 && clock.now() > until) break
      count += 1
      this.unreadBytes += citizen.flush()
      // One large change is copied for each citizen that watches it.
      if (this.unreadBytes > ALL_REPLIES_BYTES_MAX) this.disconnectSlowest()
    }
    answered.splice(0, count)
    if (answered.length > 0) onReply()
    else this.answeredBytes = 0
    return answered.length === 0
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
    citizen.record.introduce(hello.client ?? {})
    const version = commonVersion(hello.versions, CITIZEN_VERSIONS)
    if (version === null) return { code: CLOSE.VERSION, reason: `speaks versions ${hello.versions.join('-')}` }
    const wrong = this.wrongParliament(citizen)
    if (wrong !== null) return wrong
    citizen.version = version
    for (const lease of hello.leases ?? []) citizen.record.keeps(lease)
    this.welcome(citizen)
    return null
  }

  /** Addresses or seats have changed. A citizen that stays here while all priests are replaced must learn the new ones. */
  welcomeAgain(): void {
    for (const citizen of this.citizens) if (citizen.version >= ROLL_VERSION) this.welcome(citizen)
  }

  /** Tells citizens the feature level of the law. They need to know none below that of chained writes. */
  announce(level: number): void {
    if (level === this.level || level < CHAINS_LEVEL) return
    this.level = level
    this.welcomeAgain()
  }

  /** This priest has lost its seat and may be stopped soon. Older citizens learn addresses only when they connect. */
  closeOlder(): void {
    for (const citizen of [...this.citizens])
      if (citizen.version > 0 && citizen.version < ROLL_VERSION)
        citizen.close(CLOSE.GOING, `${this.options.me} was removed from the roll`)
  }

  private welcome(citizen: CitizenConnection): void {
    const { me, parliament, member, citizensUrls } = this.options
    citizen.reply({
      type: 'welcome',
      version: citizen.version,
      parliament: parliament(),
      name: me,
      president: member()?.core.presidentName ?? null,
      priests: Object.fromEntries(citizensUrls()),
      ...(this.options.takesAttached && { attached: true }),
      ...(this.level !== null && { level: this.level }),
      ...(this.options.isLastResort && { lastResort: true }),
    })
  }

  private receiveRequest(citizen: CitizenConnection, asked: Request): void {
    const { me, clock, status, counts } = this.options
    const member = this.options.member()
    const now = clock.now()
    counts.requested(asked.type)
    citizen.record.requested(asked, now, Boolean(member?.store))
    const { rights } = citizen
    if (asked.type === 'status' && (asked.clients || asked.samples)) {
      const refusal = rights && this.check(citizen, rights, asked, null)
      if (refusal !== null) return citizen.reply(errorReply(asked.id, refusal))
      if (!this.hasRoomForList(rights)) return citizen.reply(errorReply(asked.id, tooManyWaiting(me)))
      this.wantedLists.push([citizen, asked])
      return this.options.onReply()
    }
    if (asked.type === 'status') {
      this.status ??= status()
      // Prefixes can make a status long, so those of one turn could fill the memory.
      if ((this.status.store?.prefixes || asked.rights) && citizen.isCongested)
        return refuse(citizen, asked, errorReply(asked.id, repliesUnread(me)))
      const old = rights === null && asked.rights && this.options.oldSecret?.()
      const whole = old
        ? { ...this.status, oldSecretClients: programsOn(old, this.clients.records, citizen.record) }
        : this.status
      const shown = rights === null ? whole : statusFor(rights, this.status, asked.rights)
      const ledger = asked.decrees && rights === null ? { decrees: member?.lastDecrees.lines ?? [] } : {}
      return citizen.reply({ type: 'status', id: asked.id, status: shown, ...ledger })
    }
    if (asked.type === 'unwatch') return member?.store?.watches.unwatch(citizen, asked.id)
    if (asked.type === 'more') return member?.store?.watches.more(citizen, asked)
    if (member === null) return refuse(citizen, asked, this.notReady(asked.id))
    const { requestTable: table, store } = member
    // The citizen may have connected before the founding. In this parliament the number of its session may belong to
    // another citizen.
    const wrong = this.wrongParliament(citizen)
    if (wrong !== null) return citizen.reject(wrong)
    const refusal = rights && (table.refusalForOwner(rights.name) ?? this.check(citizen, rights, asked, store))
    if (refusal !== null && rights?.account) return this.refuseAccount(citizen, asked, refusal)
    if (refusal !== null) return refuse(citizen, asked, errorReply(asked.id, refusal))
    if (asked.type === 'watch') {
      if (store === null) return citizen.push(errorReply(asked.id, notWatchable()))
      store.watches.watch(citizen, asked)
      return this.options.onReply()
    }
    if (citizen.openRequests > OPEN_REQUESTS_MAX) return citizen.reply(errorReply(asked.id, tooManyOpen(me)))
    if (asked.type === 'saved') return member.backups.send(citizen, asked)
    const allowed = this.allowed(citizen, asked, store)
    table.submit(pendingRequest(citizen, allowed, now + asked.left, rights?.name, null, rights?.account?.version))
  }

  /** The right may have been given just now. The citizen then repeats its request, as after any lag. */
  private refuseAccount(citizen: CitizenConnection, { id, type }: Request, refusal: ParliamentError): void {
    const { rights } = citizen
    this.catchUp((isCaughtUp) => {
      const isSure = isCaughtUp && rights !== null && citizen.rights?.equals(rights) === true
      const behind = `${this.options.me} may not have known the present rights; as far as it knew, ${refusal.message}`
      refuse(citizen, { type }, errorReply(id, isSure ? refusal : new ParliamentError('BEHIND', behind)))
    })
  }

  /** Teams leave room for the main secret, whose operator may be looking for one that floods. */
  private hasRoomForList(rights: Rights | null): boolean {
    const { wantedLists } = this
    if (rights === null) return wantedLists.length < CLIENT_LISTS_MAX
    const own = wantedLists.filter(([citizen]) => citizen.rights?.name === rights.name)
    return own.length < TEAM_LISTS_MAX && wantedLists.length < CLIENT_LISTS_MAX - TEAM_LISTS_MAX
  }

  private tellList(): void {
    const { me, status, samples, onReply } = this.options
    const [citizen, asked] = this.wantedLists.shift() ?? []
    if (this.wantedLists.length > 0) onReply()
    if (citizen === undefined || asked === undefined) return
    if (citizen.isCongested) return citizen.reply(errorReply(asked.id, repliesUnread(me)))
    if (asked.samples)
      return citizen.reply({ type: 'status', id: asked.id, status: status(), body: encodeSamples(samples()) })
    const { rights } = citizen
    const list = this.clients.list(asked.clients ?? {}, rights?.name)
    const entries = rights === null ? this.options.access.entries : undefined
    const charter = rights === null && asked.clients?.charter ? this.options.charter?.(citizen.record) : undefined
    const body = encodeClients({ ...list, entries, charter }, CLIENT_LIST_BYTES_MAX)
    citizen.reply({ type: 'status', id: asked.id, status: rights ? statusFor(rights, status()) : status(), body })
  }

  private storeFacts(): StoreFacts | null {
    const member = this.options.member()
    if (!member?.store) return null
    const { law, watches } = member.store
    return { law, applied: member.lawKeeper.number, watchesOf: (connection) => watches.countOf(connection) }
  }

  /** The request without the leases that its citizen may not renew any more. */
  private allowed({ rights, remote }: CitizenConnection, asked: RequestMessage, store: Store | null): RequestMessage {
    if (rights === null || store === null || asked.type !== 'inquiry') return asked
    const body = store.narrowed(asked.body, rights)
    if (body === null) return asked
    this.options.onForbidden({ entry: rights.name, request: asked.type, remote })
    return { ...asked, body }
  }

  /** Null if the rights allow the request. */
  private check({ remote, version }: CitizenConnection, rights: Rights, asked: Request, store: Store | null) {
    const objection = objectionTo(asked, rights, store?.bodyRule ?? this.options.access.bodyRule)
    if (objection === null) return null
    this.options.onForbidden({ entry: rights.name, request: asked.type, remote })
    return forbidden(asked, rights, objection, version)
  }

  /** The reason to disconnect a citizen of another parliament. Null too while either parliament is unknown. */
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

const notWatchable = (): ParliamentError =>
  new ParliamentError('BAD_REQUEST', 'only the key-value law can be watched: this parliament has another')

/** A watch does not count among the open requests, since it has no single reply. */
const refuse = (citizen: CitizenConnection, { type }: Pick<Request, 'type'>, error: CitizenReply): void =>
  type === 'watch' ? citizen.push(error) : citizen.reply(error)
