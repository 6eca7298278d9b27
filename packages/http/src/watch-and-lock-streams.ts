import { type Citizen, type Page, RELAYED, type WatchEvent, type Watched, type WatchOptions } from '@paxon/citizen'
import { jsonLine } from '@paxon/law'
import type { HttpHost } from '@paxon/priest'
import { badRequest, cursorOf, KEEP_STATE_MS, ParliamentError, placeOf } from '@paxon/wire'
import { Readings } from './history-and-past.js'
import type { HttpLimits } from './limits.js'
import type { OpenRequest } from './open-request.js'
import { type Peers, Relays } from './relays.js'

/** How often the door looks whether its priest hears a president, while it has streams, ms. */
const LOOK_MS = 100
/** A reader is behind if it has not taken what was written within this time, ms. */
const STALL_MS = 50

type Events = AsyncIterableIterator<WatchEvent, undefined>

/** Why a watch of the door has ended, and where the next one goes on. */
type Stop = { readonly place: WatchOptions['after'] } & (
  | { readonly why: 'paused' | 'caught up' | 'gap' }
  | { readonly why: 'long state'; readonly parliament: string | null }
  | { readonly why: 'lacking'; readonly peers: Peers }
)

/** The watches of the door. Each is written only as fast as it is read. */
export class Streams {
  readonly readings: Readings
  private readonly host: HttpHost
  private readonly limits: HttpLimits
  private readonly open = new Set<OpenRequest>()
  private readonly relays: Relays
  private cancelLook: () => void = () => {}

  constructor(host: HttpHost, limits: HttpLimits) {
    this.host = host
    this.limits = limits
    this.relays = new Relays(host)
    this.readings = new Readings(host, limits, this.relays)
  }

  get size(): number {
    return this.open.size
  }

  /** @throws ParliamentError why the stream has not begun, or has ended */
  async serve(request: OpenRequest, citizen: Citizen, what: Watched, given: WatchOptions): Promise<void> {
    const { signal } = request
    const options = { ...given, [RELAYED]: true }
    const watch = (after: WatchOptions['after']) => citizen.watch(what, { ...options, after, signal })
    // This checks the arguments. Nothing is watched before the first event is asked for.
    let events = watch(options.after)
    await tryOut(citizen, what, options)
    signal.throwIfAborted()
    request.beginStream(true)
    if (request.isHead) return request.endStream()
    if (this.open.size === 0) this.look(this.host.clock.now())
    this.open.add(request)
    const { record } = request.caller
    if (record) record.watches += 1
    try {
      for (let place = options.after; !signal.aborted; events = watch(place)) {
        const stop = await this.writeEvents(request, events, place, (event, after) => this.stopHere(event, after))
        place = stop.place
        if (stop.why === 'lacking')
          place = await this.catchUpAt(stop.peers, request, citizen, what, { ...options, after: place })
        if (stop.why === 'long state')
          place = await writeState(request, citizen, what, { ...stop, clock: this.host.clock })
      }
      throw signal.reason
    } finally {
      if (record) record.watches -= 1
      this.open.delete(request)
      if (this.open.size === 0) this.cancelLook()
    }
  }

  private stopHere(event: WatchEvent, place: WatchOptions['after']): Stop | null {
    if (event.kind !== 'state') return null
    const after = place === undefined ? null : (placeOf(place)?.decree ?? null)
    const peers = after === null ? null : this.host.peersFor(after)
    if (peers !== null) return { why: 'lacking', place, peers }
    return event.more ? { why: 'long state', place, parliament: placeOf(event.cursor)?.parliament ?? null } : null
  }

  /**
   * Writes the changes that only other priests have, since the reader may know no other address. This priest has
   * accepted the same watch, so the reader has the right to it.
   * @returns where this priest goes on; undefined for the state
   */
  private catchUpAt(peers: Peers, request: OpenRequest, caller: Citizen, what: Watched, options: WatchOptions) {
    const { signal } = request
    return this.relays.use(peers, async (relay) => {
      let stop: Stop = { why: 'paused', place: options.after }
      while (stop.why === 'paused' && !signal.aborted) {
        const events: Events = relay.watch(what, { ...options, after: stop.place, signal })
        const next = async () => {
          const result = await events.next()
          if (result.value?.kind === 'change') await this.relays.reach(result.value.decree, caller, signal)
          return result
        }
        const end = async () => await events.return?.()
        stop = await this.writeEvents(request, { next, return: end }, stop.place, stopElsewhere).finally(end)
      }
      return stop.place
    })
  }

  /** Writes events until their watch ends, or until one is a reason to stop. */
  private async writeEvents(
    request: OpenRequest,
    events: Pick<Events, 'next'> & { return?(): Promise<unknown> },
    after: WatchOptions['after'],
    stopAt: (event: WatchEvent, place: WatchOptions['after']) => Stop | null,
  ): Promise<Stop> {
    let place = after
    // No variable here has an event: a thousand streams would each keep their last one until the next.
    const write = ({ done, value: event }: IteratorResult<WatchEvent, undefined>) =>
      done
        ? ({ why: 'paused', place } as const)
        : (stopAt(event, place) ?? { cursor: event.cursor, hasRoom: request.writeLine(event) })
    for (;;) {
      const written = await events.next().then(write)
      if ('why' in written) {
        await events.return?.()
        return written
      }
      place = written.cursor
      if (written.hasRoom) continue
      // The library gathers some changes for a watch that is not read, and a thousand such watches would fill the heap.
      const cancelStall = this.host.clock.after(STALL_MS, () => void events.return?.())
      await request.drained()
      cancelStall()
    }
  }

