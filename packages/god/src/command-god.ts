import {
  AuthenticatedNetwork,
  type Clock,
  type Connection,
  type Network,
  nodeMac,
  type Secret,
  systemClock,
  type TlsTrust,
  trusting,
  WebSocketNetwork,
} from '@paxon/messenger'
import { isName, type Name, nameOf } from '@paxon/synod'
import {
  BadFrame,
  badRequest,
  CLOSE,
  checkMs,
  checkOptionsOf,
  cleanText,
  decodeGodMessage,
  definedOf,
  encodeGodMessage,
  GOD_FRAME_BYTES_MAX,
  type GodMessage,
  isAddress,
  nameValue,
  type OptionNames,
  ParliamentError,
} from '@paxon/wire'
import { nodeRandomHex } from './random-hex.ts'

/** A command for a running god. */
export interface GodCommand {
  /** God's address, `ws://host:port`. */
  readonly url: string
  /**
   * `down` stops all priests; `absent` cuts one off from peers and citizens; `present` reconnects it. `found` creates
   * the parliament, if god has `foundsOnCommand`.
   */
  readonly command: 'down' | 'absent' | 'present' | 'found'
  /** The founders, for `found`. */
  readonly names?: readonly Name[] | undefined
  /** The priest, for `absent` and `present`. */
  readonly name?: Name | undefined
  /** How long the whole call may take. */
  readonly deadlineMs: number
  /** The part of `deadlineMs` allowed for connecting to god. Default: all of it. */
  readonly reachMs?: number | undefined
  readonly network: Network
  readonly clock: Clock
  /** The secret that god requires. Default: none. */
  readonly secret?: Secret | undefined
  /** For `wss://`: the certificate authorities to trust, as in the client's options. */
  readonly tls?: TlsTrust | undefined
  /** Returns this many random bytes, as hex digits. */
  readonly randomHex: (bytes: number) => string
}

const COMMAND_OPTIONS: OptionNames<GodCommand> = {
  url: true,
  command: true,
  names: true,
  name: true,
  deadlineMs: true,
  reachMs: true,
  network: true,
  clock: true,
  secret: true,
  tls: true,
  randomHex: true,
}

/**
 * Sends god a command and waits until it is done.
 * @throws ParliamentError USAGE for a weak secret; UNREACHABLE; WRONG_SECRET; BAD_REQUEST if god refuses;
 * OUTCOME_UNKNOWN if god does not report the result in time
 */
export async function commandGod(options: GodCommand): Promise<void> {
  checkOptionsOf('commandGod', options, COMMAND_OPTIONS)
  const { url, deadlineMs, reachMs = deadlineMs, clock, randomHex, secret = null } = options
  const network = new AuthenticatedNetwork(trusting(options.network, options.tls, clock), {
    secret,
    clock,
    randomHex,
    mac: nodeMac,
  })
  const dial = { url, door: 'god', timeoutMs: reachMs, maxFrameBytes: GOD_FRAME_BYTES_MAX } as const
  const endMs = clock.now() + deadlineMs
  return new Promise((resolve, reject) => {
    const fail = (why: string) =>
      reject(new ParliamentError('UNREACHABLE', `no god answers at ${url} (${why}): start it, or check its address`))
    const cancelDial = network.dial(dial, (connection, failure) => {
      cancelTimeout()
      if (connection !== null) return sendCommand(connection, options, endMs - clock.now(), { resolve, reject })
      if (failure?.kind === 'unproved') return reject(wrongSecret(failure.message))
      if (failure?.kind === 'tls') return reject(new ParliamentError('UNREACHABLE', failure.message))
      fail(`${failure?.message}`)
    })
    // The dial's `timeoutMs` applies separately to connecting and to authenticating, so enforce the total here.
    const cancelTimeout = clock.after(reachMs, () => {
      cancelDial()
      fail(`no answer in ${reachMs} ms`)
    })
  })
}

