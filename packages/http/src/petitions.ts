import { type CallOptions, Citizen, type internals } from '@paxon/citizen'
import { type Tag, withTag } from '@paxon/law'
import type { OpenRequest } from './open-request.ts'

/**
 * Sends one write of a request, as soon as its account's rate limit allows.
 *
 * The citizen stops retrying the write when the caller hangs up, or it could overwrite that caller's later writes. But
 * a caller need not wait for its answer, so a write that was not sent yet gets one attempt, if that comes soon.
 * @param tag makes the law carry the write out only once
 */
export function petition<T>(
  calls: internals.LawCalls,
  request: OpenRequest,
  { body, tag }: { readonly body: Uint8Array; readonly tag: Tag | undefined },
  options: CallOptions | undefined,
  read: (answer: internals.Answer) => T,
): Promise<T> {
  const tagged = tag === undefined ? body : withTag(body, tag)
  return request.inLine(options, (limits) => {
    const hangUp = new AbortController()
    const stop = () => hangUp.abort()
    let isSent = false
    let cancelStop = () => {}
    request.whenGone(() => {
      if (isSent) stop()
      else cancelStop = calls.clock.after(calls.times().firstTimeoutMs, stop)
    })
    const beforeSending = () => {
      isSent = true
      if (request.isGone) queueMicrotask(stop)
      return null
    }
    return calls
      .petition(() => tagged, { ...limits, signal: hangUp.signal }, read, beforeSending)
      .finally(() => {
        cancelStop()
        request.whenGone(null)
      })
  })
}

/**
 * Returns the calls through which a route makes the library's writes. None of those depends on a read. So a repeat with
 * an `Idempotency-Key` sends the same bytes, gets the first answer to each write, and goes on to the same next write.
 */
export function callsFor(citizen: Citizen, request: OpenRequest): internals.LawCalls {
  const { calls } = Citizen.partsOf(citizen)
  const { once } = request
  let step = 0
  return {
    ...calls,
    petition: async (build, options, read) =>
      await petition(calls, request, { body: build(), tag: once?.tagOf(step++) }, options, (answer) =>
        read(once?.firstAnswer(answer) ?? answer),
      ),
  }
}
