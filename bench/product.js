import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath, pathToFileURL } from 'node:url'

const REPOSITORY = fileURLToPath(new URL('..', import.meta.url))
const commandIn = (clone) => join(clone, 'packages/parliament/bin/parliament.js')
const citizenIn = (clone) => join(clone, 'packages/citizen/dist/index.js')

/** Whether the packages are built. @param {string} clone folder of a clone of this repository */
export const isBuilt = (clone = REPOSITORY) => existsSync(citizenIn(clone))

/**
 * Runs `parliament up` with three priests.
 *
 * @param {string} folder the island's folder, which must not exist yet
 * @param {string[]} flags further flags of `up`
 * @param {string} clone the clone whose command line and client library are used
 * @param {string} [secret] that of the clients
 * @returns {Promise<import('./measure.js').Side & { urls: Map<string, string>, readyMs: number }>} `urls`: where
 *   clients find each priest, by its name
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
    return {
      readyMs,
      urls: new Map(priests.map(({ name, url }) => [name, url])),
      pids: priests.map((priest) => priest.pid),
      connect: ({ at = priests.map((priest) => priest.url), learn } = {}) => Citizen.connect({ at, learn, secret }),
      async stop() {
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
