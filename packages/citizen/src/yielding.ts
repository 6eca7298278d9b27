import type { Clock } from '@paxon/messenger'

// A loop over promises that settle without I/O never returns to the event loop, so no lease would be renewed and no
// signal would abort. These helpers make such promises yield to the event loop occasionally.

/** Wraps a call that may be rejected without I/O, so that a program's retry loop cannot starve the event loop. */
export const yielding = <T>({ eventLoop }: Clock, call: Promise<T>): Promise<T> =>
  eventLoop === undefined
    ? call
    : call.catch(async (error) => {
        await eventLoop.pause()
        throw error
      })

/**
 * Like `new Promise(begin)`, but a synchronous failure goes through `yielding`, so that a retry loop cannot starve the
 * event loop.
 */
export function newCall<T>(
  clock: Clock,
  begin: (resolve: (result: T) => void, fail: (error: unknown) => void) => void,
): Promise<T> {
  let isRefused = false
  const call = new Promise<T>((resolve, reject) => {
    const fail = (error: unknown) => {
      isRefused = true
      reject(error)
    }
    try {
      begin(resolve, fail)
    } catch (error) {
      fail(error)
    }
  })
  return isRefused ? yielding(clock, call) : call
}

/**
 * Makes an iterator yield to the event loop occasionally. Without this, a loop over items that are already buffered
 * would block timers and lease renewals. The pause comes before an item is fetched, so that no item is delivered after
 * an abort during the pause.
 */
export function yieldingItems<Items extends AsyncIterator<unknown, unknown>>(
  { eventLoop }: Clock,
  items: Items,
): Items {
  if (eventLoop === undefined) return items
  const next = items.next.bind(items)
  const laterStep = () => eventLoop.pause()?.then(() => next()) ?? next()
  // Do not pause before the first item. Otherwise the program's next call could be sent before this iterator's first
  // request.
  let step = async () => {
    step = laterStep
    let isOver = true
    try {
      const first = await next()
      isOver = first.done === true
      return first
    } finally {
      if (isOver) await eventLoop.pause()
    }
  }
  items.next = () => step()
  return items
}
