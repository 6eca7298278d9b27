import { encodeJson, type OnceRefusal, type Repeated, readOnceRefusal, type Tag, withTag } from '@paxon/law'
import type { CallOptions } from '../options.ts'
import type { Answer } from './call.ts'
import type { LawCalls } from './law-calls.ts'

/** An HTTP request with an `Idempotency-Key`. Its writes take effect once, whichever priests repeat them. */
export interface Once {
  /** Whether no other attempt is known to have asked since this one arrived, as of the last answer. */
  readonly isLatest: boolean
  /** Returns the tag of the request's write with this index, from 0. */
  tagOf(step: number): Tag
  /**
   * Called with each answer: `refusal` is null if the write was carried out now.
   * @returns the earlier result, if this was a repeat
   * @throws if there is no result to give
   */
  answered(refusal: OnceRefusal | null): Repeated | null
}

/**
 * Sends one write of the request.
 * @param read gets the first answer, and the decree that this attempt has become
 */
export function petitionOnce<T>(
  calls: LawCalls,
  once: Once,
  step: number,
  build: () => Uint8Array,
  options: CallOptions | undefined,
  read: (first: Answer, askedIn: number) => T,
): Promise<T> {
  return calls.petition(
    () => withTag(build(), once.tagOf(step)),
    options,
    (answer) => {
      const first = once.answered(readOnceRefusal(answer.body))
      return read(first ? { ...answer, decree: first.decree, body: encodeJson(first.answer) } : answer, answer.decree)
    },
  )
}

/**
 * Returns `calls` for a request with a key. A repeat gets the first answer to each write, so it goes on to the same
 * next write.
 */
export function callsOnce(calls: LawCalls, once: Once): LawCalls {
  let step = 0
  return withPetition(calls, (build, options, read) => petitionOnce(calls, once, step++, build, options, read))
}

/** Returns `calls` with another way to send petitions. */
export function withPetition(calls: LawCalls, petition: LawCalls['petition']): LawCalls {
  const { clock, inquiry, deadlineMs, times, limitSince, outageSince, eras, storeLevel } = calls
  return { clock, petition, inquiry, deadlineMs, times, limitSince, outageSince, eras, storeLevel }
}
