import { writeSync } from 'node:fs'
import { Worker } from 'node:worker_threads'
import { isDefinedLaw } from '@paxon/law'
import { messageOf } from '@paxon/wire'
import { lawFrom } from './settings/law-module.ts'

// The child process in which `checkLaw` loads a law. It writes its result to file descriptor 3, since the law may print
// to stdout and stderr.
const ANSWER_FD = 3
/**
 * A law that loops keeps the main thread from noticing that stdin has closed. So this code runs in another thread, and
 * kills the process. It waits a second first, so that a normal exit can run the law's exit handlers.
 */
const LAST_RESORT = `
  const kill = () => process.kill(process.pid, 'SIGKILL')
  new (require('node:net').Socket)({ fd: 0 }).on('close', () => setTimeout(kill, 1000)).resume()`

const [, , file = ''] = process.argv
process.stdin.on('close', () => process.exit()).resume()
try {
  new Worker(LAST_RESORT, { eval: true, env: {}, execArgv: [] }).on('error', () => {})
} catch {
  // Node's permission model may forbid threads, which is no reason to refuse the law.
}
const found = await lawFrom(file).then(
  (law) => ({ isDefined: isDefinedLaw(law) }),
  (error: unknown) => ({ why: messageOf(error) }),
)
writeSync(ANSWER_FD, JSON.stringify(found))
process.exit()
