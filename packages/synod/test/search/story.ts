import { type Failure, replay } from './run.ts'
import { packed, type Schedule } from './schedule.ts'

/** A parliament that makes no progress repeats itself for thousands of lines, so a story keeps only these. */
const FIRST_LINES = 400
const LAST_LINES = 40

/** Plays a schedule, and tells in words what happens. */
export function storyOf(schedule: Schedule): { readonly story: string; readonly failure: Failure | null } {
  const lines = [`The parliament: ${JSON.stringify(schedule.setup)}`]
  const failure = replay(schedule, (line) => lines.push(line))
  const excess = lines.length - FIRST_LINES - LAST_LINES
  if (excess > 1) lines.splice(FIRST_LINES, excess, `… ${excess} more lines …`)
  lines.push('', failure?.why ?? 'This schedule breaks no guarantee.')
  return { story: lines.join('\n'), failure }
}

/** The story of a failure, and the command that replays it. */
export const reportOf = (failure: Failure): string =>
  `${storyOf(failure).story}\n\nTo replay these ${failure.acts.length} acts: npm run search -- --replay=${packed(failure)}`
