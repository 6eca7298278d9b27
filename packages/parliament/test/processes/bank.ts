import { once } from 'node:events'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { eventually } from '../../../../testing/eventually.js'
import type { Cluster } from '../../../../testing/processes/cluster.js'
import type { Process } from '../../../../testing/processes/process.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'

const PAUSE_MS = 200
/** After this time, a caller over HTTP tries the next priest. */
const ATTEMPT_MS = 3_000
/** How far out of date a mirror may be while it is `inTouch`. */
const IN_TOUCH_MS = 5_000
/** For how long the manual lets a caller repeat an `Idempotency-Key`. */
const REPEAT_MS = 300_000

const now = () => Number(process.hrtime.bigint() / 1_000_000n)

/**
 * The users of one account, under `serve`. A caller over HTTP makes deposits with an `Idempotency-Key`, and a service
 * of each given release mirrors the balance at every priest. The services and a second caller over HTTP compete for one
 * lock, and note in a file when they enter and leave it.
 */
export class Bank {
  private readonly cluster: Cluster
  private readonly journal: string
  private readonly tellers: Process[] = []
  /** When each deposit was first sent and first acknowledged, and the version that it was given. */
  private readonly deposits: { sentAt: number; ackedAt: number; version: number }[] = []
  private readonly faults: unknown[] = []
  private callers: Promise<unknown>[] = []
  private token = ''
  private attempts = 0
  private isOpen = true

  constructor(cluster: Cluster) {
    this.cluster = cluster
    this.journal = join(cluster.folder, 'journal')
  }

  async open(releases: readonly string[]): Promise<void> {
    const { cluster, journal } = this
    writeFileSync(journal, '')
    const { url } = await cluster.json('account', 'add', 'bank', '--write', 'bank/')
    this.token = String((await cluster.json('token', '--for', 'bank')).token)
    for (const [at, release] of releases.entries()) {
      const settings = { url, access: cluster.access, priests: cluster.priests, journal, name: `teller-${at}` }
      const words = [join(__dirname, 'released-teller.js'), pathToFileURL(clientFileOf(release)).href]
      this.tellers.push(cluster.launch([process.execPath, ...words, JSON.stringify(settings)]))
    }
    const keepUp = async (step: (n: number) => Promise<void>) => {
      for (let n = 1; this.isOpen; n++) await step(n).then(() => pause(PAUSE_MS))
    }
    this.callers = [keepUp((n) => this.deposit(n)), keepUp((n) => this.useVault(n))].map((caller) =>
      caller.catch((error) => this.faults.push(error)),
    )
  }

  /** Waits until each competitor has had the lock again, and each mirror is in touch with a further deposit. */
  async more(): Promise<void> {
    const [entries, balance] = [this.entries().length, this.deposits.length + 1]
    const names = ['caller', ...this.tellers.map((_, at) => `teller-${at}`)]
    const hasEntered = (name: string) => this.entries().some((line, at) => at >= entries && line.endsWith(name))
    await this.until('a turn of each at the lock', () => names.every(hasEntered))
    for (const teller of this.tellers)
      for (const mirror of ['any', ...this.cluster.names])
        await teller.says((line) => line.mirror === mirror && Number(line.balance) >= balance)
    // The priest that has answered an earlier deposit may have another release by now, and the store another level.
    const recent = [...this.deposits.entries()].filter(([, { sentAt }]) => now() - sentAt < REPEAT_MS)
    for (const [at, { version }] of recent.filter((_, at) => at % Math.ceil(recent.length / 6) === 0))
      expect(await this.increment(at + 1)).toMatchObject({ status: 200, value: at + 1, version })
    this.expectNoFault()
  }

  /** Freezes a priest until its mirrors are too old to be in touch. It then gets the attempts that were given up. */
  async freeze(name: string): Promise<void> {
    await this.cluster.signal(name, 'SIGSTOP')
    const { length } = this.deposits
    await this.until('deposits without that priest', () => this.deposits.length > length + 1)
    await pause(IN_TOUCH_MS + 1_000)
    this.cluster.thaw()
  }

