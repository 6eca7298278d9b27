import { type BigIntStats, lstatSync, readdirSync } from 'node:fs'
import { statOf } from '../stat-of.ts'

// The file descriptors above 2 that this process inherited, as with `4>&1`. Node marks them close-on-exec like its own,
// so they must be identified and passed to children explicitly.

let inherited: readonly number[] = []

/**
 * Records the inherited file descriptors. Call it before opening anything: at that point Node's own descriptors are
 * only event queues and internal pipes, which we can recognize.
 */
export function noteDescriptors(): void {
  const open = openDescriptors()
  // Node's first own descriptor is an event queue, which gets the lowest free number.
  const firstOwn = Math.min(...open.filter(isEventQueue).map(({ number }) => number))
  const isOwnPipe = (end: Descriptor) =>
    end.stats.isFIFO() &&
    end.number > firstOwn &&
    // Node holds both ends of its own pipes, but only Linux shows which ends belong together.
    (process.platform !== 'linux' ||
      open.some(({ stats, writes }) => stats.ino === end.stats.ino && writes !== end.writes))
  inherited = open
    .filter((each) => each.number > 2 && !isEventQueue(each) && !isOwnPipe(each))
    .map(({ number }) => number)
}

/**
 * Returns the entries after stderr for `spawn`'s `stdio`, which give the child the inherited descriptors at the same
 * numbers.
 */
export const furtherStdio = (): (number | 'ignore')[] =>
  Array.from({ length: Math.max(2, ...inherited) - 2 }, (_, at) => (inherited.includes(at + 3) ? at + 3 : 'ignore'))

interface Descriptor {
  readonly number: number
  readonly stats: BigIntStats
  readonly writes: boolean
}

function openDescriptors(): Descriptor[] {
  const describe = (name: string): Descriptor => ({
    number: Number(name),
    stats: statOf(Number(name)),
    writes: (lstatSync(`/dev/fd/${name}`, { bigint: true }).mode & 0o200n) !== 0n,
  })
  // Ignore failures: Windows has no /dev/fd, and the listing includes its own descriptor, which is closed by now.
  return unlessItFails(() => readdirSync('/dev/fd')).flatMap((name) => unlessItFails(() => [describe(name)]))
}

/** Detects an epoll or kqueue descriptor: it has no file type on Linux, and is a pipe without permissions on macOS. */
const isEventQueue = ({ stats }: Descriptor): boolean =>
  (stats.mode & 0o170000n) === 0n || (stats.isFIFO() && (stats.mode & 0o777n) === 0n)

function unlessItFails<T>(list: () => T[]): T[] {
  try {
    return list()
  } catch {
    return []
  }
}
