import { askOnePriest, isShutOut, type PriestAnswer } from '@paxon/messenger'
import type { CitizenReply, CitizenRequest, PriestStatus } from '@paxon/wire'
import { whenAborted } from '../signals.ts'
import type { SearchOptions } from './priest-search.ts'

interface Question {
  readonly request: CitizenRequest
  readonly ms: number
  readonly signal?: AbortSignal | undefined
  /**
   * Each priest is asked again until this returns true for its reply (null if there was none). By default any non-error
   * reply is final.
   */
  readonly isFinal?: (reply: CitizenReply | null) => boolean
}

/** Sends a request to each URL on a separate, temporary connection. @returns the final replies that arrived in time */
export async function askEach(
  search: SearchOptions,
  urls: readonly string[],
  question: Question,
): Promise<CitizenReply[]> {
  const { network, clock, book, lastSeen, first } = search
  const { request, ms, signal, isFinal = (reply) => reply !== null && reply.type !== 'error' } = question
  const asker = { network, clock, client: search.introduce?.().client }
  const endsAt = clock.now() + ms
  const common = {
    request: () => request,
    leftMs: () => Math.max(1, Math.ceil(endsAt - clock.now())),
    isFinal: (answer: PriestAnswer) => (isShutOut(answer) && !answer.isUnsure) || isFinal(answer.reply),
  }
  const replies: CitizenReply[] = []
  const ask = async (url: string, place: number) => {
    const { promise, resolve } = Promise.withResolvers<void>()
    const where = {
      parliament: lastSeen.parliament ?? book.parliamentOf(url),
      record: Math.floor(first * 2 ** 16) + place,
    }
    const cancel = askOnePriest(url, asker, { ...common, ...where }, ({ reply, isLate }) => {
      if (reply !== null && !isLate) replies.push(reply)
      resolve()
    })
    await promise.finally(signal && whenAborted(signal, resolve)).finally(cancel)
  }
  await Promise.all(urls.map(ask))
  return replies
}

export const askStatuses = async (
  search: SearchOptions,
  urls: readonly string[],
  how: Omit<Question, 'request'>,
): Promise<PriestStatus[]> =>
  (await askEach(search, urls, { request: { type: 'status', id: 1 }, ...how })).flatMap((reply) =>
    reply.type === 'status' ? reply.status : [],
  )
