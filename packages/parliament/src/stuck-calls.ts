import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { type DefinedLaw, observeCalls } from '@paxon/law'
import { programPath } from './programs.js'

export interface WatchdogData {
  /** Shared memory: a serial number of the call that runs, or else 0; the index of its name; and its decree. */
  readonly running: Float64Array
  readonly names: readonly string[]
  readonly priest: string
  /** The log; null for stdout. */
  readonly file: string | null
  readonly isPretty: boolean
}

/**
 * Lets another thread log a call of the law that does not end. It never interrupts the call, since priests would then
 * differ by their speed.
 * @returns stops that thread
 */
export async function logStuckCalls(
  law: DefinedLaw,
  log: Omit<WatchdogData, 'running' | 'names'>,
): Promise<() => void> {
  const names = ['a call', 'migrate', ...Object.keys({ ...law.commands, ...law.questions })]
  const indexes = new Map(names.map((name, index) => [name, index]))
  const running = new Float64Array(new SharedArrayBuffer(3 * Float64Array.BYTES_PER_ELEMENT))
  const workerData: WatchdogData = { ...log, running, names }
  // Without these two options, it would load what the user preloads, such as a tracer.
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
