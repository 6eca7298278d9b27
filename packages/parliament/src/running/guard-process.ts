import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { machineMs, type Order } from './guard.ts'
import { youngerSiblingsWith } from './process-table.ts'
import { ProcessTree } from './process-tree.ts'

// The watchdog process that `Guard` starts. It stops the command of `lock` or `watch` if its own parent dies or misses
// a deadline. Only the parent can write to our stdin, so EOF means that the parent has died.

const LOOKS = 10
const LOOK_PAUSE_MS = 10

// Use another name, so that killing all `node` or `parliament` processes leaves the guard alive to stop the command.
process.title = 'paxon-guard'
// Ignore signals, since a service manager sends them to all of a service's processes.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']) process.on(signal, () => {})

// Report that we run. The parent may have died already.
process.stdout.on('error', () => {}).write('\n')

const { ids, starting, graceMs, deadline } = await lastOrder()
const tree = new ProcessTree(starting === undefined ? ids : await startedWith(starting))
const leftMs = deadline === null ? graceMs : Math.max(0, deadline.killAt - machineMs())
await tree.end(Math.min(graceMs, leftMs))
process.exit()

/** Reads the parent's orders from stdin. Resolves with the latest order once its deadline passes or the parent dies. */
function lastOrder(): Promise<Order> {
  return new Promise((resolve) => {
    let order: Order = { ids: [], graceMs: 0, deadline: null }
    let timer: NodeJS.Timeout | undefined
    // Compare the deadline with `firedAt`, not with the current time. Stdin was read after `firedAt`, so we have seen
    // every order that was sent before then.
    const actIfDue = (firedAt: number) => {
      if (order.deadline === null) return
      if (firedAt >= order.deadline.endAt) return resolve(order)
      setTimer()
    }
    const setTimer = () => {
      clearTimeout(timer)
      // If the guard itself was paused, newer orders may be waiting on stdin. `setImmediate` lets them be read first.
      if (order.deadline !== null)
        timer = setTimeout(() => setImmediate(actIfDue, machineMs()), Math.max(0, order.deadline.endAt - machineMs()))
    }
    createInterface({ input: process.stdin })
      .on('line', (line) => {
        // The parent may have died in the middle of a line.
        try {
          order = JSON.parse(line) as Order
        } catch {}
        setTimer()
      })
      .on('close', () => resolve(order))
  })
}

/**
 * Finds the command's process by its environment variable. This is needed if our parent died after spawning the command
 * but before telling us its pid, as may happen on a busy machine.
 *
 * The command and this process are then both orphans, and get the same new parent. Reparenting and exec take a moment,
 * hence the retries.
 */
async function startedWith(variable: string): Promise<number[]> {
  for (let looks = 1; ; looks++) {
    const found = youngerSiblingsWith(variable)
    if (found.length > 0 || looks === LOOKS) return found
    await sleep(LOOK_PAUSE_MS)
  }
}
