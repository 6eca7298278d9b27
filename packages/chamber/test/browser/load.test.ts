import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { chamberPages } from '@paxon/god'
import type { Connection } from '@paxon/messenger'
import { type CitizenReply, encodeReplies } from '@paxon/wire'
import { FakeParliament, FakePriest, openPort } from '../../../../testing/citizen/fake-priest.ts'
import { World } from '../../../../testing/citizen/world.ts'
import { eventually } from '../../../../testing/eventually.js'
import { inBrowser } from './in-browser.ts'

const ROOT = join(__dirname, '../../../..')
const RATE = 2_000
const BATCH_MS = 20
const site = join(ROOT, 'dist/site')

/** Runs in the page. Each drawing makes one table, that of the priests. */
const COUNTING = `{
  const counts = (globalThis.counts = { drawings: 0, frames: 0 })
  const create = document.createElement.bind(document)
  document.createElement = (tag) => {
    if (tag === 'table') counts.drawings += 1
    return create(tag)
  }
  const onFrame = () => {
    counts.frames += 1
    requestAnimationFrame(onFrame)
  }
  requestAnimationFrame(onFrame)
}`

/** Passes exactly so many decrees a second for the page that watches it, whatever this machine's disks can do. */
class SteadyPriest {
  private readonly parliament = new FakeParliament()
  private watch: { readonly id: number; readonly connection: Connection } | null = null
  readonly priest = new FakePriest(new World(), 'alpha', this.parliament, {
    president: 'alpha',
    script: (request, priest, connection) => {
      if (request.type !== 'watch') return priest.answer(request)
      this.watch = { id: request.id, connection }
      return { type: 'watching', id: request.id, decree: request.after ?? 0 }
    },
  })

  get isWatched(): boolean {
    return this.watch !== null
  }

  async pass(count: number): Promise<void> {
    const begin = performance.now()
    for (let sent = 0; sent < count;) {
      await new Promise((resolve) => setTimeout(resolve, BATCH_MS))
      const due = Math.min(count, Math.floor(((performance.now() - begin) * RATE) / 1_000))
      const replies: CitizenReply[] = []
      for (; sent < due; sent++) {
        this.parliament.pass()
        const { number } = this.parliament
        const body = Buffer.from(JSON.stringify([[`key-${number % 100}`, `${number} ${'x'.repeat(100)}`, number]]))
        replies.push({ type: 'event', id: this.watch?.id ?? 0, decree: number, body })
      }
      replies.push({ type: 'seen', decree: this.parliament.number })
      this.watch?.connection.send(encodeReplies(replies))
    }
  }

  get number(): number {
    return this.parliament.number
  }
}

jest.setTimeout(120_000)
/** Closes the servers, also after a failure: jest would not end while they listen. */
let stop = async () => {}
afterAll(() => stop())

const isHere = ({ hostname }: URL): boolean => hostname === '127.0.0.1'

inBrowser('the live page under load', isHere, (newPage) => {
  test('follows 2,000 decrees a second with at most one drawing a frame, and does not grow', async () => {
    const priest = new SteadyPriest()
    let url = ''
    const facts = () => ({ priests: [{ name: 'alpha', url }], hasSecret: false, changes: [] })
    const pages = chamberPages({ site, token: null, origin: () => '', facts, change: async () => {} })
    const server = createServer((request, response) => {
      const { status, headers, body } = pages.onGet(request.url ?? '') ?? { status: 404, body: '' }
      response.writeHead(status, headers).end(body)
    })
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const listener = await openPort(priest.priest, [origin])
    stop = async () => {
      server.close()
      await new Promise<void>((done) => listener.close(done))
    }
    url = `ws://127.0.0.1:${listener.port}`

    const page = await newPage()
    await page.addInitScript(COUNTING)
    await page.goto(origin)
    const load = async (count: number) => {
      await priest.pass(count)
      await page.locator('#decrees li', { hasText: `= ${priest.number} x` }).waitFor()
    }
    const profile = await page.context().newCDPSession(page)
    await profile.send('HeapProfiler.enable')
    const heap = async () => {
      await profile.send('HeapProfiler.collectGarbage')
      return (await profile.send('Runtime.getHeapUsage')).usedSize
    }
    await eventually('the page watches', () => (priest.isWatched ? true : null))
    // As many as the page keeps, so that afterwards each decree takes the place of an older one.
    await load(5_000)
    const before = await heap()
    await load(10_000)
    expect((await heap()) - before).toBeLessThan(1_000_000)
    expect(await page.locator('*').count()).toBeLessThan(1_000)
    // So its work does not grow with the rate of decrees, and a slow browser draws less often and does not fall behind.
    const { drawings, frames } = await page.evaluate<{ drawings: number; frames: number }>('counts')
    expect(drawings).toBeGreaterThan(0)
    expect(drawings).toBeLessThanOrEqual(frames)
  })
})
