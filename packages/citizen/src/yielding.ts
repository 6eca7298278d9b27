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

/** For an iteration whose items arrive in pages. */
export function yieldingItems<T>({ eventLoop }: Clock, items: AsyncGenerator<T, undefined>): typeof items {
  const next = items.next.bind(items)
  items.next = () => eventLoop?.pause()?.then(() => next()) ?? next()
  return items
}
