import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '../../../../testing/folder.ts'
import { Cluster, NAMES } from '../../../../testing/processes/cluster.js'
import { writeCharter } from '../../src/charter/write-charter.ts'
import { type ServeOptions, type Serving, serve } from '../../src/serving/serve.ts'

const running: Serving[] = []
export const stopAll = () => Promise.all(running.splice(0).map((each) => each.leave({ all: true })))
afterEach(stopAll)

/** The hosts of a cluster, of which so many are founders, for tests of the function `serve` in this process. */
export async function machines(founders: number, secret?: string) {
  const cluster = new Cluster({ dir: temporaryFolder() })
  const { dir: folder, charter } = cluster
  const dirOf = (name: string) => join(folder, name)
  const hostOf = (name: string) => cluster.hostOf(name)
  const urlOf = (name: string) => cluster.urlOf(name)
  const portOf = (name: string) => Number(new URL(urlOf(name)).port)
  await cluster.addHosts(...NAMES.map((name) => ({ name })))
  const hosts = NAMES.slice(0, founders).map(hostOf)
  await writeCharter({ charter, hosts, secret })
  const start = async (name: string, more: Partial<ServeOptions> = {}) => {
    const member = await serve({ charter, host: hostOf(name), dir: dirOf(name), ...more })
    running.push(member)
    return member
  }
  const wipe = (name: string) => rmSync(dirOf(name), { recursive: true })
  return { folder, charter, hosts, portOf, hostOf, urlOf, dirOf, start, wipe }
}
