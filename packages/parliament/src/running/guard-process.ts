import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { machineMs, type Order } from './guard.js'
import { youngerSiblingsWith } from './process-table.js'
import { ProcessTree } from './process-tree.js'

// The child process of a `Guard`. Only its parent can write to its stdin, so EOF means that the parent has died.

const LOOKS = 10
const LOOK_PAUSE_MS = 10

// Use another name, so that killing all `node` or `parliament` processes leaves the guard alive to stop the command.
process.title = 'paxon-guard'
// Ignore signals, since a service manager sends them to all of a service's processes.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']) process.on(signal, () => {})

const { ids, starting, graceMs, endAt } = await lastOrder()
const tree = new ProcessTree(starting === undefined ? ids : await startedWith(starting))
const lateMs = endAt === null ? 0 : Math.max(0, machineMs() - endAt)
await tree.end(Math.max(0, graceMs - lateMs))
process.exit()

/** Resolves with the latest order once its deadline passes or the parent dies. */
function lastOrder(): Promise<Order> {
  return new Promise((resolve) => {
    let order: Order = { ids: [], graceMs: 0, endAt: null }
    let timer: NodeJS.Timeout | undefined
    // `firedAt` is taken before stdin is drained, so that no order sent before the deadline is missed.
    const actIfDue = (firedAt: number) => {
      if (order.endAt === null) return
      if (firedAt >= order.endAt) return resolve(order)
      setTimer()
    }
    const setTimer = () => {
      clearTimeout(timer)
      // If the guard itself was paused, newer orders may be waiting on stdin. `setImmediate` lets them be read first.
      if (order.endAt !== null)
        timer = setTimeout(() => setImmediate(actIfDue, machineMs()), Math.max(0, order.endAt - machineMs()))
    }
    createInterface({ input: process.stdin })
      .on('line', (line) => {
        // The parent may have died in the middle of a line.
        if (line.endsWith('}')) order = JSON.parse(line) as Order
        setTimer()
      })
      .on('close', () => resolve(order))
  })
}

/**
 * Finds a command by its environment variable, if the parent died before reporting the pid, as it may on a busy
 * machine. The orphaned command gets the same new parent as this process. Reparenting and exec take a moment, hence the
 * retries.
 */
async function startedWith(variable: string): Promise<number[]> {
  for (let looks = 1; ; looks++) {
    const found = youngerSiblingsWith(variable)
    if (found.length > 0 || looks === LOOKS) return found
    await sleep(LOOK_PAUSE_MS)
  }
}
