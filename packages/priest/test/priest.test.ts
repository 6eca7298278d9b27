import { KeyValueLaw } from '@paxon/law'
import { LegislatorCore } from '@paxon/synod'
import { CLOSE, ParliamentError } from '@paxon/wire'
import { Island } from '../../../testing/priest/island.ts'
import { EXIT_INVARIANT, EXIT_LEDGER, Priest } from '../src/index.ts'

const codeOf = (end: unknown): string => (end instanceof ParliamentError ? `${end.code} ${end.outcome}` : String(end))

test('three priests are founded, follow one president, and pass a decree that was forwarded to it', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  expect(new Set(island.names.map((name) => island.host(name).status.president)).size).toBe(1)
  const citizen = island.greeting(island.follower.name)
  const session = await citizen.session()
  const id = citizen.ask({ type: 'petition', session, seq: 1, acked: 0, left: 5_000, body: new Uint8Array([1]) })
  expect(await citizen.reply(id)).toMatchObject({ type: 'answer', by: island.president.name })
  expect(citizen.repliesTo(id)).toHaveLength(1)
})

test('leave resolves when everything is closed, and no timer is left', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president } = island
  void president.priest.leave()
  await island.until(() => president.end !== null)
  expect(president.end).toBe('left')
  expect(president.timers).toBe(0)
  expect(president.get('/live')).toBeNull()
  expect(president.note.stopped).toBeNull()
  const again = president.start()
  await island.pass(20)
  await again
})

test('a priest that is told to leave while it opens its ledger leaves, and holds nothing any more', async () => {
  for (const passed of [0, 1, 2, 3]) {
    const island = new Island('alpha')
    const alpha = island.host('alpha')
    void alpha.start()
    await island.pass(passed)
    void alpha.priest.leave()
    await island.until(() => alpha.end !== null)
    expect(alpha.end).toBe('left')
    expect(alpha.get('/live')).toBeNull()
    expect(alpha.timers).toBe(0)
    const again = alpha.start()
    await island.pass(20)
    await again
  }
})

test('a priest that is told to leave while its start fails has ended, and no timer is left', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  const first = alpha.start()
  await island.pass(20)
  await first
  const { priest } = alpha
  const second = alpha.start()
  const leaving = alpha.priest.leave()
  await island.pass(5)
  await expect(second).rejects.toMatchObject({ code: 'USAGE' })
  await leaving.catch(() => {})
  expect(alpha.timers).toBe(0)
  void priest.leave()
})

test('a failed sync stops the priest for good: done rejects, a note stays, and the next start is refused', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = island.follower
  host.disk.failNextSync()
  await island.until(() => host.end !== null)
  expect(codeOf(host.end)).toBe('LEDGER_FAILED unknown')
  expect(host.note.stopped).toMatchObject({ exit: EXIT_LEDGER })
  await island.pass(5)
  expect(host.timers).toBe(0)
  expect(host.get('/live')).toBeNull()
  const refused = host.start()
  await island.pass(20)
  await expect(refused).rejects.toMatchObject({ code: 'LEDGER_FAILED' })
  expect(host.note.stopped).not.toBeNull()
  expect(host.get('/live')).toBeNull()
  const resumed = host.start({ resume: true })
  await island.pass(50)
  await resumed
  expect(host.note.stopped).toBeNull()
})

test('pages that cannot be read after the start are LEDGER_FAILED, not INVARIANT_BROKEN', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = island.follower
  const citizen = island.greeting(island.president.name)
  await citizen.session()
  await island.pass(200)
  void host.priest.leave()
  await island.until(() => host.end !== null)
  const unreadable = Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' })
  host.disk.readLater = (_path, _offset, _length, done) => {
    island.clock.after(1, () => done(unreadable, new Uint8Array(0)))
  }
  void host.start().catch(() => {})
  await island.until(() => host.end !== null)
  expect(codeOf(host.end)).toBe('LEDGER_FAILED unknown')
  expect(host.note.stopped).toMatchObject({
    exit: EXIT_LEDGER,
    why: expect.stringMatching(/^decree 1 cannot be read from .*EIO/),
  })
})

