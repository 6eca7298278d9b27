import type { Citizen, KeyHistory, Page, WatchEvent, Watched, WatchOptions } from '@paxon/citizen'
import type { HttpHost } from '@paxon/priest'
import { badRequest, cursorOf, KEEP_STATE_MS, ParliamentError, placeOf } from '@paxon/wire'
import type { HttpLimits } from './limits.js'
import type { OpenRequest } from './open-request.js'

/** How often the door looks whether its priest hears a president, while it has streams, ms. */
const LOOK_MS = 100
/** A reader is behind if it has not taken what was written within this time, ms. */
const STALL_MS = 50

type Events = AsyncIterableIterator<WatchEvent, undefined>

/** The watches of the door. Each is written only as fast as it is read. */
export class Streams {
  private readonly host: HttpHost
  private readonly limits: HttpLimits
  private readonly open = new Set<OpenRequest>()
  private histories = 0
  private cancelLook: () => void = () => {}

  constructor(host: HttpHost, limits: HttpLimits) {
    this.host = host
    this.limits = limits
  }

  get size(): number {
    return this.open.size
  }

  /** @throws ParliamentError why the stream has not begun, or has ended */
  async serve(request: OpenRequest, citizen: Citizen, what: Watched, options: WatchOptions): Promise<void> {
    const { signal } = request
    const watch = (after: WatchOptions['after']) => citizen.watch(what, { ...options, after, signal })
    // This checks the arguments. Nothing is watched before the first event is asked for.
    let events = watch(options.after)
    await tryOut(citizen, what, options)
    signal.throwIfAborted()
    request.beginStream(true)
    if (request.isHead) return request.endStream()
    if (this.open.size === 0) this.look(this.host.clock.now())
    this.open.add(request)
    try {
      for (let place = options.after; !signal.aborted; events = watch(place)) {
        const reached = await this.writeEvents(request, events, place)
        place =
          typeof reached === 'object'
            ? await writeState(request, citizen, what, { ...reached, clock: this.host.clock })
            : reached
      }
      throw signal.reason
    } finally {
      this.open.delete(request)
      if (this.open.size === 0) this.cancelLook()
    }
  }

  /** The status is sent with the first line, so that a reading that is refused has that of its error. */
  async writeHistory(request: OpenRequest, history: KeyHistory): Promise<void> {
    if (this.histories >= this.limits.historiesMax)
      throw new ParliamentError(
        'OVERLOADED',
        `${this.histories} histories are being read: try again, or ask another priest.`,
      )
    this.histories += 1
    try {
      let hasBegun = false
      const write = (line: object) => {
        if (!hasBegun) request.beginStream(false)
        hasBegun = true
        return request.writeLine(line)
      }
      if (!request.isHead)
        for await (const change of history) if (!write({ kind: 'change', ...change })) await request.drained()
      write({ kind: 'end', ...(await history.reach()) })
      request.endStream()
    } finally {
      this.histories -= 1
    }
  }

  /** Writes events until their watch ends. @returns where the next watch goes on, or whose long state comes first */
  private async writeEvents(request: OpenRequest, events: Events, after: WatchOptions['after']) {
    // No variable here has an event: a thousand streams would each keep their last one until the next.
    const write = ({ done, value: event }: IteratorResult<WatchEvent, undefined>) => {
      if (done) return 'ended'
      const isLongState = event.kind === 'state' && event.more
      return { cursor: event.cursor, isLongState, hasRoom: isLongState || request.writeLine(event) }
    }
    for (let place = after; ; ) {
      const written = await events.next().then(write)
      if (written === 'ended') return place
      if (written.isLongState) {
        await events.return?.()
        return { parliament: placeOf(written.cursor)?.parliament ?? null }
      }
      place = written.cursor
      if (written.hasRoom) continue
      // The library gathers some changes for a watch that is not read, and a thousand such watches would fill the heap.
      const cancelStall = this.host.clock.after(STALL_MS, () => void events.return?.())
      await request.drained()
      cancelStall()
    }
  }

  /** The door cannot ask another priest, so a reader would take the silence of this one for no change. */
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

type LockPages = ReturnType<ReturnType<typeof Citizen.handed>['lockPages']>

/**
 * Answers with a line for each lock. The first page is read before the status is sent, since it may fail. No variable
 * has a page while the reader is waited for: what it has not read is bytes outside of the heap, which are counted.
 */
export async function writeLocks(request: OpenRequest, pages: LockPages): Promise<void> {
  /** The lock whose line is unfinished. One lock may fill ten pages. */
  let open: { readonly name: string; hasWaiters: boolean } | null = null
  const endOfLine = () => (open === null ? '' : open.hasWaiters ? ']}\n' : '],"waiting":[]}\n')
  const write = (places: Awaited<ReturnType<LockPages['next']>>) => {
    if (open === null) request.beginStream(false)
    let text = ''
    for (const [name, place] of places) {
      let before = ','
      if (open === null || open.name !== name) {
        text += `${endOfLine()}{"name":${JSON.stringify(name)},"holders":[`
        open = { name, hasWaiters: false }
        before = ''
      }
      if (!('token' in place || open.hasWaiters)) {
        open.hasWaiters = true
        before = '],"waiting":['
      }
      text += before + JSON.stringify(place)
    }
    return request.writeText(pages.hasMore ? text : text + endOfLine())
  }
  do {
    if (!(await pages.next().then(write))) await request.drained()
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
      const written = await page().then(write)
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
