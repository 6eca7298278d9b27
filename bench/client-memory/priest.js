// The priest that run.js measures. It tells its address, and answers each message with the memory that it uses.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const [clone, dir, god] = process.argv.slice(2)
const { Priest } = await import(pathToFileURL(join(clone, 'packages/priest/dist/index.js')).href)
const priest = new Priest({ name: 'alpha', dir, god: [god] })
await priest.enter()
await priest.ready({ deadlineMs: 300_000 })
process.on('disconnect', () => process.exit())
process.on('message', () => {
  // Buffers are freed only after the collection that finds them unused.
  globalThis.gc()
  globalThis.gc()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  process.send({ heap: heapUsed, buffers: arrayBuffers, process: 1024 * process.resourceUsage().maxRSS })
})
process.send(priest.status().url)
