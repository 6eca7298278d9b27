import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

// File watchers such as nodemon signal `up` and its priests together, and may start the next `up` at once. But a custom
// law must be paused before the priests stop. So `up` records its current shutdown step in a file, on which its priests
// and the next `up` wait.

export type Step = 'pausing' | 'leaving'

/** How much later than its priests `up` may receive the same signal. */
const SIGNAL_MS = 300
const POLL_MS = 50
/**
 * The longest wait for one shutdown step. A killed `up` leaves its file behind, and if its pid is reused, we would
 * otherwise wait forever.
 */
const STEP_MS_MAX = 30_000

const noteIn = (dir: string): string => join(dir, 'ENDING')

/** Records this process's shutdown step in `dir`. A null `step` removes the file. */
export function noteEnding(dir: string, step: Step | null): void {
  try {
    if (step === null) return rmSync(noteIn(dir), { force: true })
    writeFileSync(`${noteIn(dir)}.new`, `${process.pid} ${step}`)
    renameSync(`${noteIn(dir)}.new`, noteIn(dir))
  } catch {
    // Ignore the error: shutdown must work on a full disk too.
  }
}

/** Resolves when no other `up` is shutting down the cluster in `dir`. */
export const afterEnding = (dir: string): Promise<void> => waitWhile(() => stepIn(dir) !== null)

/** Delays a priest's reaction to a signal until an `up` that received the same signal has paused the law. */
export async function afterPausing(dir: string, act: (isEnding: boolean) => void): Promise<void> {
  if (existsSync(join(dir, 'island.json'))) await sleep(SIGNAL_MS)
  await waitWhile(() => stepIn(dir) === 'pausing')
  act(stepIn(dir) !== null)
}

async function waitWhile(condition: () => boolean): Promise<void> {
  for (let ms = 0; ms < STEP_MS_MAX && condition(); ms += POLL_MS) await sleep(POLL_MS)
}

function stepIn(dir: string): string | null {
  try {
    const [pid, step = null] = readFileSync(noteIn(dir), 'utf8').split(' ')
    process.kill(Number(pid), 0)
    return step
  } catch {
    return null
  }
}
