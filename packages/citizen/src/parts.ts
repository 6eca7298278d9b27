import {
  AuthenticatedNetwork,
  type Clock,
  hexOf,
  inBackground,
  missingMacReason,
  platformMac,
  type Secret,
  systemClock,
  thisProgram,
  trusting,
  WebSocketNetwork,
} from '@paxon/messenger'
import { type ClientWords, clientWord, LEASES_NAMED_MAX, ParliamentError, RELEASE, roundTripFrom } from '@paxon/wire'
import { Caller } from './calls/caller.ts'
import { AddressBook, addressesFrom } from './connection/addresses.ts'
import { LastSeen } from './connection/last-seen.ts'
import type { Introduction } from './connection/priest-connection.ts'
import type { SearchOptions } from './connection/priest-search.ts'
import { vital } from './deadline.ts'
import { closedError } from './errors.ts'
import { RELAYED } from './internal-options.ts'
import { KeyQueues } from './keys/key-queues.ts'
import { NamedCalls } from './law-client.ts'
import { LeaseRenewer } from './locks/lease-renewer.ts'
import { LockTaker } from './locks/locks.ts'
import { OnceQueues } from './locks/once-queues.ts'
import { WebLockManager, type WebLocks } from './locks/web-locks.ts'
import { type CitizenOptions, checkCitizenOptions, deadlineFrom, parliamentFrom, withPriestHere } from './options.ts'
import { OrderlyEnd } from './orderly-end.ts'
import { timesFor } from './scaled-timeouts.ts'
import { withSharedTimers } from './shared-timers.ts'
import { latestDecree, OpenWatches } from './watches/watch.ts'
import { WatchFeed } from './watches/watch-feed.ts'

/** The internal components of a citizen. */
export interface Parts {
  readonly calls: Caller
  readonly end: OrderlyEnd
  readonly search: SearchOptions
  readonly clock: Clock
  readonly tls: ReturnType<typeof trusting>
  readonly leases: LeaseRenewer
  readonly locks: LockTaker
  readonly named: NamedCalls
  readonly keyQueues: KeyQueues
  readonly onceQueues: OnceQueues
  readonly chance: () => number
  readonly watches: OpenWatches
  readonly randomHex: (bytes: number) => string
  /** The secret to authenticate with. Null if there is none, or the priest is in-process and requires none. */
  readonly secret: Secret | null
}

/** Checks the options of a citizen, and builds its parts. Nothing connects yet. */
export function partsFor(given: CitizenOptions): Parts {
  checkCitizenOptions(given)
  const options = withPriestHere(given)
  const clock = options.clock ? withTimersInBackground(options.clock) : usualClock
  const { at, chance = Math.random, learn = true, spread = true, followRestore = false } = options
  const times = timesFor(roundTripFrom(options.roundTripMs))
  const { deadlineMs: givenMs = times.deadlineMs } = options
  const defaultMs = deadlineFrom(givenMs)
  const lastSeen = new LastSeen(parliamentFrom(options.parliament))
  const book = new AddressBook(addressesFrom(at))
  const { secret = null, randomHex = platformRandomHex } = options
  const lack = secret === null ? null : missingMacReason()
  if (lack !== null) throw new ParliamentError('USAGE', lack)
  const tls = trusting(options.network ?? new WebSocketNetwork(), options.tls, clock)
  const network = new AuthenticatedNetwork(tls, { secret, clock, randomHex, mac: platformMac })
  const introduce = (): Introduction => {
    const kept = leases.ids.slice(0, LEASES_NAMED_MAX)
    return { client: wordsFor(options), leases: kept.length > 0 ? kept : undefined }
  }
  const first = spread ? chance() : 0
  const isRelay = RELAYED in given
  const search = { network, clock, times, chance, first, learn, followRestore, isRelay, book, lastSeen, introduce }
  const calls = new Caller(search, defaultMs, options.failFast)
  const { deadlineMs, inquiry, list } = calls
  const feed = new WatchFeed(search, calls.pending, () => latestDecree(inquiry, vital()))
  const watches = new OpenWatches({ feed, clock, times, deadlineMs, inquiry, list, lastSeen })
  const leases: LeaseRenewer = new LeaseRenewer(calls, clock, (lease, lock) => locks.unclaimed(lease, lock))
  const locks = new LockTaker(calls, clock, leases, watches, randomHex)
  lastSeen.onForgotten(() => leases.parliamentReplaced())
  const end = new OrderlyEnd(clock)
  const named = new NamedCalls(calls, search, end)
  const ofKeys = { keyQueues: new KeyQueues(), onceQueues: new OnceQueues(clock) }
  return { calls, end, named, search, clock, tls, leases, locks, ...ofKeys, chance, watches, randomHex, secret }
}

/**
 * Returns how the client describes itself to priests. With a custom clock, host, process id and default name are
 * omitted, since a run in virtual time must be identical on every machine.
 */
function wordsFor({ name, clock }: CitizenOptions): ClientWords | undefined {
  if (name === false || (clock !== undefined && !name)) return undefined
  const program = clock === undefined ? thisProgram() : {}
  return { ...program, name: clientWord(name || program.name) ?? undefined, release: RELEASE }
}

/**
 * Shuts the citizen down gracefully. @param refuseWith receives a closed `Caller`, which rejects the program's further
 * calls
 */
export function endInOrder(parts: Parts, refuseWith: (closed: Caller) => void): Promise<void> {
  const { calls, leases, watches, search, end } = parts
  return end.afterBatches(Math.min(calls.deadlineMs(), calls.times().deadlineMs), (leftMs) => {
    leases.abortAll(closedError('none'))
    watches.close()
    const closed = new Caller(search, calls.deadlineMs())
    refuseWith(closed)
    closed.close()
    return end.run(calls.pending, leases, leftMs)
  })
}

export const webLocksOf = (
  { locks, clock, calls, randomHex }: Parts,
  list: ConstructorParameters<typeof WebLockManager>[0]['list'],
): WebLocks =>
  new WebLockManager({
    locks,
    list,
    clock,
    deadlineMs: calls.deadlineMs(),
    times: calls.times(),
    clientId: randomHex(16),
  })

/**
 * Wraps a clock so that its timers do not inherit the caller's async context. One timer may serve many calls, and must
 * not run in the context of whichever call set it.
 */
const withTimersInBackground = (clock: Clock): Clock => ({
  now: () => clock.now(),
  eventLoop: clock.eventLoop,
  ...(clock.wallNow && { wallNow: clock.wallNow.bind(clock) }),
  after: (ms, call) => inBackground(() => clock.after(ms, call)),
})

const usualClock = withSharedTimers(withTimersInBackground(systemClock))

const platformRandomHex = (bytes: number): string => hexOf(globalThis.crypto.getRandomValues(new Uint8Array(bytes)))
