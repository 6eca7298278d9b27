import {
  type AuthenticatedNetwork,
  type Clock,
  type Connection,
  type Door,
  type Listener,
  systemClock,
  type TlsCertificates,
  TlsNetwork,
  type TlsOptions,
  WebSocketNetwork,
} from '@paxon/messenger'
import {
  type Address,
  ALPHA_DEFAULT,
  Founder,
  type FounderMessage,
  type Founding,
  type FoundingMessage,
  type FoundingStatus,
  foundingBallotText,
  type Name,
} from '@paxon/synod'
import {
  BadFrame,
  CLOSE,
  checkFields,
  checkOptionsOf,
  commonVersion,
  decodeGodMessage,
  definedOf,
  encodeGodMessage,
  GOD_FRAME_BYTES_MAX,
  type GodHello,
  type GodMessage,
  isAddress,
  messageOf,
  neededNames,
  type Optional,
  type OptionNames,
  ParliamentError,
  PEER_VERSIONS,
  type RollState,
  roundTripFrom,
  VERSIONS,
} from '@paxon/wire'
import { type GodAddress, type GodSecrets, godDoor, godNetwork, listenAsGod, replaceSecrets } from './listen.ts'
import { nodeRandomHex } from './random-hex.ts'
import { timesFor } from './scaled-timeouts.ts'
import { waitUntil } from './wait.ts'

/**
 * Caps the exponential backoff when a rival god's higher ballot preempts this god's founding ballot. From the sixth
 * time on, the pause stays at 32 retry intervals.
 */
const REFUSALS_MAX = 6
/** How often a god with `isCautious` repeats the warning that `names` differs from the roll. */
const WARN_MS = 60_000
/** How many priests' addresses god keeps before evicting unused ones. Also the most rejection reasons that it keeps. */
const REMEMBERED_MAX = 64
const DISMISS_POLL_MS = 10
/** A connection with more unsent data is terminated: god sends little, so the other side is not reading. */
const BUFFERED_BYTES_MAX = 4 * GOD_FRAME_BYTES_MAX

/** What god reports to the program that runs it. */
export interface GodListener {
  /** A priest has connected. */
  onMet(hello: GodHello): void
  /** A priest has disconnected. */
  onLost(name: Name): void
  /** A parliament was founded, or the priests already had one. */
  onFounded(founding: Founding): void
  /** A priest has reported a newer roll than god knew. */
  onRoll?(roll: RollState): void
  /** No parliament can be founded until a person acts; `why` says what to do. */
  onStopped(why: string): void
  /** God received the command `down`. Must resolve once all priests have left, or reject with the error to report. */
  onDown(): Promise<void>
}

/** Options of a `God`. */
export interface GodOptions extends GodAddress {
  /** The founding priests. If empty, god founds no parliament and only relays addresses. */
  readonly names: readonly Name[]
  /** Found a parliament only while a `found` command is connected. Until then god only relays addresses. */
  readonly foundsOnCommand?: boolean | undefined
  /**
   * Set this if god may be restarted with outdated `names`. If the named priests had lost their disks, god would found
   * a second parliament with them. With this option, god first gives other priests time to connect and report the
   * existing one. It also warns while the roll differs from `names`.
   */
  readonly isCautious?: boolean | undefined
  /** `{ cert, key }`, as for a priest. Default: no TLS. {@link God.setTls} replaces them. */
  readonly tls?: TlsOptions | undefined
  /** URLs at which god is reached. Its certificate must cover their hosts. */
  readonly urls?: readonly string[] | undefined
  /** The most decrees that may be in progress at once. It is fixed at the founding. */
  readonly alpha?: number | undefined
  /** @internal The highest feature level of a founding. The simulator lowers it to test the migration of old data. */
  readonly foundingLevel?: number | undefined
  /** Gives random numbers from [0, 1); default `Math.random`. */
  readonly chance: () => number
  /**
   * Called for each connecting priest before its handshake is used. Returns a reason to reject it, or null to admit it.
   */
  readonly objection?: ((hello: GodHello) => string | null) | undefined
  /** Notified when priests connect or disconnect, and when the parliament is founded. */
  readonly listener: GodListener
}

