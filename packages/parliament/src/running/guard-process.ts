import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { machineMs, type Order } from './guard.js'
import { youngerSiblingsWith } from './process-table.js'
import { ProcessTree } from './process-tree.js'

// The program of a `Guard`. Only its parent can write to its stdin, so the end of the input says that it has died.

const LOOKS = 10
const LOOK_PAUSE_MS = 10

// Whoever kills all that is called node or parliament leaves this process to end the command.
process.title = 'paxon-guard'
// A service manager sends its signal to all processes.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']) process.on(signal, () => {})

const { ids, starting, graceMs, endAt } = await lastOrder()
const tree = new ProcessTree(starting === undefined ? ids : await startedWith(starting))
const lateMs = endAt === null ? 0 : Math.max(0, machineMs() - endAt)
await tree.end(Math.max(0, graceMs - lateMs))
process.exit()

/** Resolves when an order is to be carried out. */
function lastOrder(): Promise<Order> {
  return new Promise((resolve) => {
    let order: Order = { ids: [], graceMs: 0, endAt: null }
    let timer: NodeJS.Timeout | undefined
    // The time is taken before stdin is read, so that no order is missed which was sent before the deadline.
    const actIfDue = (firedAt: number) => {
      if (order.endAt === null) return
      if (firedAt >= order.endAt) return resolve(order)
      setTimer()
    }
    const setTimer = () => {
      clearTimeout(timer)
      // If this process stood still itself, newer orders are waiting. They are read before an immediate runs.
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
 * Finds a command whose number the parent has not told any more: on a busy machine a command can get far before its
 * parent runs again. Whoever adopts this process adopts the command too. That, and loading the command, take a moment.
 */
async function startedWith(variable: string): Promise<number[]> {
  for (let looks = 1; ; looks++) {
    const found = youngerSiblingsWith(variable)
    if (found.length > 0 || looks === LOOKS) return found
    await sleep(LOOK_PAUSE_MS)
  }
}
