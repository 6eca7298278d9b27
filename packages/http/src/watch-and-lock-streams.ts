import {
  type Citizen,
  type internals,
  type Page,
  RELAYED,
  type WatchEvent,
  type Watched,
  type WatchOptions,
} from '@paxon/citizen'
import { jsonLine } from '@paxon/law'
import type { HttpHost } from '@paxon/priest'
import { badRequest, cursorOf, KEEP_STATE_MS, ParliamentError, placeOf } from '@paxon/wire'
import { Readings } from './history-and-past.ts'
import type { HttpLimits } from './limits.ts'
import type { OpenRequest } from './open-request.ts'
import { type Peers, Relays, tryOut } from './relays.ts'

/** How often to check for contact with a president while watches are open, in ms. */
const LOOK_MS = 100
/** A reader counts as stalled if the written data has not drained within this many ms. */
const STALL_MS = 50

type Events = AsyncIterableIterator<WatchEvent, undefined>

/**
 * One HTTP stream is fed by a series of `Citizen` watches. This says why one of them stopped, and where (`place`) the
 * next resumes.
 */
type Stop = { readonly place: WatchOptions['after'] } & (
  | { readonly why: 'paused' | 'caught up' | 'gap' }
  | { readonly why: 'long state'; readonly parliament: string | null }
  | { readonly why: 'lacking'; readonly peers: Peers }
)

/** Writes the events of one `/v1/watch` request, and withdraws them if they may have been wrong. */
class Stream {
  readonly request: OpenRequest
  /** Whether the stream must continue with the full state. Until it starts over, its events are dropped. */
  isWrong = false
  /** Whether the current watch may have an unwritten wrong event. If so, a new watch resumes after the last line. */
  isInDoubt = false
  /** The decree and the cursor of the last event written. */
  private decree = 0
  private cursor = ''

  constructor(request: OpenRequest) {
    this.request = request
  }

  /** @returns as {@link OpenRequest.writeLine} */
  write(event: WatchEvent): boolean {
    if (this.isWrong) return true
    this.decree = event.decree
    this.cursor = event.cursor
    return this.request.writeLine(event)
  }

  /**
   * Withdraws the events after decree `rightTo`. The reader may leave before this priest can send the right state. So
   * it gets a cursor at once with which any priest sends the state.
   */
  withdrawAfter(rightTo: number): void {
    this.isInDoubt = true
    if (this.decree <= rightTo || this.request.signal.aborted) return
    this.write({ kind: 'seen', decree: this.decree, cursor: cursorOf(placeOf(this.cursor)?.parliament ?? null, null) })
    this.isWrong = true
  }
}

/** Serves `/v1/watch`. Each stream is written only as fast as it is read. */
export class Streams {
  readonly readings: Readings
  private readonly host: HttpHost
  private readonly limits: HttpLimits
  private readonly open = new Set<Stream>()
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

  lawWentWrong(rightTo: number): void {
    for (const stream of this.open) stream.withdrawAfter(rightTo)
  }