/** Every option and listener callback is optional. Without `onDown`, the command `down` is refused. */
type GivenOptions = Optional<Omit<GodOptions, 'listener'>> & { readonly listener?: Partial<GodListener> | undefined }

const OPTIONS: OptionNames<GodOptions> = {
  names: true,
  foundsOnCommand: true,
  isCautious: true,
  tls: true,
  urls: true,
  alpha: true,
  foundingLevel: true,
  chance: true,
  objection: true,
  listener: true,
  network: true,
  host: true,
  port: true,
  secret: true,
  acceptSecrets: true,
  roundTripMs: true,
  clock: true,
  randomHex: true,
  logger: true,
  pages: true,
}

const nothing = () => {}

const withDefaults = (given: GivenOptions): Omit<GodOptions, 'listener'> & { listener: Partial<GodListener> } => ({
  names: [],
  host: '127.0.0.1',
  port: 0,
  network: new WebSocketNetwork(),
  clock: systemClock,
  chance: Math.random,
  randomHex: nodeRandomHex,
  logger: { info: nothing, warn: nothing, error: nothing },
  listener: {},
  ...definedOf(given),
})

type Done = Omit<Extract<GodMessage, { type: 'done' }>, 'type'>

/** A priest that is connected. */
interface Link {
  readonly hello: GodHello
  readonly connection: Connection
}

/**
 * Founds a parliament and tells its priests each other's addresses. God has no vote, and the priests do not need it
 * once they know each other. It stores nothing: priests report all that it needs when they connect, so a god can be
 * replaced at any time.
 */
export class God {
  private readonly options: ReturnType<typeof withDefaults>
  private readonly times: ReturnType<typeof timesFor>
  /** Random for each start, so that priests can tell two gods apart. */
  private readonly id: string
  private readonly tls: TlsNetwork
  private founder: Founder
  /** The founding priests given to `founder`. Empty while god waits for the command `found`. */
  private names: readonly Name[]
  /** The connections of `found` commands that await an answer. */
  private readonly foundCommands = new Set<Connection>()
  private readonly presence: PresenceRequests
  private readonly links = new Map<Name, Link>()
  /** Includes disconnected priests, which usually return at the same address. */
  private readonly addresses = new Map<Name, Address>()
  /** The names whose entry in `addresses` came from a rejected priest. */
  private readonly strangers = new Set<Name>()
  /** The reason for each rejected priest that has not been admitted since. */
  private readonly turnedAway = new Map<Name, string>()
  private authenticated: AuthenticatedNetwork | null = null
  private listening: Listener | null = null
  /** Cancels the timer that drives the founding. Null unless god is running. */
  private cancelBeat: (() => void) | null = null
  /** How often a founding ballot was preempted by another god's higher one. */
  private refusals = 0
  private loggedStatus = ''
  private reportedParliament: string | null = null
  /** When to log what may be wrong if priests are still missing. */
  private remindAtMs = 0
  private foundsFromMs = Number.NEGATIVE_INFINITY
  /** The latest roll that a priest has reported, and its parliament. */
  private latest: { readonly parliament: string; readonly roll: RollState } | null = null
  /** The last warning that `names` differs from the roll, and its time. */
  private warned = { text: '', at: 0 }

  /** @param given {@link GodOptions}; every option and listener callback is optional */
  constructor(given: GivenOptions) {
    checkOptionsOf('a God', given, OPTIONS)
    const options = withDefaults(given)
    this.options = options
    this.times = timesFor(roundTripFrom(options.roundTripMs))
    const { network, tls, clock, urls = [], logger } = options
    this.tls = new TlsNetwork(network, tls, { clock, urls, warn: (fields, text) => logger.warn(fields, text) })
    this.id = options.randomHex(8)
    this.names = options.foundsOnCommand === true ? [] : options.names
    this.founder = this.newFounder(this.id)
    const { presenceMs } = this.times
    this.presence = new PresenceRequests(options.clock, presenceMs, (name) => this.links.get(name)?.connection)
  }

