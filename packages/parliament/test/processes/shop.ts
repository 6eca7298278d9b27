import { once } from 'node:events'
import { request } from 'node:https'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { eventually } from '../../../../testing/eventually.js'
import type { Cluster } from '../../../../testing/processes/cluster.js'
import type { Process } from '../../../../testing/processes/process.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'

const PAUSE_MS = 50

/**
 * The users of one account, under `serve`. A caller writes orders over HTTP, to each priest in turn. A service of each
 * given release holds a lock, and counts the orders with a consumer.
 */
export class Shop {
  private readonly cluster: Cluster
  private readonly tallies: Process[] = []
  /** The version of each acknowledged order. */
  private readonly written = new Map<string, number>()
  /** The orders for which a priest has said that nothing was written. */
  private readonly refused: string[] = []
  private readonly statuses = new Set<number>()
  private ordering = Promise.resolve()
  private state: 'work' | 'hold' | 'end' = 'work'

  constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  async open(releases: readonly string[]): Promise<void> {
    const { cluster } = this
    const { url } = await cluster.json('account', 'add', 'shop', '--write', 'shop/')
    for (const [name, release] of releases.entries()) {
      const words = [
        join(__dirname, 'released-tally.js'),
        pathToFileURL(clientFileOf(release)).href,
        `${name}`,
        `${url}`,
      ]
      this.tallies.push(cluster.launch([process.execPath, ...words]))
    }
    for (const tally of this.tallies) await tally.line('ready')
    this.ordering = this.writeOrders(String((await cluster.json('token', '--for', 'shop')).token))
  }

  /** Waits until further orders have been acknowledged. */
  async more(): Promise<void> {
    const goal = this.written.size + 3
    await eventually('more orders', () => this.written.size >= goal || null)
  }

  /** Makes the caller pause, or go on. */
  order(state: 'work' | 'hold'): void {
    this.state = state
  }

  async close(): Promise<void> {
    this.state = 'end'
    await this.ordering
  }

  /** Checks that no order was lost, invented or counted twice, and that no lock was lost. */
  async expectWhole(): Promise<void> {
    await this.close()
    const citizen = this.cluster.citizen()
    const stored = new Map<string, number>()
    for await (const { key, version } of citizen.list({ prefix: 'shop/orders/' })) stored.set(key, version)
    expect(Object.fromEntries(stored)).toMatchObject(Object.fromEntries(this.written))
    expect(this.refused.filter((key) => stored.has(key))).toEqual([])
    // A restart must not look like a wrong token or a bad request.
    expect([...this.statuses].filter((status) => status !== 200 && status < 500)).toEqual([])
    for (const [name, tally] of this.tallies.entries()) {
      const counted = async () => Number((await citizen.get(`shop/tally/${name}`)).value)
      await eventually(`the tally of ${tally}`, async () => (await counted()) >= stored.size || null)
      tally.child.stdin?.write('end\n')
      expect([await tally.end(), await counted()]).toEqual([0, stored.size])
    }
  }

  private async writeOrders(token: string): Promise<void> {
    const { cluster } = this
    const options = { method: 'POST', agent: false, headers: { authorization: `Bearer ${token}` } }
    for (let n = 1; this.state !== 'end'; n++) {
      await pause(PAUSE_MS)
      if (this.state === 'hold') continue
      const key = `shop/orders/${n}`
      const url = `${cluster.urls[n % cluster.urls.length]?.replace('wss:', 'https:')}/v1/put`
      const sent = request(url, { ...options, ca: `${cluster.access.tls?.ca}` }).end(
        JSON.stringify({ key, value: `${n}` }),
      )
      try {
        const [response] = await once(sent, 'response')
        const { version, error } = Object(await json(response))
        this.statuses.add(response.statusCode)
        if (error === undefined) this.written.set(key, version)
        else if (error.outcome === 'none') this.refused.push(key)
      } catch {
        // The priest is down, or has ended before its reply. So the order may be stored or not.
      }
    }
  }
}