test('a sync that fails while the priest leaves is reported', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president } = island
  const citizen = island.greeting(president.name)
  await citizen.session()
  president.disk.hang()
  void president.priest.leave().catch(() => {})
  await island.pass(1_700)
  president.disk.failNextSync()
  president.disk.release()
  await island.until(() => president.end !== null)
  expect(codeOf(president.end)).toBe('LEDGER_FAILED unknown')
  expect(president.note.stopped).toMatchObject({ exit: EXIT_LEDGER })
})

test('a priest whose disk hangs leaves in time, confirms nothing that it may lose, and releases its folder', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president } = island
  const citizen = island.greeting(president.name)
  president.disk.hang()
  const id = citizen.ask({ type: 'session', left: 10_000 })
  // While the sync hangs, the petition is proposed at the next tick.
  await island.pass(30)
  const { priest } = president
  void priest.leave()
  await island.until(() => president.end !== null, 1_900)
  expect(president.end).toBe('left')
  expect(citizen.repliesTo(id)).toMatchObject([{ type: 'error', outcome: 'unknown' }])
  expect(president.timers).toBe(0)
  expect(president.log).toContainEqual(expect.stringMatching(/^left late: /))
  const unlock = president.disk.lock(`island/${president.name}/lock`)
  expect(unlock).not.toBeNull()
  unlock?.()
  president.disk.release()
  await island.pass(5)
  expect(president.note.stopped).toBeNull()
  const again = president.start()
  await island.pass(50)
  await again
  await island.until(() => president.status.president !== null)
})

test('a priest without a parliament, or one that is opening its ledger, leaves in time as well', async () => {
  for (const passed of [1, 3, 20]) {
    const island = new Island('alpha')
    const alpha = island.host('alpha')
    void alpha.start()
    await island.pass(passed)
    alpha.disk.hang()
    if (passed === 20) island.god()
    await island.pass(100)
    void alpha.priest.leave()
    await island.until(() => alpha.end !== null, 1_900)
    expect(alpha.end).toBe('left')
    alpha.disk.release()
    await island.pass(50)
    expect(alpha.timers).toBe(0)
    const again = alpha.start()
    await island.pass(50)
    await again
  }
})

test('a priest that stops on a broken invariant writes nothing more, and releases its folder', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = island.follower
  const { step } = LegislatorCore.prototype
  const broken = jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (
    this: LegislatorCore,
    event,
    now,
  ) {
    if (this.me.name === host.name) throw new Error('an invariant is broken')
    return step.call(this, event, now)
  })
  await island.until(() => host.end !== null)
  broken.mockRestore()
  expect(codeOf(host.end)).toBe('INVARIANT_BROKEN unknown')
  const { operations } = host.disk
  await island.pass(500)
  expect(host.disk.operations).toBe(operations)
  // The priest can be started again with `resume`.
  const again = host.start({ resume: true })
  await island.pass(50)
  await again
  await island.until(() => host.status.president !== null)
})

test('a port that is taken is USAGE, and nothing is changed', async () => {
  const island = new Island('alpha', 'beta')
  const alpha = island.host('alpha')
  const first = alpha.start()
  await island.pass(20)
  await first
  const { operations } = alpha.disk
  const { priest } = alpha
  const second = alpha.start()
  await island.pass(20)
  await expect(second).rejects.toMatchObject({ code: 'USAGE' })
  expect(alpha.disk.operations).toBe(operations)
  expect(priest.port).toBe(4701)
})

test('an address that nobody could dial is USAGE; an IPv6 one that is listened on can be dialled', async () => {
  const island = new Island('alpha')
  const entered = island.host('alpha').start({ advertise: 'alpha:4701' })
  await island.pass(20)
  expect(codeOf(island.host('alpha').end)).toBe('USAGE none')
  await expect(entered).rejects.toThrow('"alpha:4701" is not an address')
  const priest = new Priest({ name: 'alpha', dir: 'island', listen: { host: '::1', port: 0 } })
  expect(priest.address.peer).toBe('ws://[::1]:0')
})