  /**
   * Starts listening and founding a parliament.
   *
   * @throws ParliamentError USAGE if the port is not available
   */
  async enter(port = this.options.port): Promise<void> {
    this.listening = await listenAsGod({ ...this.options, network: this.network, port }, this.greet)
    this.begin()
  }

  /**
   * God's WebSocket endpoint, for a god that shares a priest's port. The priest then handles TLS and authentication.
   * Start such a god with `begin` instead of `enter`.
   *
   * @internal
   */
  get door(): Door {
    return godDoor(this.greet)
  }

  /** @internal */
  begin(): void {
    if (this.options.isCautious === true) this.foundsFromMs = this.options.clock.now() + this.times.cautionMs
    this.scheduleBeat()
    this.reportStatus()
  }

  /**
   * Replaces the options `secret` and `acceptSecrets`. Closes connections that authenticated with a removed secret.
   * @throws ParliamentError USAGE, changing nothing, if a secret is weak or god was created without one
   */
  setSecrets(secrets: GodSecrets): void {
    checkFields('the secrets of god', secrets, { secret: true, acceptSecrets: true })
    replaceSecrets(this.network, secrets)
  }

  private get network(): AuthenticatedNetwork {
    this.authenticated ??= godNetwork({ ...this.options, network: this.tls })
    return this.authenticated
  }

  /**
   * Replaces the certificate and its key. Existing connections stay open.
   * @throws ParliamentError USAGE, changing nothing, if they cannot be used
   */
  setTls(certificates: TlsCertificates): void {
    this.tls.set(certificates)
  }

  /** @internal Keeps loggers from printing this object's fields, which hold secrets and keys. */
  toJSON(): object {
    return { port: this.port }
  }

  /** @internal Like `toJSON`, for `console.log`. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return this.toJSON()
  }

  /** The port that god listens on. */
  get port(): number {
    return this.listening?.port ?? this.options.port
  }

  /** The progress of the founding. */
  get status(): FoundingStatus {
    return this.founder.status
  }

  /** The latest roll that a priest of god's parliament has reported. Null if none has. */
  get roll(): RollState | null {
    const { status, latest } = this
    return 'founding' in status && status.founding.parliament === latest?.parliament ? latest.roll : null
  }

  private get isWaiting(): boolean {
    return this.status.state === 'waiting'
  }

  /** The names of the priests that are connected. */
  get connected(): readonly Name[] {
    return [...this.links.keys()]
  }

  /**
   * The client addresses of the priests that have connected, by name. Omits disconnected priests that are not on the
   * roll.
   */
  get citizenAddresses(): ReadonlyMap<Name, string> {
    const isShown = (name: Name) => this.roll === null || this.links.has(name) || isOnRoll(this.roll, name)
    return new Map(
      [...this.addresses].filter(([name]) => isShown(name)).map(([name, { citizens }]) => [name, citizens]),
    )
  }

