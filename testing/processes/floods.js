import { join } from 'node:path'

/** @typedef {import('./cluster.js').Cluster} Cluster */

/** The kinds of flooder.js. The writes come last, since they push the keys that others read out of the history. */
export const FLOODS = [
  'lists',
  'later pages',
  'histories',
  'past',
  'watches',
  'connections',
  'connections over HTTP',
  'lists over HTTP',
  'failing transactions',
  'writes',
]

/** Writes the 400 kB that floods read. @param {Cluster} cluster under `serve` @returns a decree after them */
export async function stock(cluster) {
  const citizen = cluster.citizen(undefined, { name: 'stock' })
  await citizen.putAll(Array.from({ length: 2_000 }, (_, i) => [`items/${i}`, 'x'.repeat(200)]))
  const { decree } = await citizen.put('plan', 'ready')
  citizen.close()
  return decree
}

/**
 * Starts a program that floods these priests, and waits until its calls are under way.
 * @param {Cluster} cluster @param {string} kind @param {string[]} priests @param {number} decree from {@link stock}
 */
export async function flood(cluster, kind, priests, decree) {
  const program = join(import.meta.dirname, 'flooder.js')
  const urls = priests.map((name) => cluster.urlOf(name))
  const flooder = cluster.launch([process.execPath, program, kind, cluster.charter, `${decree}`, ...urls])
  await flooder.line('"flooding"')
  return {
    /** @returns how many of its calls were `done`, and how many have `failed` */
    async stop() {
      await flooder.stop()
      return flooder.said.at(-1) ?? {}
    },
  }
}
