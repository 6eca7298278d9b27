import { pathToFileURL } from 'node:url'
import type { Cluster } from '../../../../testing/processes/cluster.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'

/** Programs with a client that stays with alpha. */
export function clientPrograms(cluster: Cluster) {
  /** The text of a program that says `done` after this work. */
  function programOf(work: string, { name = undefined as unknown } = {}) {
    const options = { at: cluster.urlOf('alpha'), learn: false, ...cluster.access, name }
    return `import(${JSON.stringify(pathToFileURL(clientFileOf()))}).then(async ({ Citizen }) => {
    const citizen = new Citizen(${JSON.stringify(options)}); ${work}; console.log('done') })`
  }

  async function start(...words: string[]) {
    const started = cluster.launch([process.execPath, ...words])
    await started.line('done')
    return started.child.pid
  }

  return { programOf, start }
}