  async close(): Promise<void> {
    this.isOpen = false
    await Promise.all(this.callers)
  }

  /** Ends the load, and checks that each deposit has counted once. */
  async expectWhole(): Promise<void> {
    await this.close()
    for (const teller of this.tellers) teller.child.stdin?.write('end\n')
    for (const teller of this.tellers) expect([await teller.end(), teller.stderr]).toEqual([0, ''])
    this.expectNoFault()
    const citizen = this.cluster.citizen()
    expect((await citizen.get('bank/balance')).value).toBe(`${this.deposits.length}`)
    expect(await citizen.lockStatus('bank/vault')).toMatchObject({ holders: [], waiting: [] })
  }

  /**
   * Checks that no two have held the lock at once, that its tokens have grown, and that no stale mirror was in touch.
   */
  private expectNoFault(): void {
    expect(this.faults).toEqual([])
    const tokenIn = (line = 'leave 0') => Number(line.split(' ')[1])
    const isOutOfTurn = (line: string, at: number, lines: string[]) =>
      at % 2 === 0
        ? !line.startsWith('enter') || tokenIn(line) <= tokenIn(lines[at - 1])
        : line !== lines[at - 1]?.replace('enter', 'leave')
    expect(this.entries().filter(isOutOfTurn)).toEqual([])
    const lacksOldDeposit = ({ at, balance }: Record<string, unknown>) =>
      (this.deposits[Number(balance)]?.ackedAt ?? Number.POSITIVE_INFINITY) < Number(at) - IN_TOUCH_MS
    for (const teller of this.tellers) expect(teller.said.filter(lacksOldDeposit)).toEqual([])
  }

  private entries(): string[] {
    return readFileSync(this.journal, 'utf8').split('\n').slice(0, -1)
  }

  private until(what: string, isDone: () => boolean): Promise<unknown> {
    return eventually(what, () => {
      expect([...this.faults, ...this.tellers.filter(({ hasEnded }) => hasEnded).map(String)]).toEqual([])
      return isDone()
    })
  }

  /** Sends each deposit twice, as after a lost answer. */
  private async deposit(n: number): Promise<void> {
    const sentAt = now()
    const first = await this.increment(n)
    expect(first).toMatchObject({ status: 200, value: n })
    this.deposits.push({ sentAt, ackedAt: now(), version: first.version })
    expect(await this.increment(n)).toEqual(first)
  }

  private increment(n: number) {
    return this.post('increment', { key: 'bank/balance' }, `deposit ${n}`)
  }

  private async useVault(n: number): Promise<void> {
    const ask = () => this.post('lock', { name: 'bank/vault', ttlMs: 60_000, waitMs: 60_000 }, `vault ${n}`)
    const { status, token, lease } = await ask()
    expect(status).toBe(200)
    appendFileSync(this.journal, `enter ${token} caller\n`)
    expect(await ask()).toMatchObject({ status, token, lease })
    appendFileSync(this.journal, `leave ${token} caller\n`)
    expect(await this.post('end', { lease }, `end ${n}`)).toMatchObject({ status })
  }

  /** Repeats a request at each priest in turn, until one gives an answer that is not a 5xx. */
  private post(route: string, body: object, key: string) {
    const { urls, access } = this.cluster
    const headers = { authorization: `Bearer ${this.token}`, 'idempotency-key': key }
    const attempt = async () => {
      const url = `${urls[this.attempts++ % urls.length]?.replace('wss:', 'https:')}/v1/${route}`
      const signal = AbortSignal.timeout(ATTEMPT_MS)
      const sent = request(url, { method: 'POST', agent: false, headers, signal, ca: `${access.tls?.ca}` })
      const [response] = await once(sent.on('error', () => {}).end(JSON.stringify(body)), 'response')
      const answer = { ...Object(await json(response)), status: response.statusCode }
      return answer.status < 500 && answer
    }
    return eventually(`an answer to ${key}`, () => attempt().catch(() => null), 60_000)
  }
}
