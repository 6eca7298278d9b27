import { type BigIntStats, lstatSync, readdirSync } from 'node:fs'
import { statOf } from '../stat-of.js'

// The descriptors above 2 that this process was started with, as by `4>&1`. Node marks them to be closed in its
// children, like its own. So they have to be told from Node's, and passed on by their numbers.

let inherited: readonly number[] = []

/** To be called before the process opens anything. Until then, Node has only event queues and pipes to itself. */
export function noteDescriptors(): void {
  const open = openDescriptors()
  // Node opens an event queue first, and gets the lowest number that is free.
  const firstOwn = Math.min(...open.filter(isEventQueue).map(({ number }) => number))
  const isOwnPipe = (end: Descriptor) =>
    end.stats.isFIFO() &&
    end.number > firstOwn &&
    // Only Linux shows which two ends belong together.
    (process.platform !== 'linux' ||
      open.some(({ stats, writes }) => stats.ino === end.stats.ino && writes !== end.writes))
  inherited = open
    .filter((each) => each.number > 2 && !isEventQueue(each) && !isOwnPipe(each))
    .map(({ number }) => number)
}

/** What follows stderr in the option `stdio` of `spawn`, so that the child has them at the same numbers. */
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
  // Windows has no such folder. The descriptor that reads the folder is in the list, and closed by now.
  return unlessItFails(() => readdirSync('/dev/fd')).flatMap((name) => unlessItFails(() => [describe(name)]))
}

/** It has no type of file on Linux, and is a pipe without permissions on macOS. */
const isEventQueue = ({ stats }: Descriptor): boolean =>
  (stats.mode & 0o170000n) === 0n || (stats.isFIFO() && (stats.mode & 0o777n) === 0n)

function unlessItFails<T>(list: () => T[]): T[] {
  try {
    return list()
  } catch {
    return []
  }
}
