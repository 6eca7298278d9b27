import { withoutControls } from '@paxon/law'
import { ISLAND_NAMES, isName } from '@paxon/synod'
import type { PrettyOptions } from 'pino-pretty'
import { colouredNames } from './colours.ts'

/** Whether a line is worth parsing. A law may print much plain text, and each failed parse costs an exception. */
export const mayBeObject = (line: string): boolean => line.trimEnd().endsWith('}')

/**
 * Returns the pino-pretty options for human-readable logs: time, level, priest and message. The message is left
 * uncoloured, so that each priest's name can have its own colour. `pino-pretty.config.cjs` uses these options too.
 * @param priests the names known in advance. Any other priest gets a colour at its first log line
 */
export function prettyOptions(priests: readonly string[] = ISLAND_NAMES): PrettyOptions {
  const names = new Set(priests)
  let colour = colouredNames(priests)
  return {
    translateTime: 'SYS:HH:MM:ss.l',
    messageFormat: ({ priest, citizen, msg = '', err }, _key, _label, { colors }) => {
      const who = priest || citizen
      const text = withoutControls(`${who ? `${who} ` : ''}${msg}${stackOf(err)}`, '\t\n')
      // Detect that colours are off: pino-pretty's colour functions then return the text unchanged.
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

/** Returns an error's stack trace. Extra log fields are hidden, but a report of an unexpected error needs this one. */
const stackOf = (error: unknown): string =>
  typeof error === 'object' && error !== null && 'stack' in error ? `\n${error.stack}` : ''

/** Events that every priest logs during an election. The candidate's own lines summarize them. */
const ELECTION_ANSWERS = ['hears none', 'promises', 'refuses', 'refused', 'hears']
const LOCKS_AND_LEASES = ['lease', 'end', 'expire', 'lock', 'share', 'steal', 'unlock', 'free', 'acquire', 'abandon']
const BOOKKEEPING = ['session', 'farewell', 'void', 'forget', 'presides', 'sweep', ...LOCKS_AND_LEASES]

/** Whether the `brief` log format hides this line. What remains shows absences, elections and passed writes. */
export const isDetail = ({ event = '', kind = '' }: { readonly event?: string; readonly kind?: string }): boolean =>
  event === 'decree passed' ? BOOKKEEPING.includes(kind) : ELECTION_ANSWERS.includes(event)
