const TRIES = 3

/**
 * Whether some work takes more processor time than this, each time. One measurement does not show that: it also counts
 * the threads that compile, and those that collect the garbage of earlier tests.
 * @param prepare gives the work for one try. Its own time does not count.
 */
export async function costsMoreThan(ms: number, prepare: () => () => unknown): Promise<boolean> {
  for (let tried = 0; tried < TRIES; tried++) {
    const work = prepare()
    const before = process.cpuUsage()
    await work()
    const { user, system } = process.cpuUsage(before)
    if ((user + system) / 1_000 < ms) return false
  }
  return true
}