  /** A reader would take the silence of a priest that is cut off for no change. */
  private look(inTouchAt: number): void {
    const { host } = this
    const { outOfTouchMs } = this.limits
    this.cancelLook = host.clock.after(LOOK_MS, () => {
      const now = host.clock.now()
      const isInTouch = host.isInTouch()
      this.look(isInTouch ? now : inTouchAt)
      if (isInTouch || now - inTouchAt < outOfTouchMs) return
      const why = `${host.name} has heard no president for ${outOfTouchMs} ms: go on at another priest, with "after".`
      for (const request of this.open) request.stop(new ParliamentError('NO_PRESIDENT', why))
    })
  }
}

const stopElsewhere = ({ kind, cursor }: WatchEvent): Stop | null =>
  kind === 'change' ? null : kind === 'seen' ? { why: 'caught up', place: cursor } : { why: 'gap', place: undefined }

type LockPages = ReturnType<ReturnType<typeof Citizen.handed>['lockPages']>

/**
 * Answers with a line for each lock. The first page is read before the status is sent, since it may fail. No variable
 * has a page while the reader is waited for: what it has not read is bytes outside of the heap, which are counted.
 */
export async function writeLocks(
  request: OpenRequest,
  pages: LockPages,
  deadlineMs: number | undefined,
): Promise<void> {
  /** The lock whose line is unfinished. One lock may fill ten pages. */
  let open: { readonly name: string; hasWaiters: boolean } | null = null
  const endOfLine = () => (open === null ? '' : open.hasWaiters ? ']}\n' : '],"waiting":[]}\n')
  const write = (places: Awaited<ReturnType<LockPages['next']>>) => {
    if (open === null) request.beginStream(false)
    let text = ''
    for (const [name, place] of places) {
      let before = ','
      if (open === null || open.name !== name) {
        text += `${endOfLine()}{"name":${jsonLine(name)},"holders":[`
        open = { name, hasWaiters: false }
        before = ''
      }
      if (!('token' in place || open.hasWaiters)) {
        open.hasWaiters = true
        before = '],"waiting":['
      }
      text += before + jsonLine(place)
    }
    return request.writeText(pages.hasMore ? text : text + endOfLine())
  }
  do {
    if (!(await request.inTurn('page', { deadlineMs }, () => pages.next().then(write)))) await request.drained()
  } while (pages.hasMore && !request.isHead)
  request.endStream()
}

/**
 * Writes a long state from the pages of a list, for which no changes are gathered meanwhile. A watch that was ended in
 * the middle of its state would have to begin again, and slow readers might never get to the end.
 * @returns the cursor of the state; undefined if the priest has not kept it for long enough
 */
async function writeState(
  request: OpenRequest,
  citizen: Citizen,
  what: Watched,
  { parliament, clock }: { readonly parliament: string | null; readonly clock: HttpHost['clock'] },
): Promise<string | undefined> {
  const { signal } = request
  let after: string | undefined
  const page = (limit?: number) => citizen.page({ prefix: what.prefix }, { level: 'local', after, limit, signal })
  const keepState = (): (() => void) =>
    clock.after(KEEP_STATE_MS, () => {
      stopKeeping = keepState()
      page(1).catch(() => {})
    })
  let stopKeeping = keepState()
  // As in `writeLocks`, no variable has a page while the reader is waited for.
  const write = ({ decree, entries, next }: Page) => {
    const cursor = cursorOf(parliament, next === null ? decree : null)
    const event: WatchEvent = {
      kind: 'state',
      decree,
      cursor,
      entries,
      first: after === undefined,
      more: next !== null,
    }
    return { cursor, next, hasRoom: request.writeLine(event) }
  }
  try {
    for (;;) {
      const written = await request.inTurn('page', undefined, () => page().then(write))
      after = written.next ?? after
      if (!written.hasRoom) await request.drained()
      if (written.next === null) return written.cursor
    }
  } catch (error) {
    if (error instanceof ParliamentError && error.code === 'STATE_GONE') return undefined
    throw error
  } finally {
    stopKeeping()
  }
}

/**
 * Reads once what is to be watched, since the status has to be sent before the first event, which may take seconds.
 * @throws ParliamentError what the watch would fail with
 */
async function tryOut(citizen: Citizen, what: Watched, { after = 0, deadlineMs }: WatchOptions): Promise<void> {
  const { decree } =
    what.key === undefined
      ? await citizen.page({ prefix: what.prefix }, { limit: 1, values: false, deadlineMs })
      : await citizen.get(what.key, { deadlineMs })
  if (typeof after === 'number' && after > decree)
    throw badRequest(`after is ${after}, and the parliament has only come to decree ${decree}.`)
}
