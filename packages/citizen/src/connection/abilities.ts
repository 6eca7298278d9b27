import { CHAINS_LEVEL } from '@paxon/law'
import { ACCOUNTS_VERSION, CHANGES_VERSION, type CitizenReply, ROLL_VERSION, WATCH_VERSION } from '@paxon/wire'

// Feature detection, since priests of different releases run side by side. Only this file knows how each feature is
// detected; other code calls `PriestConnection.can`.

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

/**
 * Tests whether a priest has an ability.
 * @param firstReply the priest's reply to a request that uses the ability. Some abilities are not announced in the
 * handshake, and show only in that reply.
 */
type Sign = (welcome: Pick<Welcome, 'version' | 'attached' | 'level'>, firstReply?: CitizenReply) => boolean

export const ABILITIES: Readonly<Record<Ability, Sign>> = {
  /** From 0.2 on. */
  'serve watches': ({ version }) => version >= WATCH_VERSION,
  /** From 0.3 on. */
  'answer about the roll': ({ version }) => version >= ROLL_VERSION,
  /** After 0.8. */
  'answer about accounts': ({ version }) => version >= ACCOUNTS_VERSION,
  /**
   * From release 0.6 on: flow control for watches, and reporting when changes are missing from the priest's history.
   */
  'pace changes': ({ version }) => version >= CHANGES_VERSION,
  /** From 0.7 on, and only with the built-in law. */
  'take attached texts': ({ attached }) => attached === true,
  /**
   * Pipelined updates of one key, which only the built-in law supports. The feature level is checked because a 0.8
   * priest would refuse them as forbidden if the client has limited rights.
   */
  'take chained writes': ({ attached, level = 0 }) => attached === true && level >= CHAINS_LEVEL,
  /** From 0.7 on. An older priest serves an ordinary watch instead. */
  'tell a history': (_, firstReply) => firstReply?.type === 'watching' && firstReply.reach !== undefined,
  /** From 0.8 on. An older priest serves a history or a watch instead. */
  'tell the past': (_, firstReply) => firstReply?.type === 'watching' && firstReply.past !== undefined,
  /** From 0.8 on. An older priest returns only its status. */
  'tell its clients': (_, firstReply) => firstReply?.type === 'status' && 'body' in firstReply,
}
