// Makes a priest with a heap of 256 MiB keep as much for clients as it will, and measures its memory. Ends with 1 if
// the priest dies. All cases take some minutes.
// node bench/client-memory/run.js [--clone FOLDER] [CASE …]

import { fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { freePort } from '../../testing/processes/machine.js'
import { programOf } from '../../testing/processes/releases.js'
import { CASES } from './cases.js'
import { Client } from './client.js'

const { values, positionals } = parseArgs({ options: { clone: { type: 'string' } }, allowPositionals: true })
const clone = values.clone ?? fileURLToPath(new URL('../..', import.meta.url))
const unknown = positionals.find((name) => !Object.hasOwn(CASES, name))
if (unknown !== undefined) {
  console.error(`There is no case "${unknown}". These are there: ${Object.keys(CASES).join(', ')}.`)
  process.exit(2)
}

function startPriest(folder, god) {
  const child = fork(new URL('priest.js', import.meta.url), [clone, folder, `ws://${god}`], {
    execArgv: ['--max-old-space-size=256', '--expose-gc'],
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  })
  let stderr = ''
  child.stderr.on('data', (text) => {
    stderr += text
  })
  const ended = once(child, 'close').then(
    ([code, signal]) =>
      `the priest died: ${/heap out of memory/.test(stderr) ? 'its heap was full' : (signal ?? code)}`,
  )
  const message = () =>
    Promise.race([once(child, 'message').then(([sent]) => sent), ended.then((why) => Promise.reject(new Error(why)))])
  return {
    url: message(),
    memory() {
      child.send('measure', () => {})
      return message()
    },
    async kill() {
      child.kill('SIGKILL')
      await ended
    },
  }
}

/** @returns the most memory that the priest has used, MiB */
async function run(act) {
  const folder = mkdtempSync(join(tmpdir(), 'parliament-memory-'))
  const at = `127.0.0.1:${await freePort()}`
  const command = programOf(clone)
  const god = spawn(process.execPath, [command, 'god', '--found', 'alpha', '--listen', at], { stdio: 'ignore' })
  let priest = startPriest(folder, at)
  const clients = []
  const most = { heap: 0, buffers: 0, process: 0 }
  async function connect() {
    const client = await Client.connect(await priest.url)
    clients.push(client)
    return client
  }
  async function measure() {
    for (const [kind, bytes] of Object.entries(await priest.memory()))
      most[kind] = Math.max(most[kind], Math.round(bytes / 2 ** 20))
  }
  async function restart() {
    await priest.kill()
    priest = startPriest(folder, at)
    await priest.url
  }
  try {
    // If the priest has died, measuring says so.
    await act({ client: await connect(), connect, measure, restart }).finally(measure)
    return most
  } finally {
    for (const client of clients) client.close()
    god.kill()
    await priest.kill()
    rmSync(folder, { recursive: true })
  }
}

const print = (name, ...cells) => console.log(name.padEnd(24), ...cells.map((cell) => `${cell}`.padStart(8)))
print('MiB', 'heap', 'buffers', 'process')
for (const name of positionals.length > 0 ? positionals : Object.keys(CASES)) {
  try {
    print(name, ...Object.values(await run(CASES[name])))
  } catch (error) {
    print(name, error.message)
    process.exitCode = 1
  }
}
