import { setTimeout as sleep } from 'node:timers/promises'
import { type ProcessRow, processTable } from './process-table.js'

const PAUSE_MS_MIN = 20
/** Between two looks at all processes, the pause is so many times as long as a look takes. */
const PAUSE_FACTOR = 20
const PAUSE_MS_MAX = 1_000

/**
 * All processes that a command has started. A process belongs to them if its parent, its process group or its session
 * does. So this finds what is below `timeout`, which makes a group of its own, and below `setsid`.
 *
 * What was found is remembered, since a signal ends the parents that lead to it. The system gives a number to another
 * process some time after nobody uses it any more, so whoever has looked once must go on with {@link follow}.
 */
export class ProcessTree {
  /** The numbers of the processes, and of those of their groups and sessions that the command has made. */
  #ids: ReadonlySet<number>
  readonly #table: () => readonly ProcessRow[]

  /** @param ids the first process, or the `ids` of another tree */
  constructor(ids: readonly number[], table = processTable) {
    this.#ids = new Set(ids)
    this.#table = table
  }

  get ids(): number[] {
    return [...this.#ids]
  }

  /** Sends a signal to each process, once. */
  signal(how: NodeJS.Signals): void {
    // A signal to a group also reaches a process that is being started right now.
    const targets = this.#look().map(({ pid, group }) => (this.#ids.has(group) ? -group : pid))
    for (const target of new Set(targets)) send(target, how)
  }

  /**
   * Waits until all have ended.
   * @param onLook gets the processes that are left, again and again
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
   * Sends SIGTERM, and after this time SIGKILL until all have ended.
   * @param graceMs with 0 there is no SIGTERM
   */
  async end(graceMs: number): Promise<void> {
    let isGraceOver = graceMs === 0
    const timer = setTimeout(() => {
      isGraceOver = true
      this.signal('SIGKILL')
    }, graceMs)
    if (!isGraceOver) this.signal('SIGTERM')
    await this.follow(() => {
      if (isGraceOver) this.signal('SIGKILL')
    })
    clearTimeout(timer)
  }

  #look(): ProcessRow[] {
    const rows = this.#rows()
    const ids = new Set(this.#ids)
    const belongs = ({ pid, parent, group, session }: ProcessRow) =>
      ids.has(pid) || ids.has(parent) || ids.has(group) || (session !== null && ids.has(session))
    for (let size = 0; size < ids.size; ) {
      size = ids.size
      for (const row of rows) if (belongs(row)) ids.add(row.pid)
    }
    const found = rows.filter(belongs)
    const used = found.flatMap(({ pid, group, session }) => [pid, group, session ?? pid])
    this.#ids = new Set(used.filter((id) => ids.has(id)))
    return found
  }

  #rows(): readonly ProcessRow[] {
    try {
      return this.#table()
    } catch {
      // Without a list, the system still says whether a known process or group is there.
      return this.ids
        .filter((id) => send(-id, 0) || send(id, 0))
        .map((id) => ({ pid: id, parent: 0, group: send(-id, 0) ? id : 0, session: null }))
    }
  }
}

/** @returns whether there is such a process or group. One of another user is there, but does not get the signal. */
function send(target: number, how: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, how)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
