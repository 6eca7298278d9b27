import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'

/**
 * A live process. Zombies are not listed: they do nothing, and stay forever in a container whose PID 1 does not reap
 * them.
 */
export interface ProcessRow {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** Null if the system does not report sessions. */
  readonly session: number | null
}

/** All processes of this machine. @throws Error if they cannot be listed */
export const processTable = (): ProcessRow[] => (existsSync('/proc/self/stat') ? tableOfProc() : tableOfPs())

/** Limits rescans of /proc, since on a busy machine each scan finds new processes. */
const LISTINGS_MAX = 8

export function tableOfProc(): ProcessRow[] {
  const rows = new Map<string, ProcessRow | null>()
  // Rescan until nothing is new: a process may fork and exit between the listing and the read of its own file.
  for (let listings = 0; listings < LISTINGS_MAX; listings++) {
    const added = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && !rows.has(name))
    if (added.length === 0) break
    for (const name of added) rows.set(name, rowOfProc(name))
  }
  return [...rows.values()].filter((row) => row !== null)
}

/**
 * The processes that have the same parent as this one, are not older, and were started with this variable.
 * @param variable `NAME=value`
 * @returns none without /proc
 */
export function youngerSiblingsWith(variable: string): number[] {
  const own = statOf('self')
  if (own === null) return []
  return tableOfProc()
    .filter(({ pid, parent }) => pid !== process.pid && parent === Number(own[PARENT]))
    .map(({ pid }) => pid)
    .filter((pid) => Number(statOf(pid)?.[STARTED]) >= Number(own[STARTED]))
    .filter((pid) => fileOf(pid, 'environ')?.split('\0').includes(variable))
}

/** Indexes of fields in /proc/PID/stat, counted from the one after the name. */
const [STATE, PARENT, GROUP, SESSION, THREADS, STARTED] = [0, 1, 2, 3, 17, 19] as const

function rowOfProc(pid: string): ProcessRow | null {
  const stat = statOf(pid)
  if (stat === null) return null
  // A process whose first thread has ended looks like a zombie, while its other threads work.
  if ((stat[STATE] === 'Z' || stat[STATE] === 'X') && Number(stat[THREADS]) <= 1) return null
  return { pid: Number(pid), parent: Number(stat[PARENT]), group: Number(stat[GROUP]), session: Number(stat[SESSION]) }
}

function statOf(pid: number | string): string[] | null {
  const stat = fileOf(pid, 'stat')
  // The name may have spaces and parentheses in it.
  return stat ? stat.slice(stat.lastIndexOf(')') + 2).split(' ') : null
}

/** @returns null if the process has ended, or is hidden because it is another user's */
function fileOf(pid: number | string, name: string): string | null {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1')
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) return null
    throw error
  }
}

/** Lists processes with `ps`, for macOS. It reports no sessions. */
export function tableOfPs(): ProcessRow[] {
  const columns = ['pid', 'ppid', 'pgid', 'stat'].flatMap((name) => ['-o', `${name}=`])
  const text = execFileSync('/bin/ps', ['-A', ...columns], { encoding: 'latin1', stdio: 'pipe', maxBuffer: 2 ** 26 })
  return [...text.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]/gm)].map(([, pid, parent, group]) => ({
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    session: null,
  }))
}