  /**
   * Makes a priest absent, or present again, as `parliament absent` and `present` do.
   * @throws ParliamentError BAD_REQUEST when it is not connected, OUTCOME_UNKNOWN when it does not confirm
   */
  setPresence(name: Name, present: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      this.presence.request(name, present ? 'present' : 'absent', (error, isDoubtful = false) => {
        if (error === null) resolve()
        else reject(new ParliamentError(isDoubtful ? 'OUTCOME_UNKNOWN' : 'BAD_REQUEST', error))
      })
    })
  }

  /** Tells all connected priests to shut down. Since all do, the president does not transfer leadership. */
  tellAllToLeave(): void {
    for (const { connection } of this.links.values()) send(connection, { type: 'leave', all: true })
  }

  /**
   * Tells all connected priests to shut down, and waits until they disconnect. God keeps running.
   * @throws ParliamentError OUTCOME_UNKNOWN, naming the priests that are still connected after 3 s, or more with
   * `roundTripMs`
   */
  async dismissAll(): Promise<void> {
    this.tellAllToLeave()
    const { clock } = this.options
    const { dismissMs } = this.times
    if (await waitUntil(clock, dismissMs, DISMISS_POLL_MS, () => this.links.size === 0)) return
    const left = this.connected.join(', ')
    throw new ParliamentError(
      'OUTCOME_UNKNOWN',
      `${left} did not leave within ${dismissMs} ms: see "parliament status"`,
    )
  }

  /** Stops god. The priests keep running. */
  async close(): Promise<void> {
    this.cancelBeat?.()
    this.cancelBeat = null
    const { listening } = this
    this.listening = null
    if (listening !== null) await new Promise<void>((resolve) => listening.close(resolve))
  }

  /** Calls `close` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Handles a new connection. Its first frame shows whether it is a priest or a CLI command. */
  private readonly greet = (connection: Connection): void => {
    const { helloMs } = this.times
    const cancel = this.options.clock.after(helloMs, () => connection.close(CLOSE.LATE, 'no hello came'))
    connection.onClose = cancel
    connection.onFrame = (frame) => {
      cancel()
      const message = this.read(connection, frame)
      if (message?.type === 'hello') this.admit(connection, message)
      else if (message?.type === 'command') this.obey(connection, message)
      else if (message !== null) connection.close(CLOSE.BAD_FRAME, 'the first frame is neither a hello nor a command')
    }
  }

  private admit(connection: Connection, hello: GodHello): void {
    const { name } = hello
    if (commonVersion(hello.versions) === null)
      return connection.close(CLOSE.VERSION, `this god speaks versions ${VERSIONS.join(' to ')}`)
    if (this.refuseLink({ hello, connection }, this.options.objection?.(hello) ?? null)) return this.showRefused(hello)
    this.countParliament(hello)
    if (this.refuseLink({ hello, connection })) return this.showRefused(hello)
    this.turnedAway.delete(name)
    // While this priest was rejected, its address was hidden from some priests. Forget the address, so that
    // `shareAddress` treats it as new and sends it to all.
    if (this.strangers.delete(name)) this.addresses.delete(name)
    this.links.get(name)?.connection.close(CLOSE.REPLACED, `a newer connection of ${name} took its place`)
    this.links.set(name, { hello, connection })
    connection.onFrame = (frame) => this.receive(connection, name, frame)
    connection.onClose = ({ code, reason }) => {
      if (this.links.get(name)?.connection !== connection) return
      this.links.delete(name)
      this.founder.priestDisconnected(name)
      this.presence.disconnected(name)
      this.options.logger.info({ event: 'priest lost', priest: name, code, reason }, 'disconnected from god')
      this.options.listener.onLost?.(name)
      if (this.names.includes(name))
        this.answerFound({ error: `${name} disconnected during the founding`, isDoubtful: true })
      this.reportStatus()
    }
    this.options.logger.info(
      { event: 'priest met', priest: name, birth: hello.birth, pid: hello.pid },
      'connected to god',
    )
    send(connection, { type: 'god', id: this.id, hearsAgain: true })
    this.shareAddress(name, hello.address)
    const peers = this.connected.filter((other) => other !== name)
    if (peers.length > 0)
      this.options.logger.info(
        { event: 'introduced', priest: name, peers },
        `is introduced by god to ${peers.join(', ')}: they get each other's addresses`,
      )
    this.options.listener.onMet?.(hello)
    this.heard(hello)
  }

  /**
   * A hello may show that more of the priests belong to another parliament than to the one god assumed. God then
   * switches to that one, and drops the priests and the addresses of the first. A priest that dialled such an address
   * could find its own successor there, and stop.
   */
  private countParliament(hello: GodHello): void {
    const parliamentOf = (status: FoundingStatus) => ('founding' in status ? status.founding.parliament : null)
    const before = parliamentOf(this.status)
    this.founder.toldParliament(hello)
    const staying = [...this.links].flatMap(([name, link]) => (this.refuseLink(link) ? [] : name))
    if (parliamentOf(this.status) === before) return
    for (const name of this.addresses.keys()) if (!staying.includes(name)) this.addresses.delete(name)
  }

  private heard(hello: GodHello): void {
    this.sendAll(this.founder.priestConnected(hello))
    const { status, roll: known } = this
    const { roll, founding } = hello
    const isOurs = 'founding' in status && status.founding.parliament === founding?.parliament
    const isNews = isOurs && roll !== undefined && roll !== null && (known === null || isLater(roll, known))
    if (isNews) this.latest = { parliament: status.founding.parliament, roll }
    this.reportStatus()
    if (isNews) this.options.listener.onRoll?.(roll)
  }

  /**
   * Handles the hello that a priest repeats when the roll changes. God resends the addresses, since the priest may have
   * ignored that of a new member while it was not on the roll.
   */
  private heardAgain(connection: Connection, hello: GodHello): void {
    this.links.set(hello.name, { hello, connection })
    this.countParliament(hello)
    if (this.refuseLink({ hello, connection })) return
    this.heard(hello)
    this.shareAddress(hello.name, hello.address)
  }

  /**
   * Shares a rejected priest's address if that priest is waiting to be added to the roll. The president can then dial
   * it, and report why it cannot join.
   */
  private showRefused({ name, address }: GodHello): void {
    const { roll } = this
    if (roll?.wanted.includes(name) !== true || hasSeat(roll, name) || this.links.has(name)) return
    this.strangers.add(name)
    this.shareAddress(name, address)
  }

  /**
   * Closes a priest's connection if there is a `reason` to reject it, and returns whether it did. The priest keeps
   * retrying, so the reason is logged only once.
   */
  private refuseLink({ hello, connection }: Link, reason = this.founder.strangerReason(hello)): boolean {
    if (reason === null) return false
    if (this.turnedAway.get(hello.name) !== reason)
      this.options.logger.warn(
        { event: 'turned away', priest: hello.name, remote: connection.remote },
        `is turned away: ${reason}`,
      )
    if (this.turnedAway.size >= REMEMBERED_MAX) this.turnedAway.clear()
    this.turnedAway.set(hello.name, reason)
    connection.close(CLOSE.WRONG_PARLIAMENT, reason)
    return true
  }

  private receive(connection: Connection, name: Name, frame: Uint8Array): void {
    const message = this.read(connection, frame)
    if (this.links.get(name)?.connection !== connection) return
    switch (message?.type) {
      case 'LastFoundingVote':
      case 'FoundingVoted':
      case 'FoundingRefused':
      case 'FoundingSuccess': {
        const wasWaiting = this.isWaiting
        this.sendAll(this.founder.received(name, message))
        if (!wasWaiting && this.isWaiting) this.backOff()
        return this.reportStatus()
      }
      case 'presence':
        return this.presence.changed(name, message.present)
      case 'hello':
        if (message.name === name) return this.heardAgain(connection, message)
        return connection.close(CLOSE.BAD_FRAME, `${name} does not say hello as ${message.name}`)
      case undefined:
        return
      default:
        connection.close(CLOSE.BAD_FRAME, `a priest does not say ${message?.type} here`)
    }
  }

  /** Runs a CLI command and answers once. */
  private obey(connection: Connection, { command, name, names = [] }: Extract<GodMessage, { type: 'command' }>): void {
    connection.onFrame = () => connection.close(CLOSE.BAD_FRAME, 'one command a connection')
    connection.onClose = () => {}
    if (command === 'found') return this.found(connection, names)
    const answer = (error: string | null, isDoubtful = false) =>
      send(connection, { type: 'done', error, ...(isDoubtful ? { isDoubtful } : {}) })
    this.options.logger.info({ event: 'command', command, priest: name }, this.commandText(command, name))
    if (command === 'down') {
      const { listener } = this.options
      if (listener.onDown === undefined) return answer('this god ends no priests: send each of them SIGTERM')
      listener.onDown().then(
        () => answer(null),
        (error: unknown) => answer(messageOf(error), true),
      )
    } else if (name === undefined) answer(`${command} needs the name of a priest`)
    else this.presence.request(name, command, answer)
  }

  /**
   * Handles the command `found`. God tries to found only while the command's connection is open. If priests are
   * missing, it refuses rather than waits. Otherwise the caller could vanish unnoticed, and god might found a
   * parliament days later.
   */
  private found(connection: Connection, expected: readonly Name[]): void {
    const refusal = this.refusalToFound(expected)
    if (refusal !== null) return send(connection, { type: 'done', ...refusal })
    this.foundCommands.add(connection)
    connection.onClose = () => {
      if (this.foundCommands.delete(connection) && this.foundCommands.size === 0) this.replaceFounder([])
    }
    if (this.foundCommands.size === 1 && !('founding' in this.status)) this.replaceFounder(this.options.names)
    this.reportStatus()
  }

  private refusalToFound(expected: readonly Name[]): Done | null {
    const { names, foundsOnCommand } = this.options
    if (foundsOnCommand !== true) return { error: 'this god founds no parliament on command: use "parliament serve"' }
    if (String([...names].sort()) !== String([...expected].sort()))
      return { error: `its charter names ${names.join(', ')}: give every machine the same charter, and restart it` }
    const missing = names.filter((name) => !this.links.has(name))
    if (missing.length === 0 || 'founding' in this.status) return null
    return { error: `${missing.join(', ')} did not connect to it: see the log there`, isEarly: true }
  }

  /**
   * Answers all pending `found` commands. On an error, the founding attempt is abandoned. That is safe: as in any Paxos
   * ballot, the next attempt adopts the votes already cast.
   */
  private answerFound(done: Done): void {
    if (this.foundCommands.size === 0) return
    for (const connection of this.foundCommands) send(connection, { type: 'done', ...done })
    this.foundCommands.clear()
    if (done.error !== null) this.replaceFounder([])
  }

  /** The new `Founder` gets a fresh id, so that it never reuses a ballot of the previous one. */
  private replaceFounder(names: readonly Name[]): void {
    this.names = names
    this.refusals = 0
    this.founder = this.newFounder(this.options.randomHex(8))
    for (const { hello } of this.links.values()) this.founder.toldParliament(hello)
    this.sendAll([...this.links.values()].flatMap(({ hello }) => this.founder.priestConnected(hello)))
  }

  private newFounder(god: string): Founder {
    const { randomHex, clock, alpha = ALPHA_DEFAULT, foundingLevel: latestLevel = PEER_VERSIONS[1] } = this.options
    const mayFound = () => clock.now() >= this.foundsFromMs
    return new Founder({ names: this.names, god, parliament: randomHex(16), alpha, latestLevel, mayFound })
  }

  /**
   * Returns the log text for a command; the log prefixes the priest's name. A priest that is not connected may not even
   * exist.
   */
  private commandText(command: string, name: Name | undefined): string {
    if (name === undefined) return `received the command "${command}"`
    return this.links.has(name) ? `is to become ${command}` : `is not connected, so that it cannot become ${command}`
  }

  /** Stores a priest's address and sends that priest the address list. If the list changed, all priests get it. */
  private shareAddress(name: Name, address: Address): void {
    const before = this.addresses.get(name)
    if (before === undefined) this.makeRoom()
    const isNew = isAddress(address) && (before?.peer !== address.peer || before.citizens !== address.citizens)
    if (isNew) this.addresses.set(name, address)
    // Leave out the addresses of disconnected non-members. Do so only while a member is connected, since otherwise
    // god's copy of the roll may be outdated.
    const stale = this.roll?.seats.some((seat) => this.links.has(seat.name)) === true ? this.unusedNames() : []
    for (const [other, { hello, connection }] of this.links)
      if (isNew || other === name) send(connection, { type: 'addresses', addresses: this.addressesFor(hello, stale) })
  }

  /**
   * Returns the addresses to send to one priest. A priest without a parliament does not get those of rejected priests,
   * since it joins the parliament of the first peer it meets.
   */
  private addressesFor({ founding }: GodHello, stale: readonly Name[]): Record<string, Address> {
    const isShown = (name: Name) => !stale.includes(name) && (founding !== null || !this.strangers.has(name))
    return Object.fromEntries([...this.addresses].filter(([name]) => isShown(name)))
  }

  /** Evicts the oldest unused address if there are too many. The connection limit bounds the rest. */
  private makeRoom(): void {
    const [unused] = this.addresses.size < REMEMBERED_MAX ? [] : this.unusedNames()
    if (unused === undefined) return
    this.strangers.delete(unused)
    this.addresses.delete(unused)
  }

  /** Returns the disconnected priests whose addresses are not needed, oldest first. */
  private unusedNames(): Name[] {
    const { roll } = this
    const needed = roll === null ? new Set(this.options.names) : neededNames(roll)
    return [...this.addresses.keys()].filter((name) => !this.links.has(name) && !needed.has(name))
  }

  private sendAll(messages: readonly FounderMessage[]): void {
    for (const { to, message } of messages) {
      const link = this.links.get(to)
      if (link !== undefined) send(link.connection, message)
    }
  }

  /**
   * Logs the founding status and notifies the listener, once per change. Also called periodically, to drive `remind`.
   */
  private reportStatus(): void {
    const { status } = this.founder
    const text = statusText(status, this.names, this.roll)
    if (status.state === 'founded') this.answerFound({ error: null })
    else if (status.state === 'stopped' || status.state === 'lost') this.answerFound({ error: text })
    if (status.state === 'founded') this.warnOfNames(this.roll?.seats ?? status.founding.roll)
    if (text === this.loggedStatus) return this.remind(status)
    this.loggedStatus = text
    const { logger, listener, clock } = this.options
    this.remindAtMs = clock.now() + this.times.missingMs
    if (status.state === 'stopped') logger.error({ event: 'founding stopped' }, text)
    else if (status.state === 'lost') logger.error({ event: 'parliament lost' }, text)
    else logger.info({ event: 'founding', state: status.state }, text)
    if (status.state === 'founded' && status.founding.parliament !== this.reportedParliament)
      listener.onFounded?.(status.founding)
    this.reportedParliament = status.state === 'founded' ? status.founding.parliament : null
    if (status.state === 'stopped') listener.onStopped?.(status.why)
  }

  private warnOfNames(seats: readonly { readonly name: Name }[]): void {
    const { names, isCautious, foundsOnCommand, clock, logger } = this.options
    if (isCautious !== true || foundsOnCommand === true || names.length === 0) return
    const unnamed = seats.map(({ name }) => name).filter((name) => !names.includes(name))
    const unseated = names.filter((name) => !seats.some((seat) => seat.name === name))
    const text = [
      ...(unnamed.length === 0
        ? []
        : [
            `--found leaves out ${unnamed.join(', ')}, so after a lost disk this god could found a second parliament: start it without --found`,
          ]),
      ...(unseated.length === 0
        ? []
        : [`the roll has no seat for ${unseated.join(', ')}, and --found gives none: "parliament roll add" does`]),
    ].join('; ')
    const isRepeated = text === this.warned.text && (unnamed.length === 0 || clock.now() - this.warned.at < WARN_MS)
    if (text === '' || isRepeated) return
    this.warned = { text, at: clock.now() }
    logger.warn({ event: 'other roll', unnamed, unseated }, text)
  }

  /** Logs what to do about missing priests, once for each change of who is missing. */
  private remind(status: FoundingStatus): void {
    const { logger, clock } = this.options
    if (status.state !== 'waiting' || status.missing.length === 0 || clock.now() < this.remindAtMs) return
    this.remindAtMs = Number.POSITIVE_INFINITY
    logger.warn({ event: 'founding waits' }, missingText(status.missing))
  }

  /**
   * Backs off exponentially after another god's higher ballot. With fixed delays, two gods could preempt each other
   * forever when the priests' disks are slow.
   */
  private backOff(): void {
    this.refusals = Math.min(REFUSALS_MAX, this.refusals + 1)
    this.cancelBeat?.()
    if (this.cancelBeat !== null) this.scheduleBeat(2 ** (this.refusals - 1))
  }

  private scheduleBeat(beats = 1): void {
    const { clock, chance } = this.options
    this.cancelBeat = clock.after(this.times.foundingBeatMs * (1 + chance()) * beats, () => {
      this.sendAll(this.founder.beat())
      this.reportStatus()
      this.scheduleBeat()
    })
  }

  /** Decodes a frame. If it is malformed, closes the connection and returns null. */
  private read(connection: Connection, frame: Uint8Array): GodMessage | null {
    try {
      return decodeGodMessage(frame)
    } catch (error) {
      if (!(error instanceof BadFrame)) throw error
      this.options.logger.warn({ event: 'bad frame', remote: connection.remote }, error.message)
      connection.close(CLOSE.BAD_FRAME, error.message)
      return null
    }
  }
}

