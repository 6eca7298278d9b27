// Runs command lines one after another in one process, see command-server.ts. Each request is a line of JSON on stdin,
// encoded as a URI, and each answer a line on file descriptor 3. What commands print goes to stdout and stderr.
import { writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { useCompileCache } from '../../packages/parliament/src/compile-cache.ts'

useCompileCache()
const { run } = await import('../../dist/run.js')

const ANSWER_FD = 3
const own = process.env
const home = process.cwd()
let isRunning = false
const answer = (code, hasExited) => writeSync(ANSWER_FD, `${JSON.stringify({ code, hasExited })}\n`)

// A command may end the process.
process.on('exit', (code) => isRunning && answer(code, true))
for await (const line of createInterface({ input: process.stdin })) {
  const { args, cwd, env } = JSON.parse(decodeURI(line))
  process.env = { ...own, ...env }
  process.chdir(cwd)
  isRunning = true
  const code = await run(args)
  isRunning = false
  // A priest adds these listeners, and its process ends with it otherwise.
  process.removeAllListeners('uncaughtException').removeAllListeners('unhandledRejection')
  process.chdir(home)
  answer(code, false)
}
process.exit()
