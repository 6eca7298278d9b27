import { badRequest, type CitizenRequest, endsCall, ParliamentError } from '@paxon/wire'
import type { Ability } from '../connection/abilities.js'
import type { Asked, News } from './news.js'

/** The kinds of watches. A priest tells them apart by their requests, in `priest/src/store/watch-kinds.ts`. */
export const KINDS = {
  /** `watch`, which `consume` reads too. */
  changes: { wantsEachChange: true, confirms: 'first state', keepsPace: true },
  /** A watch of the door for HTTP, whose unread changes take the memory of a priest. */
  relayed: { wantsEachChange: true, confirms: 'first state' },
  mirror: { wantsEachChange: false, confirms: 'regularly' },
  'local mirror': { wantsEachChange: false, confirms: 'both' },
  /** Who holds a lock, as for `leaders`. */
  lock: { wantsEachChange: false, confirms: 'first state' },
  /** Whether a lock has been granted to a lease that waits. */
  place: { wantsEachChange: false, confirms: 'nothing' },
  history: { wantsEachChange: true, confirms: 'nothing', needs: 'tell a history' },
  past: { wantsEachChange: true, confirms: 'nothing', needs: 'tell the past' },
} as const satisfies Record<string, Kind>

export interface Kind {
  /** The state is no substitute for the changes that have led to it, so they come only as fast as they are read. */
  readonly wantsEachChange: boolean
  /** What a majority has to confirm, since one priest may lag without knowing it. */
  readonly confirms: 'first state' | 'regularly' | 'both' | 'nothing'
  /** It may spend more memory and checks to keep up with many changes. */
  readonly keepsPace?: boolean
  /** What a priest has to be able to do, beyond serving watches. */
  readonly needs?: Ability
}

/** The reader of a watch, as the feed sees it. */
export interface Subscriber {
  readonly kind: Kind
  /** Where to go on: after this decree; null for the state. */
  readonly after: number | null
  /** What a priest of this parliament is asked, to go on where the subscriber is. */
  request(id: number, parliament: string | null): WatchRequest
  receive(news: News): void
  /** No other attempt can help. */
  fail(error: ParliamentError): void
}

export type WatchRequest = Extract<CitizenRequest, { type: 'watch' }>

export const confirms = (kind: Kind, what: 'first state' | 'regularly'): boolean =>
  kind.confirms === what || kind.confirms === 'both'

export const askedBy = ({ kind, after }: Subscriber, hasBegun: boolean): Asked => ({
  needsChanges: kind.wantsEachChange && after !== null,
  needs: kind.needs,
  hasBegun,
})

export const notPassed = (after: number, latest: number): ParliamentError =>
  badRequest(`after is ${after}, and the parliament has only come to decree ${latest}: it must have passed.`)

export function notServed(ms: number, last: ParliamentError | null): ParliamentError {
  const why = last === null ? '' : ` (the last try: ${last.message})`
  const code = last === null || !endsCall(last.code) ? 'UNREACHABLE' : last.code
  return new ParliamentError(code, `No priest has served this watch in ${ms} ms${why}.`, 'none', { cause: last })
}
