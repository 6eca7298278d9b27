import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Cluster } from '../../../../testing/processes/cluster.js'
import type { Process } from '../../../../testing/processes/process.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'

export interface Release {
  /** Its name in testing/releases. */
  readonly release: string
  /** Its highest feature level. */
  readonly level: number
}

/** The releases since `serve` whose data are kept. Each other one stores nothing that the one before it did not. */
export const WITH_DATA: readonly Release[] = [
  { release: '0.4.0', level: 5 },
  { release: '0.5.0', level: 6 },
  { release: '0.6.0', level: 7 },
  { release: '0.7.0', level: 8 },
  { release: '0.8.0', level: 8 },
  { release: '0.9.0', level: 9 },
  { release: '0.10.0', level: 9 },
  { release: '0.11.0', level: 9 },
  { release: '0.15.0', level: 10 },
  { release: '0.16.0', level: 11 },
]
export const SINCE_BACKUPS: readonly Release[] = [
  { release: '1718b970', level: 3 },
  { release: '86f9fde1', level: 4 },
  ...WITH_DATA,
]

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

/** A program with the library of a release. @returns makes a call there, and tells how it has ended */
export function releasedService(cluster: Cluster, release: string, options: object) {
  const words = [join(__dirname, 'released-account.js'), pathToFileURL(clientFileOf(release)).href]
  const program = cluster.launch([process.execPath, ...words, JSON.stringify({ deadlineMs: 20_000, ...options })])
  let calls = 0
  const call = async (...call: unknown[]) => {
    const id = ++calls
    program.child.stdin?.write(`${JSON.stringify([id, ...call])}\n`)
    const { id: _, ...ended } = await program.says((line) => line.id === id)
    return ended
  }
  return Object.assign(call, { program })
}
