import { runInNewContext } from 'node:vm'
import { DEADLINE_MS } from './eventually.js'

/**
 * Whether synchronous work ends by a generous deadline, at which it is interrupted. Give it an input for which the right
 * algorithm takes a moment and the wrong one minutes, so that the speed of the machine decides nothing.
 */
export function endsInTime(work: () => unknown, deadlineMs = DEADLINE_MS): boolean {
  try {
    runInNewContext('work()', { work }, { timeout: deadlineMs })
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return false
    throw error
  }
}

/** Where Node can tell, this leaves out the threads that compile, and those that collect the garbage of earlier tests. */
const cpuUsage: typeof process.cpuUsage = Reflect.get(process, 'threadCpuUsage') ?? process.cpuUsage

/** The processor time that some work takes. A bound on it belongs into the suite `timing`. */
export async function processorMs(work: () => unknown): Promise<number> {
  const before = cpuUsage()
  await work()
  const { user, system } = cpuUsage(before)
  return (user + system) / 1_000
}