test('a folder that another process has open is USAGE, and the port is closed again', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  alpha.disk.makeFolder('island/alpha')
  alpha.disk.lock('island/alpha/lock')
  const entered = alpha.start()
  await island.pass(20)
  await expect(entered).rejects.toMatchObject({ code: 'USAGE' })
  expect(alpha.get('/live')).toBeNull()
  await expect(alpha.priest.leave()).resolves.toBeUndefined()
})

test('a law that throws at a decree stops the priest with INVARIANT_BROKEN, and no error reaches the network', async () => {
  class BrokenLaw extends KeyValueLaw {
    override apply(): Uint8Array {
      throw new Error('no such thing')
    }
  }
  const island = new Island('alpha')
  island.god()
  const alpha = island.host('alpha')
  void alpha.start({ law: new BrokenLaw() })
  await island.until(() => alpha.status.president === 'alpha')
  const citizen = island.greeting('alpha')
  const session = await citizen.session()
  citizen.ask({ type: 'petition', session, seq: 1, acked: 0, left: 100, body: new Uint8Array(0) })
  await island.until(() => alpha.end !== null)
  expect(codeOf(alpha.end)).toBe('INVARIANT_BROKEN unknown')
  expect(alpha.note.stopped).toMatchObject({ exit: EXIT_INVARIANT })
  expect(alpha.timers).toBe(0)
})

test('/live, /ready and status say how it is', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const alpha = island.host('alpha')
  void alpha.start()
  await island.until(() => alpha.get('/ready') !== null)
  await island.pass(20)
  expect(alpha.get('/live')).toEqual({ status: 200, body: 'live\n' })
  expect(alpha.get('/ready')).toEqual({ status: 503, body: 'alpha belongs to no parliament yet\n' })
  expect(alpha.get('/else')).toMatchObject({ status: 404 })
  expect(alpha.status).toMatchObject({
    name: 'alpha',
    role: 'learner',
    why: 'it belongs to no parliament yet',
    passed: 0,
  })
  island.god()
  void island.host('beta').start()
  void island.host('gamma').start()
  await island.until(() => alpha.get('/ready')?.status === 200)
  expect(alpha.status).toMatchObject({ role: 'legislator', why: null, present: true, lag: 0, url: 'ws://alpha:4701' })
  alpha.priest.setPresent(false)
  expect(alpha.get('/ready')).toEqual({ status: 503, body: 'alpha is absent\n' })
  expect(alpha.status.present).toBe(false)
})

test('a priest that restarts says that it opens its ledger, and not that it belongs to no parliament', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const alpha = island.host('alpha')
  alpha.kill()
  void alpha.start()
  const told = new Set<unknown>()
  await island.until(() => {
    const ready = alpha.get('/ready')
    if (ready?.status === 503) told.add(ready.body).add(alpha.status.why)
    return ready?.status === 200
  })
  expect([...told].filter((why) => why !== null && why !== 'alpha hears no president\n')).toEqual([
    'alpha is still opening its ledger\n',
    'it is still opening its ledger',
  ])
})

test('/live reports a sync that has not ended after 10 s, and another priest presides', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president } = island
  const { name } = president
  const citizen = island.greeting(name)
  president.disk.hang()
  const id = citizen.ask({ type: 'session', left: 3_000 })
  await island.until(() =>
    island.names.every((n) => n === name || ![name, null].some((no) => no === island.host(n).status.president)),
  )
  expect(await citizen.reply(id)).toMatchObject({ type: 'error', outcome: 'unknown' })
  expect(president.get('/live')?.status).toBe(200)
  await island.pass(10_000)
  expect(president.get('/live')?.status).toBe(503)
})

test('absent: peers and citizens are cut off, and present again it catches up', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = island.follower
  const citizen = island.greeting(host.name)
  await island.pass(5)
  host.priest.setPresent(false)
  await island.pass(5)
  expect(citizen.closed).toMatchObject({ code: CLOSE.ABSENT })
  const late = island.citizen(host.name)
  await island.pass(5)
  expect(late.closed).toMatchObject({ code: CLOSE.ABSENT })
  const other = island.greeting(island.president.name)
  await other.session()
  host.priest.setPresent(true)
  await island.until(() => host.status.applied === island.president.status.applied && host.status.president !== null)
})

