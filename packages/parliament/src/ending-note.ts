import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

// Watchers such as nodemon signal a whole tree of processes, and may start the next one at once. So while `up` ends an
// island with a law of the user's own, a file says how far it is. Its priests and the next `up` wait for that.

export type Step = 'pausing' | 'leaving'

/** How much later than its priests `up` may get the same signal, ms. */
const SIGNAL_MS = 300
const POLL_MS = 50
/** No step takes so long, ms. The number of a process that was killed may belong to another one by now. */
const STEP_MS_MAX = 30_000

const noteIn = (dir: string): string => join(dir, 'ENDING')

/** @param step null removes the note */
export function noteEnding(dir: string, step: Step | null): void {
  try {
    if (step === null) return rmSync(noteIn(dir), { force: true })
    writeFileSync(`${noteIn(dir)}.new`, `${process.pid} ${step}`)
    renameSync(`${noteIn(dir)}.new`, noteIn(dir))
  } catch {
    // The island must end on a full disk too.
  }
}

/** Resolves when no other `up` is ending this island. */
export const afterEnding = (dir: string): Promise<void> => waitWhile(() => stepIn(dir) !== null)

/** Lets a priest act on a signal, but not before an `up` that has got the same one has paused the law. */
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
