import { memoryOf } from '@paxon/law'
import { type CitizenReply, type CitizenRequest, EVENT_ROOM_BYTES, type Topic } from '@paxon/wire'
import { hasUnread } from '../scheduler.js'
import type { NoStretch } from './change-history.js'
import { nameIn } from './topics.js'

/** The connection of a citizen that watches. */
export interface Watcher {
  /** The replies of one turn leave together. */
  push(reply: CitizenReply): void
  /** Bytes that were sent to the citizen and not taken by the network yet. */
  readonly unreadBytes: number
  /** Of the messages that the citizen speaks. */
  readonly version: number
  /** How many more bytes of events and states may be on their way, if the citizen limits that. */
  window?: number
}

export type WatchRequest = Extract<CitizenRequest, { type: 'watch' }>

/** Why this priest does not have some changes. */
export type Lack = Exclude<NoStretch, 'later'>

/**
 * | kind | what it is | when it is behind |
 * |---|---|---|
 * | `changes` | each change of keys, as fast as its reader grants room | it catches up from the history |
 * | `mirror` | the present keys; so is each watch of a citizen before 0.6 | the same, unless the state is cheaper |
 * | `lock` | the holders of a lock | it gets the state, since locks have no history |
 * | `history` | the changes up to a decree with their causes, as room is granted | it always is, and ends at `upTo` |
 * | `past` | the changes from a snapshot up to a decree, and then that snapshot's keys | likewise |
 */
export type Kind = 'changes' | 'mirror' | 'lock' | 'history' | 'past'

export interface Watch {
  readonly kind: Kind
  readonly id: number
  readonly watcher: Watcher
  readonly topic: Topic
  /** It reads attached texts. */
  readonly attached: true | undefined
  /** It begins once the law has this decree. */
  readonly beginsAt: number
  /** The last decree of a `history` or a `past`. Other kinds go on, and have 0. */
  readonly upTo: number
  /**
   * It has been sent all changes up to this decree. Null: it waits for the state. This counts only while the watch is
   * behind. From then on it gets each change as the law makes it.
   */
  after: number | null
  /** How many more bytes of events its reader takes, if it {@link wantsEachChange}. */
  room: number
  /** Set if it waits for the state because this priest does not have its changes. */
  lacks: Lack | null
}

/** @returns null for a reading of the history that is about a lock, or names no room */
function kindOf({ topic, room, upTo, past }: WatchRequest): Kind | null {
  if ('lock' in topic) return upTo === undefined ? 'lock' : null
  if (upTo === undefined) return room === undefined ? 'mirror' : 'changes'
  return room === undefined ? null : past ? 'past' : 'history'
}

/** @param seen no state before this decree may be shown @returns null for a request of no kind */
export function watchFor(request: WatchRequest, watcher: Watcher, seen: number): Watch | null {
  const { id, topic, after, attached, upTo = 0, room = 0 } = request
  const kind = kindOf(request)
  const beginsAt = Math.max(after ?? 0, upTo, seen)
  return kind && { kind, id, watcher, topic, attached, beginsAt, upTo, after, room, lacks: null }
}

/** The others are content with the state, and name no room. */
export const wantsEachChange = ({ kind }: Watch): boolean => kind !== 'mirror' && kind !== 'lock'

/** A reading ends at `upTo`, and has no use for the present state. */
export const isReading = ({ kind }: Watch): boolean => kind === 'history' || kind === 'past'

/** What V8 needs for a watch beside the characters of its topic, about. */
const WATCH_BYTES = 280

/** The index has another text with the name of a lock for each who waits for it. */
export const bytesOf = ({ topic }: Watch): number => WATCH_BYTES + ('lease' in topic ? 2 : 1) * memoryOf(nameIn(topic))

/** What is told of a lock is short, and does not wait for the window. */
export const hasRoom = (watch: Watch): boolean =>
  (watch.room > 0 || !wantsEachChange(watch)) &&
  !hasUnread(watch.watcher) &&
  (watch.kind === 'lock' || !isCongested(watch))

export const isCongested = ({ watcher }: Watch): boolean => (watcher.window ?? 1) <= 0

export function useWindow({ watcher }: Watch, body: Uint8Array): void {
  if (watcher.window !== undefined) watcher.window -= EVENT_ROOM_BYTES + body.length
}

export function send(watch: Watch, decree: number, body: Uint8Array): void {
  if (wantsEachChange(watch)) watch.room -= EVENT_ROOM_BYTES + body.length
  useWindow(watch, body)
  watch.watcher.push({ type: 'event', id: watch.id, decree, body })
}
