import { CHAINS_LEVEL } from '@paxon/law'
import { ACCOUNTS_VERSION, CHANGES_VERSION, type CitizenReply, ROLL_VERSION, WATCH_VERSION } from '@paxon/wire'

// Priests of all releases work side by side. This file alone knows how each shows what it can do, and
// `PriestConnection.can` is how the rest of the client asks.

export type Welcome = Extract<CitizenReply, { type: 'welcome' }>

export type Ability =
  | 'serve watches'
  | 'answer about the roll'
  | 'answer about accounts'
  | 'pace changes'
  | 'take attached texts'
  | 'take chained writes'
  | 'tell a history'
  | 'tell the past'
  | 'tell its clients'

/** @param firstReply to a request that needs the ability, where an older priest ignores a field instead of refusing */
type Sign = (welcome: Pick<Welcome, 'version' | 'attached' | 'level'>, firstReply?: CitizenReply) => boolean

export const ABILITIES: Readonly<Record<Ability, Sign>> = {
  /** From 0.2 on. */
  'serve watches': ({ version }) => version >= WATCH_VERSION,
  /** From 0.3 on. */
  'answer about the roll': ({ version }) => version >= ROLL_VERSION,
  /** After 0.8. */
  'answer about accounts': ({ version }) => version >= ACCOUNTS_VERSION,
  /** From 0.6 on, a priest sends only the changes that the client has room for, and says if it lacks some. */
  'pace changes': ({ version }) => version >= CHANGES_VERSION,
  /** From 0.7 on, and only with the built-in law. */
  'take attached texts': ({ attached }) => attached === true,
  /** Only the built-in law has them. A priest of 0.8 would refuse one as forbidden to a client with limited rights. */
  'take chained writes': ({ attached, level = 0 }) => attached === true && level >= CHAINS_LEVEL,
  /** From 0.7 on. An older priest serves an ordinary watch instead. */
  'tell a history': (_, firstReply) => firstReply?.type === 'watching' && firstReply.reach !== undefined,
  /** From 0.8 on. An older priest serves a history or a watch instead. */
  'tell the past': (_, firstReply) => firstReply?.type === 'watching' && firstReply.past !== undefined,
  /** From 0.8 on. An older priest tells only its status. */
  'tell its clients': (_, firstReply) => firstReply?.type === 'status' && 'body' in firstReply,
}
