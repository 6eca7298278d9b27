import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { type DefinedLaw, observeCalls } from '@paxon/law'
import { programPath } from './programs.ts'

export interface WatchdogData {
  /** Shared memory: the serial number of the running law call (0 if none), its index in `names`, and its decree. */
  readonly running: Float64Array
  readonly names: readonly string[]
  readonly priest: string
  /** The log; null for stdout. */
  readonly file: string | null
  readonly isPretty: boolean
}

/**
 * Starts a watchdog thread that logs a law call that does not return. It never interrupts the call, since priests of
 * different speeds would then diverge.
 * @returns a function that stops the thread
 */
export async function logStuckCalls(
  law: DefinedLaw,
  log: Omit<WatchdogData, 'running' | 'names'>,
): Promise<() => void> {
  const names = ['a call', 'migrate', ...Object.keys({ ...law.commands, ...law.questions })]
  const indexes = new Map(names.map((name, index) => [name, index]))
  const running = new Float64Array(new SharedArrayBuffer(3 * Float64Array.BYTES_PER_ELEMENT))
  const workerData: WatchdogData = { ...log, running, names }
  // Empty `execArgv` and `env` keep the worker from loading the user's preloads, such as a tracer.
  const worker = new Worker(programPath('law-watchdog'), { workerData, execArgv: [], env: {} })
  await once(
    worker.on('error', () => {}),
    'online',
  )
  worker.unref()
  let serial = 0
  observeCalls((call, decree) => {
    running[0] = call === null ? 0 : ++serial
    if (call === null) return
    running[1] = indexes.get(call) ?? 0
    running[2] = decree
  })
  return () => {
    observeCalls(null)
    void worker.terminate()
  }
}