const hasSeat = ({ seats }: RollState, name: Name): boolean => seats.some((seat) => seat.name === name)

const isOnRoll = (roll: RollState, name: Name): boolean => roll.wanted.includes(name) || hasSeat(roll, name)

const isLater = (roll: RollState, than: RollState): boolean =>
  roll.changedAt > than.changedAt || (roll.changedAt === than.changedAt && roll.isSettled && !than.isSettled)

function send(connection: Connection, message: GodMessage | FoundingMessage): void {
  if (connection.bufferedBytes > BUFFERED_BYTES_MAX) connection.terminate()
  else connection.send(encodeGodMessage(message))
}

/**
 * Called once, with null on success or else the reason. `isDoubtful` means that the change may have happened anyway, or
 * may still happen.
 */
type PresenceAnswer = (error: string | null, isDoubtful?: boolean) => void

interface PresenceRequest {
  readonly name: Name
  readonly present: boolean
  readonly answer: PresenceAnswer
}

/** Tracks requests to make a priest absent or present until that priest confirms. */
class PresenceRequests {
  private readonly clock: Clock
  private readonly answerMs: number
  private readonly connectionOf: (name: Name) => Connection | undefined
  private readonly pending = new Set<PresenceRequest>()

  constructor(clock: Clock, answerMs: number, connectionOf: (name: Name) => Connection | undefined) {
    this.clock = clock
    this.answerMs = answerMs
    this.connectionOf = connectionOf
  }

