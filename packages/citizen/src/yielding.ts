import type { Clock } from '@paxon/messenger'

// A loop over promises that settle without I/O never returns to the event loop, so no lease would be renewed and no
// signal would abort. Such promises therefore wait for a turn of the event loop now and then.

/** For a call that may be refused at once, and be repeated by the program. */
export const yielding = <T>({ eventLoop }: Clock, call: Promise<T>): Promise<T> =>
  eventLoop === undefined
    ? call
    : call.catch(async (error) => {
        await eventLoop.pause()
        throw error
      })

/** The same in place of `new Promise`. It costs no second promise unless the call is refused. */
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
 * For each iterator that a program gets. A backlog needs no I/O, and neither does a stream whose messages arrive in one
 * turn, as the records of TLS do. The pause comes before the step, so that no item is given after a signal has aborted.
 */
export function yieldingItems<Items extends AsyncIterator<unknown, unknown>>(
  { eventLoop }: Clock,
  items: Items,
): Items {
  if (eventLoop === undefined) return items
  const next = items.next.bind(items)
  const laterStep = () => eventLoop.pause()?.then(() => next()) ?? next()
  // The first step sends the request, which must leave before the program's next call. Its item needs I/O anyway.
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
