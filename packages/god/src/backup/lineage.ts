import { hash } from 'node:crypto'

// The id of a restored or refounded parliament shows which one its state came from: its last digits are a hash of the
// old id and its own random digits. So two backups can be compared without asking any priest.

const RANDOM_DIGITS = 24
const ID_DIGITS = 32

/** Returns the id of a parliament with the state of `old`. @param random at least 24 random hex digits */
export function idAfter(old: string, random: string): string {
  const start = random.slice(0, RANDOM_DIGITS)
  return `${start}${hash('sha256', `${old} ${start}`)}`.slice(0, ID_DIGITS)
}

/** Whether `parliament` was restored or refounded from the state of `old`. */
export const comesFrom = (parliament: string, old: string): boolean => idAfter(old, parliament) === parliament