  request(name: Name, what: 'absent' | 'present', answer: PresenceAnswer): void {
    const connection = this.connectionOf(name)
    if (connection === undefined) return answer(`no priest ${name} is connected to god: see "parliament status"`)
    const cancelTimeout = this.clock.after(this.answerMs, () => {
      this.pending.delete(request)
      answer(`${name} did not answer within ${this.answerMs} ms: see its log`, true)
    })
    const request: PresenceRequest = {
      name,
      present: what === 'present',
      answer: (error, isDoubtful) => {
        cancelTimeout()
        this.pending.delete(request)
        answer(error, isDoubtful)
      },
    }
    this.pending.add(request)
    connection.send(encodeGodMessage({ type: what }))
  }

  /** Resolves the requests that match the presence a priest has reported. */
  changed(name: Name, present: boolean): void {
    for (const request of this.pending) if (request.name === name && request.present === present) request.answer(null)
  }

  disconnected(name: Name): void {
    for (const request of this.pending)
      if (request.name === name) request.answer(`${name} disconnected before it answered: try again`, true)
  }
}

/** Formats the founding status for the log. */
function statusText(status: FoundingStatus, names: readonly Name[], roll: RollState | null): string {
  switch (status.state) {
    case 'waiting':
      if (names.length === 0) return 'no priests are named: this god passes addresses on, and founds nothing'
      return status.missing.length === 0
        ? 'all named priests are connected: a founding ballot begins unless they, or others, turn out to have a parliament'
        : `waiting for ${status.missing.join(', ')}: a new parliament needs all of them, and one that exists goes on without them`
    case 'trying':
      return `founding ballot ${foundingBallotText(status.ballot)}: asking all priests for their last votes (NextBallot)`
    case 'polling':
      return `founding ballot ${foundingBallotText(status.ballot)}: asking all priests to vote (BeginBallot)`
    case 'founded':
      return `parliament ${status.founding.parliament} has the priests ${(roll?.seats ?? status.founding.roll).map((seat) => seat.name).join(', ')}`
    case 'lost':
      return (
        `no ledger of parliament ${status.founding.parliament} is left: all its priests have come back without one. If ` +
        'their disks are only missing, mount them and start the priests again; if there is a backup, end all of them and use ' +
        '"parliament restore"; else restart god, which founds an empty parliament'
      )
    case 'stopped':
      return status.why
  }
}

const missingText = (missing: readonly Name[]): string =>
  `still waiting for ${missing.join(', ')} to connect to this god: start them with its address (--god). If they run ` +
  'with another god, start every priest with the addresses of all gods, or keep one god only'
