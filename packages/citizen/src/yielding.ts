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
 * Like `yielding`, as a replacement for `new Promise`. Allocates a second promise only if the call fails synchronously.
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
 * Makes an iterator yield to the event loop occasionally. Reading buffered items needs no I/O, nor do messages that
 * arrive together, as with TLS, so the loop would block timers and lease renewals. The pause comes before an item is
 * fetched, so an abort during the pause delivers no further item.
 */
export function yieldingItems<Items extends AsyncIterator<unknown, unknown>>(
  { eventLoop }: Clock,
  items: Items,
): Items {
  if (eventLoop === undefined) return items
  const next = items.next.bind(items)
  const laterStep = () => eventLoop.pause()?.then(() => next()) ?? next()
  // Do not pause before the first item. Its request must be sent before the program's next call, and waiting for the
  // answer yields anyway.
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
