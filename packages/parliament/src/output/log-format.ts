import { withoutControls } from '@paxon/law'
import { ISLAND_NAMES, isName } from '@paxon/synod'
import type { PrettyOptions } from 'pino-pretty'
import { colouredNames } from './coloured-names.js'

/**
 * The settings with which pino-pretty shows a log to people: time, level, priest and message. On a terminal the text
 * has no colour of its own, so that each priest's name has one, wherever it stands. `pino-pretty.config.cjs` uses them
 * too.
 * @param priests the names that are known. Any other name gets its colour with the first line of its priest
 */
export function prettyOptions(priests: readonly string[] = ISLAND_NAMES): PrettyOptions {
  const names = new Set(priests)
  let colour = colouredNames(priests)
  return {
    translateTime: 'SYS:HH:MM:ss.l',
    messageFormat: ({ priest, citizen, msg = '', err }, _key, _label, { colors }) => {
      const who = priest || citizen
      const text = withoutControls(`${who ? `${who} ` : ''}${msg}${stackOf(err)}`, '\t\n')
      // Without colours, pino-pretty's functions for them return the text as it is.
      if (colors.bold(text) === text) return text
      if (typeof priest === 'string' && isName(priest) && !names.has(priest))
        colour = colouredNames([...names.add(priest)])
      return colour(text)
    },
    customColors: 'message:reset',
    // The levels keep their colours.
    useOnlyCustomProps: false,
    hideObject: true,
    ignore: 'pid,hostname',
  }
}

/** No other field is shown, but a report of an unexpected error needs this one. */
const stackOf = (error: unknown): string =>
  typeof error === 'object' && error !== null && 'stack' in error ? `\n${error.stack}` : ''

/** Each priest logs these in an election. The lines of the candidate sum them up. */
const ELECTION_ANSWERS = ['hears none', 'promises', 'refuses', 'refused', 'hears']
const LOCKS_AND_LEASES = ['lease', 'end', 'expire', 'lock', 'share', 'steal', 'unlock', 'free']
const BOOKKEEPING = ['session', 'farewell', 'forget', 'presides', 'sweep', ...LOCKS_AND_LEASES]

/**
 * What the format `brief` leaves out, so that one sees who is absent, how a president is elected and which writes pass.
 */
export const isDetail = ({ event = '', kind = '' }: { readonly event?: string; readonly kind?: string }): boolean =>
  event === 'decree passed' ? BOOKKEEPING.includes(kind) : ELECTION_ANSWERS.includes(event)
