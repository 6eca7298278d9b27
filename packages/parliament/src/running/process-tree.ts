import { setTimeout as sleep } from 'node:timers/promises'
import { type ProcessRow, processTable } from './process-table.ts'

const PAUSE_MS_MIN = 20
/** The pause between two scans of the process table, as a multiple of a scan's duration. */
const PAUSE_FACTOR = 20
const PAUSE_MS_MAX = 1_000

/**
 * All processes that a command has started. A process belongs to the tree if its parent, process group or session does,
 * which covers children of `timeout` and `setsid`.
 *
 * We remember the ids that we have found, since a signal may kill a parent and so cut the link to its children. But the
 * system reuses pids. After the first scan, the caller must therefore run {@link follow}, which drops the ids of exited
 * processes.
 */
export class ProcessTree {
  /** The pids, and the ids of the process groups and sessions that the command has created. */
  #ids: ReadonlySet<number>
  readonly #table: () => readonly ProcessRow[]
  readonly #onScan: () => void

  /**
   * @param ids the first process, or the `ids` of another tree
   * @param onScan called after each scan has updated the `ids`, and before any signal that rests on that scan
   */
  constructor(ids: readonly number[], table = processTable, onScan = () => {}) {
    this.#ids = new Set(ids)
    this.#table = table
    this.#onScan = onScan
  }

  get ids(): number[] {
    return [...this.#ids]
  }

  /** Sends a signal to each process, once. */
  signal(how: NodeJS.Signals): void {
    // Signal whole groups where possible, which also reaches a process that is just being forked.
    const targets = this.#look().map(({ pid, group }) => (this.#ids.has(group) ? -group : pid))
    for (const target of new Set(targets)) send(target, how)
  }

  /**
   * Waits until all processes have exited.
   * @param onLook called with the remaining pids after each scan
   */
  async follow(onLook: (pids: readonly number[]) => void = () => {}): Promise<void> {
    for (;;) {
      const since = performance.now()
      const left = this.#look()
      if (left.length === 0) return
      const lookMs = performance.now() - since
      onLook(left.map(({ pid }) => pid))
      await sleep(Math.min(Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * lookMs), PAUSE_MS_MAX))
    }
  }

  /**
   * Sends SIGTERM, and after `graceMs` repeats SIGKILL until all processes have exited.
   * @param graceMs 0 skips SIGTERM
   */
  async end(graceMs: number): Promise<void> {
    let isGraceOver = graceMs === 0
    const timer = setTimeout(() => {
      isGraceOver = true
      this.#kill()
    }, graceMs)
    if (isGraceOver) this.#kill()
    else this.signal('SIGTERM')
    await this.follow(() => {
      if (isGraceOver) this.signal('SIGKILL')
    })
    clearTimeout(timer)
  }

  /**
   * A scan takes time on a machine with many processes, and the known ones must not work meanwhile. They are stopped
   * and not yet killed, since their death would cut the links to children that no scan has found yet.
   */
  #kill(): void {
    for (const id of this.#ids) if (!send(-id, 'SIGSTOP')) send(id, 'SIGSTOP')
    this.signal('SIGKILL')
  }

  #look(): ProcessRow[] {
    const rows = this.#rows()
    const ids = new Set(this.#ids)
    const belongs = ({ pid, parent, group, session }: ProcessRow) =>
      ids.has(pid) || ids.has(parent) || ids.has(group) || (session !== null && ids.has(session))
    for (let size = 0; size < ids.size;) {
      size = ids.size
      for (const row of rows) if (belongs(row)) ids.add(row.pid)
    }
    const found = rows.filter(belongs)
    const used = found.flatMap(({ pid, group, session }) => [pid, group, session ?? pid])
    this.#ids = new Set(used.filter((id) => ids.has(id)))
    this.#onScan()
    return found
  }

  #rows(): readonly ProcessRow[] {
    try {
      return this.#table()
    } catch {
      // If processes cannot be listed, probe the known pids and groups with signal 0.
      return this.ids
        .filter((id) => send(-id, 0) || send(id, 0))
        .map((id) => ({ pid: id, parent: 0, group: send(-id, 0) ? id : 0, session: null }))
    }
  }
}

/**
 * Sends a signal, and returns whether the process or group exists. For another user's process it returns true, although
 * the signal is not delivered.
 */
function send(target: number, how: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, how)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