test('a priest that is made absent before it is open is absent when it is open', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  const entered = alpha.start()
  alpha.priest.setPresent(false)
  await island.pass(20)
  await entered
  const citizen = island.citizen('alpha')
  await island.pass(5)
  expect(citizen.closed).toMatchObject({ code: CLOSE.ABSENT })
})

test.each<[string, unknown, string]>([
  ['without a version', Object.assign(new KeyValueLaw(), { version: undefined }), 'needs version'],
  ['with a name that no parliament may have', { ...new KeyValueLaw(), name: 'x'.repeat(201) }, 'needs name'],
  ['that nobody has made yet', KeyValueLaw, 'new'],
])('a law %s is refused when the Priest is made', (_, law, why) => {
  const message = expect.stringContaining(why)
  const alpha = new Island('alpha').host('alpha')
  expect(() => alpha.start({ law: law as KeyValueLaw })).toThrow(expect.objectContaining({ code: 'USAGE', message }))
})

test('a law that a priest keeps or has kept is refused, because it would apply a second ledger on top of the first', async () => {
  const island = new Island('alpha', 'beta')
  const [alpha, beta] = [island.host('alpha'), island.host('beta')]
  island.god([alpha.name])
  const law = new KeyValueLaw()
  void alpha.start({ law })
  await island.until(() => alpha.status.president === 'alpha')
  const usage = expect.objectContaining({ code: 'USAGE', message: expect.stringContaining('a law of its own') })
  expect(() => beta.start({ law })).toThrow(usage)
  void alpha.priest.leave()
  await island.until(() => alpha.end !== null)
  expect(() => alpha.start({ law })).toThrow(usage)
  const again = alpha.start({ law: new KeyValueLaw() })
  await island.pass(20)
  await again
})

test('the law of a priest that could not enter may be given to the next one', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  const first = alpha.start()
  await island.pass(20)
  await first
  const { priest } = alpha
  const law = new KeyValueLaw()
  const second = alpha.start({ law })
  await island.pass(20)
  await expect(second).rejects.toMatchObject({ code: 'USAGE' })
  void priest.leave()
  await island.pass(20)
  const third = alpha.start({ law })
  await island.pass(20)
  await third
})

const ROOMY = 1024 ** 4
const NEARLY_FULL = 1024

test.each([
  { disk: 'the ledger', ledgerBytes: NEARLY_FULL, aboveBytes: ROOMY, reply: { code: 'DISK_FULL' } },
  { disk: 'the folder above it', ledgerBytes: ROOMY, aboveBytes: NEARLY_FULL, reply: { type: 'answer' } },
])('a petition when the disk of $disk is nearly full: $reply', async ({ ledgerBytes, aboveBytes, reply }) => {
  const island = await Island.founded('alpha')
  const { disk } = island.host('alpha')
  disk.freeBytes = (folder) => (folder === 'island/alpha/ledger' ? ledgerBytes : aboveBytes)
  await island.pass(2_000)
  const citizen = island.greeting('alpha')
  expect(await citizen.reply(citizen.ask({ type: 'session', left: 5_000 }))).toMatchObject(reply)
})

/** The times between frames from one host to another during so many ms. */
async function gaps(island: Island, from: string, to: string, ms: number): Promise<number[]> {
  const at: number[] = []
  island.delayMs = (sender, addressee, bytes) => {
    // Pings have no bytes.
    if (sender === from && addressee === to && bytes > 0) at.push(island.clock.now())
    return 0
  }
  await island.pass(ms)
  island.delayMs = () => 0
  return at.slice(1).map((time, before) => time - (at[before] ?? 0))
}

test('a president sends heartbeats every 150 ms, and every 50 while a decree is overdue', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president, follower } = island
  await island.pass(2_000)
  expect(new Set(await gaps(island, president.name, follower.name, 4_000))).toEqual(new Set([150]))
  for (const name of island.names) if (name !== president.name) island.host(name).disk.hang()
  island.greeting(president.name).ask({ type: 'session', left: 5_000 })
  await island.pass(60)
  expect(Math.max(...(await gaps(island, president.name, follower.name, 400)))).toBe(50)
})
