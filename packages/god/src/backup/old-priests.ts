import { once } from 'node:events'
import { connect } from 'node:net'
import type { Address, Name, Roll } from '@paxon/synod'
import { ParliamentError, says } from '@paxon/wire'
import { type Access, askPatiently } from '../ask-priest.ts'

// Checks whether the old parliament is still running before `refound` creates a second one.

/** Enough for a handshake and a reply at the longest configurable round-trip time. */
const ANSWER_MS = 20_000

interface OldParliament {
  readonly parliament: string
  readonly rolls: readonly Roll[]
  /**
   * A list, because ledgers may record different addresses for one priest, and priests may share a load balancer's
   * address.
   */
  readonly addresses: readonly (readonly [Name, Address])[]
  /** The priests that the user has declared not to be running. */
  readonly gone: readonly string[]
}

/** Reports whether a process is listening on the port of `url`. */
type PortCheck = (url: string) => Promise<boolean>

/**
 * The result of probing a priest. `mute`: a process listens but does not identify itself. `unreached`: the machine did
 * not respond.
 */
interface Sighting {
  readonly name: Name
  readonly state: 'voter' | 'learner' | 'mute' | 'unreached' | 'gone'
  readonly hearsPresident?: boolean
}

/** @throws ParliamentError USAGE if a majority of any of the rolls is running, or may just be too busy to answer */
export async function requireNoMajorityRunning(old: OldParliament, access: Access, isTaken: PortCheck) {
  const { parliament, rolls, addresses, gone } = old
  const places = addresses.flatMap(([name, { citizens, peer }]) => [citizens, peer].map((url) => ({ name, url })))
  const distinct = new Map(places.map((place) => [`${place.name} ${place.url}`, place]))
  const seen = await Promise.all([...distinct.values()].map((place) => lookAt(place, parliament, access, isTaken)))
  const named = (...states: Sighting['state'][]) =>
    [...new Set(seen.filter(({ state }) => states.includes(state)).map(({ name }) => name))].sort()
  const rollsWith = (names: readonly Name[]) =>
    rolls.filter((roll) => roll.isMajority(names.reduce((set, name) => set | roll.seatNamed(name), 0))).length
  const running = named('voter', 'learner')
  const majorities = seen.some(({ hearsPresident }) => hearsPresident) ? rolls.length : rollsWith(named('voter'))
  const advice =
    majorities === rolls.length
      ? 'start a lost priest again with an empty folder, and it learns from them'
      : 'the roll was being changed, so they may not be enough; if no write passes, stop them and give their folders too'
  if (majorities > 0)
    throw usage(`a majority of this parliament is running (${running.join(', ')} answered): ${advice}`)
  const isInDoubt = (name: Name) => !running.includes(name) && !gone.includes(name)
  const mute = named('mute').filter(isInDoubt)
  if (rollsWith([...named('voter'), ...mute]) > 0)
    throw usage(
      `a majority of this parliament may be running, since the ports of ${mute.join(', ')} are open and gave no answer in ${ANSWER_MS / 1_000} s: stop these priests, or name them in the option \`gone\` if only a proxy is left there`,
    )
  return { running, unreached: named('mute', 'unreached').filter(isInDoubt) }
}

/**
 * Probes one address.
 *
 * @throws ParliamentError USAGE if the priest there has another secret, or TLS fails
 */
async function lookAt(
  { name, url }: { readonly name: Name; readonly url: string },
  parliament: string,
  access: Access,
  isTaken: PortCheck,
): Promise<Sighting> {
  const answer = await askPatiently(url, access, ANSWER_MS)
  const { welcome, reply, secretError, handshakeError } = answer
  if (handshakeError !== undefined)
    throw usage(
      `something runs where a priest of this parliament was, and has to be asked or ended first: ${handshakeError}`,
    )
  if (secretError !== null)
    throw usage(
      `a priest is running where one of this parliament was, and does not know this secret (${secretError}): give the --secret-file of the parliament, or end that priest first`,
    )
  // A priest disconnected by `parliament absent` is running, but reports no status. To be safe, count it as a voter.
  if (answer.isAbsent) return { name, state: 'voter' }
  if (welcome?.parliament === parliament) {
    const status = reply?.type === 'status' ? reply.status : null
    // Every priest reports the role `learner` until it has read its ledger.
    const state = status?.role === 'learner' && !says('opening-ledger', status.why) ? 'learner' : 'voter'
    return { name: welcome.name, state, hearsPresident: status?.president != null }
  }
  if (answer.isLate) return { name, state: welcome !== null || (await isTaken(url)) ? 'mute' : 'unreached' }
  return { name, state: welcome !== null || answer.failure?.kind === 'refused' ? 'gone' : 'unreached' }
}

const CONNECT_MS = 4_000

/** Tells a busy or frozen process, whose kernel still accepts TCP connections, from a dead machine. */
export const acceptsConnections: PortCheck = (url) => {
  const { protocol, hostname, port } = new URL(url)
  const socket = connect(Number(port || (protocol === 'wss:' ? 443 : 80)), hostname.replace(/^\[|\]$/g, ''))
  return once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS) })
    .then(() => true)
    .catch(() => false)
    .finally(() => socket.destroy())
}

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
