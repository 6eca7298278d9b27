import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { load } from './measure.js'

const REPOSITORY = fileURLToPath(new URL('..', import.meta.url))
const commandIn = (clone) => join(clone, 'packages/parliament/bin/parliament.js')
const citizenIn = (clone) => join(clone, 'packages/citizen/dist/index.js')

/** Whether the packages are built. @param {string} clone folder of a clone of this repository */
export const isBuilt = (clone = REPOSITORY) => existsSync(citizenIn(clone))

/**
 * Runs `parliament up` with three priests, and one client.
 *
 * @param {string} folder the island's folder, which must not exist yet
 * @param {string[]} flags further flags of `up`
 * @param {string} clone the clone whose command line and client library are used
 * @param {string} [secret] that of the client
 * @returns {Promise<import('./measure.js').Side & { urls: Map<string, string> }>}
 */
export async function startProduct(folder, flags = [], clone = REPOSITORY, secret = undefined) {
  const begin = performance.now()
  const up = spawn(process.execPath, [commandIn(clone), 'up', '--json', '--dir', folder, '--port', '0', ...flags], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, PARLIAMENT_LOG_LEVEL: 'error' },
  })
  const exited = once(up, 'exit')
  try {
    const { priests } = await ready(up)
    const readyMs = performance.now() - begin
    const { Citizen } = await import(pathToFileURL(citizenIn(clone)).href)
    const connect = () => Citizen.connect({ at: priests.map((priest) => priest.url), secret })
    const citizen = await connect()
    return {
      readyMs,
      urls: new Map(priests.map(({ name, url }) => [name, url])),
      pids: priests.map((priest) => priest.pid),
      load: (inFlight, seconds) => load([citizen], inFlight, seconds),
      async gather(count) {
        const many = await Promise.all(Array.from({ length: count }, connect))
        return {
          load: (seconds) => load(many, 1, seconds),
          leave() {
            for (const one of many) one.close()
          },
        }
      },
      async stop() {
        citizen.close()
        up.kill('SIGTERM')
        await exited
      },
    }
  } catch (failure) {
    up.kill('SIGTERM')
    throw failure
  }
}

/** Waits for the first line of `up --json`, which says that all priests are ready. */
function ready(up) {
  return new Promise((resolve, reject) => {
    createInterface({ input: up.stdout }).once('line', (line) => {
      const output = JSON.parse(line)
      if (output.event === 'ready') resolve(output)
      else reject(new Error(`\`parliament up\` did not start. It printed: ${line}`))
    })
    up.once('exit', (code) => reject(new Error(`\`parliament up\` ended with exit code ${code} before it was ready`)))
  })
}