function sendCommand(
  connection: Connection,
  { command, name, names, deadlineMs, clock }: GodCommand,
  leftMs: number,
  { resolve, reject }: { readonly resolve: () => void; readonly reject: (error: ParliamentError) => void },
): void {
  const unknown = (why: string) => reject(new ParliamentError('OUTCOME_UNKNOWN', `god ${why}: see "parliament status"`))
  const cancelTimeout = clock.after(leftMs, () => {
    unknown(`did not say within ${deadlineMs} ms whether "${command}" was done`)
    connection.terminate()
  })
  connection.onClose = ({ code, reason }) => {
    cancelTimeout()
    if (code === CLOSE.UNPROVED) return reject(wrongSecret(`${connection.remote}: ${reason}`))
    unknown(`closed the connection before it said whether "${command}" was done`)
  }
  connection.onFrame = (frame) => {
    const done = readDone(frame)
    if (done === null) return
    if (done.error === null) resolve()
    else if (done.isEarly) reject(new ParliamentError('UNREACHABLE', done.error))
    else reject(new ParliamentError(done.isDoubtful ? 'OUTCOME_UNKNOWN' : 'BAD_REQUEST', done.error))
    cancelTimeout()
    connection.close(1000, 'done')
  }
  connection.send(encodeGodMessage({ type: 'command', command, ...definedOf({ name, names: names && [...names] }) }))
}

const wrongSecret = (why: string) => new ParliamentError('WRONG_SECRET', why)

/** Decodes a `done` message. Returns null for anything else, since a newer god may send more types. */
function readDone(frame: Uint8Array): Extract<GodMessage, { type: 'done' }> | null {
  try {
    const message = decodeGodMessage(frame)
    return message.type === 'done' ? message : null
  } catch (error) {
    if (error instanceof BadFrame) return null
    throw error
  }
}

const DEADLINE_MS = 5_000
/** The longest delay that a timer supports. */
const DEADLINE_MS_MAX = 2 ** 31 - 1

/** Options for {@link setPresence}. */
export interface PresenceOptions {
  /** God's address, `ws://host:port`. */
  readonly god: string
  /** The priest's name. */
  readonly name: string
  /** False cuts the priest off from peers and citizens, so that only god reaches it; true reconnects it. */
  readonly present: boolean
  /** The secret that god requires. Default: none. */
  readonly secret?: Secret | undefined
  /** For `wss://`: the certificate authorities to trust, as in the client's options. */
  readonly tls?: TlsTrust | undefined
  /** How long the call may take; default 5,000. */
  readonly deadlineMs?: number | undefined
  /** The part of `deadlineMs` allowed for connecting to god. Default: all of it. */
  readonly reachMs?: number | undefined
}

const PRESENCE_OPTIONS: OptionNames<PresenceOptions> = {
  god: true,
  name: true,
  present: true,
  secret: true,
  tls: true,
  deadlineMs: true,
  reachMs: true,
}

/**
 * Cuts a priest off from its peers and clients, or reconnects it, to test how a parliament copes. Resolves once the
 * priest confirms.
 * @example await setPresence({ god: 'ws://127.0.0.1:4700', name: 'beta', present: false })
 * @throws ParliamentError BAD_REQUEST for an invalid or misspelt option, before anything is sent; others as
 * {@link commandGod}
 */
export async function setPresence(options: PresenceOptions): Promise<void> {
  checkOptionsOf('setPresence', options, PRESENCE_OPTIONS)
  const { god, name, present, deadlineMs = DEADLINE_MS, ...known } = options
  const url = typeof god === 'string' ? cleanText(god) : ''
  if (!isAddress({ peer: url, citizens: url }))
    throw badRequest(`god is ${nameValue(god)}: give its address, such as ws://127.0.0.1:4700.`)
  if (typeof name !== 'string' || !isName(name))
    throw badRequest(`name is ${nameValue(name)}: give the name of a priest.`)
  if (typeof present !== 'boolean') throw badRequest(`present is ${nameValue(present)}: give true or false.`)
  checkMs('deadlineMs', deadlineMs, DEADLINE_MS_MAX)
  if (known.reachMs !== undefined) checkMs('reachMs', known.reachMs, DEADLINE_MS_MAX)
  await commandGod({
    ...known,
    url,
    command: present ? 'present' : 'absent',
    name: nameOf(name),
    deadlineMs,
    network: new WebSocketNetwork(),
    clock: systemClock,
    randomHex: nodeRandomHex,
  })
}
