import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Cluster } from '../../../../testing/processes/cluster.js'
import type { Process } from '../../../../testing/processes/process.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'

/** Citizens of one release in a process of their own, which read and write until they or the cluster are stopped. */
export class CitizenProcess {
  private readonly process: Process

  constructor(cluster: Cluster, release: string, name: string) {
    const args = [pathToFileURL(clientFileOf(release)).href, name, JSON.stringify(cluster.access), ...cluster.urls]
    this.process = cluster.launch([process.execPath, join(__dirname, 'released-citizen.js'), ...args])
  }

  /** Waits until its citizens have done more rounds of calls. @throws Error if one of them had a wrong answer */
  async more(rounds: number): Promise<void> {
    const goal = this.process.count('a round') + rounds
    await this.process.until(`${rounds} more rounds of calls`, () => this.process.count('a round') >= goal || undefined)
  }

  /** Lets the calls under way end, and no others begin until it is told to work again. */
  order(order: 'work' | 'hold' | 'end'): void {
    this.process.child.stdin?.write(`${order}\n`)
  }

  /** Lets the calls under way end. @returns how often its citizens have counted. @throws Error as {@link more} */
  async stop(): Promise<number> {
    this.order('end')
    if ((await this.process.end()) !== 0) throw new Error(`${this.process}`)
    return Number(this.process.said.at(-1)?.text)
  }
}