  /** Streams one watch. @throws ParliamentError with the reason that the stream did not begin, or ended */
  async serve(request: OpenRequest, citizen: Citizen, what: Watched, given: WatchOptions): Promise<void> {
    const { signal } = request
    const options = { ...given, [RELAYED]: true }
    const watch = (after: WatchOptions['after']) => citizen.watch(what, { ...options, after, signal })
    // This only validates the arguments; the watch starts when its first event is requested.
    let events = watch(options.after)
    // The HTTP status must be sent before the first event, which may take seconds. So find errors with a read.
    const latest = await tryOut(citizen, what, options)
    if (typeof options.after === 'number' && options.after > latest)
      throw badRequest(`after is ${options.after}, and the parliament has only come to decree ${latest}.`)
    signal.throwIfAborted()
    request.beginStream(true)
    if (request.isHead) return request.endStream()
    if (this.open.size === 0) this.look(this.host.clock.now())
    const stream = new Stream(request)
    this.open.add(stream)
    const { record } = request.caller
    if (record) record.watches += 1
    try {
      for (let place = options.after; !signal.aborted; events = watch(place)) {
        const stop = await this.writeEvents(stream, events, place, (event, after) => this.stopHere(event, after))
        place = stop.place
        if (stop.why === 'lacking')
          place = await this.catchUpAt(stop.peers, stream, citizen, what, { ...options, after: place })
        if (stop.why === 'long state')
          place = await writeState(stream, citizen, what, { ...stop, clock: this.host.clock })
        if (stream.isWrong) [place, stream.isWrong] = [undefined, false]
      }
      throw signal.reason
    } finally {
      if (record) record.watches -= 1
      this.open.delete(stream)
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
   * Streams the changes that only other priests still have, since the reader may know no other address. This priest has
   * already authorized the same watch.
   * @returns the position at which to resume locally; undefined to resend the full state
   */
  private catchUpAt(peers: Peers, stream: Stream, caller: Citizen, what: Watched, options: WatchOptions) {
    const { signal } = stream.request
    return this.relays.use(peers, async (relay) => {
      let stop: Stop = { why: 'paused', place: options.after }
      while (stop.why === 'paused' && !signal.aborted && !stream.isWrong) {
        const events: Events = relay.watch(what, { ...options, after: stop.place, signal })
        const next = async () => {
          const result = await events.next()
          if (result.value?.kind === 'change') await this.relays.reach(result.value.decree, caller, signal)
          return result
        }
        const end = async () => await events.return?.()
        stop = await this.writeEvents(stream, { next, return: end }, stop.place, stopElsewhere).finally(end)
      }
      return stop.place
    })
  }

  /** Writes events until the watch ends, or `stopAt` returns a reason to stop. */
  private async writeEvents(
    stream: Stream,
    events: Pick<Events, 'next'> & { return?(): Promise<unknown> },
    after: WatchOptions['after'],
    stopAt: (event: WatchEvent, place: WatchOptions['after']) => Stop | null,
  ): Promise<Stop> {
    let place = after
    stream.isInDoubt = false
    // Keep events out of this function's variables, or a thousand idle streams would each retain their last one.
    const write = ({ done, value: event }: IteratorResult<WatchEvent, undefined>) =>
      done || stream.isWrong || stream.isInDoubt
        ? ({ why: 'paused', place } as const)
        : (stopAt(event, place) ?? { cursor: event.cursor, hasRoom: stream.write(event) })
    for (;;) {
      const written = await events.next().then(write)
      if ('why' in written) {
        await events.return?.()
        return written
      }
      place = written.cursor
      if (written.hasRoom) continue
      // If the HTTP reader stalls, end the underlying watch; `serve` resumes it later. Each open watch buffers its
      // changes, so a thousand stalled ones would fill the heap.
      const cancelStall = this.host.clock.after(STALL_MS, () => void events.return?.())
      await stream.request.drained()
      cancelStall()
    }
  }

  /**
   * Periodically checks for contact with a president, and ends all watches without it. Readers would otherwise take an
   * isolated priest's silence to mean no changes.
   */
  private look(inTouchAt: number): void {
    const { host } = this
    const { outOfTouchMs } = this.limits
    this.cancelLook = host.clock.after(LOOK_MS, () => {
      const now = host.clock.now()
      const isInTouch = host.isInTouch()
      this.look(isInTouch ? now : inTouchAt)
      if (isInTouch || now - inTouchAt < outOfTouchMs) return
      const why = `${host.name} has heard no president for ${outOfTouchMs} ms: go on at another priest, with "after".`
      for (const { request } of this.open) request.stop(new ParliamentError('NO_PRESIDENT', why))
    })
  }
}

const stopElsewhere = ({ kind, cursor }: WatchEvent): Stop | null =>
  kind === 'change' ? null : kind === 'seen' ? { why: 'caught up', place: cursor } : { why: 'gap', place: undefined }

/**
 * Streams one line per lock. The first page is read before the status is sent, since it may fail. While waiting for the
 * reader, no page is retained, only off-heap bytes that count towards `unreadBytesMax`. No line marks the end of the
 * list, so a caller without chunks gets it whole, with a length.
 */
export async function writeLocks(
  request: OpenRequest,
  pages: internals.LockPages,
  deadlineMs: number | undefined,
): Promise<void> {
  /** The lock whose line is unfinished. One lock may fill ten pages. */
  let open: { readonly name: string; hasWaiters: boolean } | null = null
  const endOfLine = () => (open === null ? '' : open.hasWaiters ? ']}\n' : '],"waiting":[]}\n')
  const write = (places: Awaited<ReturnType<typeof pages.next>>) => {
    if (open === null && (request.exchange.hasChunks || request.isHead)) request.beginStream(false)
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
    if (!(await request.queued('page', { deadlineMs }, () => pages.next().then(write)))) await request.drained()
  } while (pages.hasMore && !request.isHead)
  request.endText()
}

/**
 * Streams the large initial state of a watch by listing the keys page by page. A real watch would buffer changes
 * meanwhile, and start over whenever we end it for a stalled reader. A slow reader might then never finish.
 * @returns the state's cursor; undefined if the priest discarded the state too soon, or found it wrong
 */
async function writeState(
  stream: Stream,
  citizen: Citizen,
  what: Watched,
  { parliament, clock }: { readonly parliament: string | null; readonly clock: HttpHost['clock'] },
): Promise<string | undefined> {
  const { request } = stream
  const { signal } = request
  let after: string | undefined
  const page = (limit?: number) => citizen.page({ prefix: what.prefix }, { level: 'local', after, limit, signal })
  const keepState = (): (() => void) =>
    clock.after(KEEP_STATE_MS, () => {
      stopKeeping = keepState()
      page(1).catch(() => {})
    })
  let stopKeeping = keepState()
  // As in `writeLocks`, no page is retained while waiting for the reader.
  const write = ({ decree, entries, next }: Page) => {
    if (stream.isInDoubt) return null
    const cursor = cursorOf(parliament, next === null ? decree : null)
    const event: WatchEvent = {
      kind: 'state',
      decree,
      cursor,
      entries,
      first: after === undefined,
      more: next !== null,
    }
    return { cursor, next, hasRoom: stream.write(event) }
  }
  try {
    for (;;) {
      const written = await request.queued('page', undefined, () => page().then(write))
      if (written === null) return undefined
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
