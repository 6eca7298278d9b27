import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { LATEST_LEVEL } from '@paxon/law'
import { Cluster, type Ready } from '../../../../testing/processes/cluster.js'
import { ledgerIn, run } from '../../../../testing/processes/command-server.ts'
import { haveEnded, isAlive } from '../../../../testing/processes/machine.js'
import { leftovers, nothingIsLeft } from './leftovers.ts'
import { Load } from './load.ts'

/** `up` and `down` of three real priests, and what becomes of them without god. */

const DECREES = 20
const WS = /^ws:\/\/127\.0\.0\.1:[1-9]\d*$/
const everyone = ({ god, priests }: Ready) => [god, ...priests.map(({ url }) => url)]
const usageError = { code: 2, said: [{ error: { code: 'USAGE', outcome: 'none' } }] }

/** Ends god alone, as a crash would. */
async function killGod(island: Cluster): Promise<void> {
  island.up.kill('SIGKILL')
  expect(await island.up.end()).toBe(null)
}

/** Each priest is still the same process, and takes part. */
async function expectPeace(island: Cluster): Promise<void> {
  for (const { name, pid } of island.priests)
    expect(await island.becomes(name, 'answers', () => true)).toMatchObject({ pid, role: 'legislator' })
  const citizen = island.citizen()
  await citizen.put('x', '1').finally(() => citizen.close())
}

describe('an island of three real processes', () => {
  const island = new Cluster({ mode: 'up' })
  const at = ['--dir', island.dir]
  let first: Ready
  beforeAll(async () => {
    first = await island.start()
  })
  afterAll(() => island.remove())

  test('is ready, and says where everything is', () => {
    const priest = (name: string) => ({ name, url: expect.stringMatching(WS), pid: expect.any(Number) })
    expect(first).toEqual({
      event: 'ready',
      parliament: expect.stringMatching(/^[0-9a-f]{32}$/),
      god: expect.stringMatching(WS),
      priests: ['alpha', 'beta', 'gamma'].map(priest),
    })
    expect(island.record()).toMatchObject({
      parliament: first.parliament,
      god: first.god,
      pid: island.up.pid,
      priests: first.priests,
    })
  })

  test('passes decrees, each with a number and the answer of the law', async () => {
    const put = await island.run('decree', 'put', 'x', '3')
    const version = put.said[0]?.decree
    expect(put).toEqual({ code: 0, said: [{ decree: expect.any(Number), result: { version } }] })

    const swapped = await island.run('decree', 'cas', 'x', '4', '--if-version', String(version))
    const decree = swapped.said[0]?.decree
    expect(swapped).toEqual({ code: 0, said: [{ decree, result: { ok: true, value: '4', version: decree } }] })
    expect(Number(decree)).toBeGreaterThan(Number(version))

    expect(await island.run('decree', 'put', 'gone', 'soon')).toMatchObject({ code: 0 })
    const removed = { decree: expect.any(Number), result: { deleted: true } }
    expect(await island.run('decree', 'delete', 'gone')).toEqual({ code: 0, said: [removed] })
    expect(await island.run('decree', 'delete', 'gone')).toMatchObject({
      code: 0,
      said: [{ result: { deleted: false } }],
    })
  })

  test('keeps no messagebook that nobody asked for', () => {
    const files = first.priests.map(({ name }) => readdirSync(join(island.dir, name)))
    const others = files.map((of) =>
      of.filter((file) => !['.gitignore', 'ledger', 'lock', 'log.jsonl', 'process.lock'].includes(file)),
    )
    expect(others).toEqual([[], [], []])
  })

  test('a cas that does not match has exit code 1, and shows the present value', async () => {
    const refused = await island.run('decree', 'cas', 'x', '5', '--if', '3')
    expect(refused).toMatchObject({
      code: 1,
      said: [{ result: { ok: false, value: '4', version: expect.any(Number) } }],
    })
    expect(await island.run('decree', 'cas', 'new', '1', '--if-absent')).toMatchObject({ code: 0 })
    expect(await island.run('decree', 'cas', 'absent', '1', '--if', '0')).toMatchObject({
      code: 1,
      said: [{ result: { ok: false, value: null, version: null } }],
    })
  })

  test.each(['linearizable', 'decree'])('answers inquiries of level %s', async (level) => {
    expect(await island.run('decree', 'put', 'x', '4')).toMatchObject({ code: 0 })
    const { code, said } = await run('inquire', 'x', '--level', level, ...at)
    const name = expect.stringMatching(/^(?:alpha|beta|gamma)$/)
    expect(said).toEqual([{ decree: expect.any(Number), value: '4', version: expect.any(Number), by: name }])
    expect(Number(said[0]?.decree)).toBeGreaterThanOrEqual(Number(said[0]?.version))
    expect(code).toBe(0)
    expect(await run('inquire', 'gone', '--level', level, ...at)).toMatchObject({
      code: 0,
      said: [{ value: null, version: null }],
    })
  })

  test('has a status line for each priest', async () => {
    const president = await island.president()
    await island.all('have their promises on disk', ({ promised }) => promised?.[1] === president)
    // The deadline is long, so that all answer on a busy machine too.
    const { code, said } = await run('status', ...at, '--deadline', '10s')
    expect(code).toBe(0)
    expect(said).toEqual(
      first.priests.map(({ name, url, pid }) => ({
        name,
        incarnation: 1,
        url,
        present: true,
        absent: false,
        role: 'legislator',
        state: 'legislator',
        why: null,
        president,
        ballot: [expect.any(Number), president],
        promised: [expect.any(Number), president],
        ...(name === president && {
          quorum: expect.any(Array),
          lastPassed: { decree: expect.any(Number), voters: [expect.any(String), expect.any(String)] },
        }),
        passed: expect.any(Number),
        applied: expect.any(Number),
        law: expect.objectContaining({ state: 'good' }),
        level: LATEST_LEVEL,
        latestLevel: LATEST_LEVEL,
        lag: expect.any(Number),
        keptFrom: 1,
        historyFrom: 1,
        historySince: expect.any(String),
        snapshot: null,
        store: { keys: expect.any(Number), usedBytes: expect.any(Number), limitBytes: 128 * 2 ** 20, usedPercent: 0 },
        held: expect.any(Number),
        seats: first.priests.map(({ name }) => ({ name, present: expect.any(Boolean) })),
        roll: expect.objectContaining({ changedAt: 0, isSettled: true }),
        standing: 'seat',
        diskFreeBytes: expect.any(Number),
        ledgerBytes: expect.any(Number),
        rss: expect.any(Number),
        heapLimitBytes: expect.any(Number),
        release: expect.stringMatching(/^\d+\.\d+\.\d+$/),
        noSeat: false,
        pid,
        parliament: first.parliament,
      })),
    )
  })

  test('is not taken for a stopped island in another folder that has the same ports', async () => {
    const dir = join(island.folder, 'stopped')
    mkdirSync(dir)
    writeFileSync(join(dir, 'island.json'), JSON.stringify({ ...island.record(), parliament: 'f'.repeat(32) }))
    const commands = ['decree put x other', 'inquire x', 'status', 'absent beta', 'present beta']
    const ended = await Promise.all(commands.map((words) => run(...words.split(' '), '--dir', dir)))
    const refused = (code: string) => {
      const message = expect.stringContaining(dir)
      return { code: 1, said: [{ error: { code, outcome: 'none', message } }] }
    }
    const [put, inquired, status, ...presence] = ended
    expect([put, inquired]).toEqual(Array(2).fill(refused('WRONG_PARLIAMENT')))
    expect(presence).toEqual(Array(2).fill(refused('UNREACHABLE')))
    const missing = first.priests.map(({ name, url }) =>
      expect.objectContaining({ name, url, present: false, pid: null }),
    )
    expect(status).toEqual({ code: 1, said: missing })
    expect((await run('inquire', 'x', ...at)).said[0]?.value).not.toBe('other')
  })

  test('has every decree in every ledger', async () => {
    const { said } = await island.run('decree', 'put', 'last', 'one')
    const last = Number(said[0]?.decree)
    for (const { name } of first.priests) await island.becomes(name, `holds ${last}`, ({ passed }) => passed >= last)
    // A priest knows that a decree has passed a moment before its ledger says so.
    const upToDate = async (name: string) => {
      let ledger = await ledgerIn(island.folderOf(name))
      while (Number(ledger.head.passedTo) < last) ledger = await ledgerIn(island.folderOf(name))
      return ledger
    }
    const ledgers = await Promise.all(first.priests.map(({ name }) => upToDate(name)))
    for (const { head, decrees } of ledgers) {
      expect(head).toMatchObject({ parliament: first.parliament, passedTo: last, heldTo: last, incarnation: 1 })
      expect(decrees.map(({ decree }) => decree)).toEqual(Array.from({ length: last }, (_, index) => index + 1))
      expect(decrees.every(({ passed }) => passed === true)).toBe(true)
    }
    const values = ledgers.map(({ decrees }) => decrees.map(({ value }) => value))
    expect(values[1]).toEqual(values[0])
    expect(values[2]).toEqual(values[0])
    expect(values[0]?.at(-1)).toMatchObject({ body: { op: 'put', key: 'last', value: 'one' } })
  })

  test('has one god: another `up` in the folder is refused, and the first goes on', async () => {
    expect(await run('up', ...at, '--port', '0')).toMatchObject(usageError)
    expect(await island.run('decree', 'put', 'y', '1')).toMatchObject({ code: 0 })
  })

  test('has one process for each ledger: a second priest in the folder ends with exit code 2', async () => {
    const second = await run('priest', '--name', 'alpha', ...at, '--listen', '127.0.0.1:0')
    expect(second).toMatchObject({ code: 2 })
    expect(second.said.at(-1)).toMatchObject({ error: { code: 'USAGE', outcome: 'none' } })
    const alpha = await island.becomes('alpha', 'answers', () => true)
    expect(alpha).toMatchObject({ pid: first.priests[0]?.pid, role: 'legislator' })
  })

  test('Ctrl-C leaves no process and no port behind; the next `up` goes on with the same ledgers', async () => {
    expect(await island.run('decree', 'put', 'kept', 'well')).toMatchObject({ code: 0 })
    island.up.kill('SIGINT')
    expect(await island.up.end()).toBe(0)
    expect(first.priests.filter(({ pid }) => isAlive(pid))).toEqual([])
    expect((await leftovers(island.dir, everyone(first))).ports).toEqual([])

    expect(await run('up', ...at, '--priests', '5')).toMatchObject(usageError)
    expect(existsSync(join(island.dir, 'delta'))).toBe(false)

    const again = await island.start()
    expect([again.parliament, ...everyone(again)]).toEqual([first.parliament, ...everyone(first)])
    expect(again.priests.map(({ pid }) => pid)).not.toEqual(first.priests.map(({ pid }) => pid))
    expect(await run('inquire', 'kept', ...at)).toMatchObject({ code: 0, said: [{ value: 'well' }] })
  })

  test('a copy of its folder cannot be started, and `down` in the copy ends nobody, even if god was killed', async () => {
    const copy = `${island.dir}-copy`
    cpSync(island.dir, copy, { recursive: true })
    const before = readFileSync(join(copy, 'island.json'), 'utf8')
    expect(await run('up', '--dir', copy, '--port', '0')).toMatchObject(usageError)
    expect(readFileSync(join(copy, 'island.json'), 'utf8')).toBe(before)
    await expectPeace(island)

    // The record in the copy has the port of god, where the priests look for it, and the pids of living priests.
    await killGod(island)
    expect(await run('down', '--dir', copy)).toMatchObject({ code: 0 })
    await expectPeace(island)
  })

  test('is adopted by the next `up`; after `down` no process, port or lock is left', async () => {
    const before = island.ready
    expect((await leftovers(island.dir, everyone(before))).locks).toHaveLength(2 * 3)
    expect(await island.start()).toEqual(before)
    const there = await leftovers(island.dir, everyone(before))
    expect([there.ports.length, there.locks.length]).toEqual([4, 1 + 2 * 3])
    expect(await run('up', ...at)).toMatchObject(usageError)
    expect(await run('down', ...at)).toEqual({ code: 0, said: [{ event: 'down' }] })
    expect(await island.up.end()).toBe(0)
    await nothingIsLeft(island.dir, everyone(before))
    expect(await run('down', ...at)).toEqual({ code: 0, said: [{ event: 'down' }] })
  })
})

describe('without god', () => {
  let island: Cluster
  beforeEach(() => {
    island = new Cluster({ mode: 'up' })
  })
  afterEach(() => island.remove())

  test('citizens notice nothing; the next god adopts the priests, and restarts one that dies', async () => {
    const first = await island.start()
    const citizens = first.priests.map(({ name }) => island.citizen(name))
    const loads = citizens.map((citizen) => new Load(citizen))
    try {
      await Promise.all(loads.map((load) => load.more(DECREES)))
      await killGod(island)
      await Promise.all(loads.map((load) => load.more(DECREES)))
      for (const { name, pid } of first.priests)
        expect(await island.becomes(name, 'answers', () => true)).toMatchObject({ name, pid })

      expect(await island.start()).toEqual(first)
      await Promise.all(loads.map((load) => load.more(DECREES)))
      await Promise.all(loads.map((load) => load.stop()))
    } finally {
      for (const citizen of citizens) citizen.close()
    }
    const dead = await island.signal('beta', 'SIGKILL')
    await island.becomes('beta', 'is back', ({ pid, president }) => pid !== dead && president !== null)

    // God stands still, as after Ctrl-Z: `down` says how it goes on, and how it ends.
    const { pid } = island.up
    island.up.kill('SIGSTOP')
    try {
      const message = expect.stringMatching(`"kill -CONT ${pid}".*"kill -KILL ${pid}"`)
      expect(await run('down', '--dir', island.dir, '--deadline', '500ms')).toEqual({
        code: 1,
        said: [{ error: { code: 'UNREACHABLE', outcome: 'none', message } }],
      })
    } finally {
      island.up.kill('SIGCONT')
    }
    expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
    expect(await island.up.end()).toBe(0)
    await haveEnded(first.priests.map((priest) => priest.pid))
  })

  test('a restarted priest takes part, and its vote is enough when another dies; `down` ends them all', async () => {
    const { priests } = await island.start()
    await killGod(island)
    const old = await island.signal('beta', 'SIGKILL')
    const citizen = island.citizen()
    try {
      await citizen.put('while beta', 'was away')
      const beta = island.startPriest('beta')
      const { decree } = await citizen.put('x', '1')
      const back = await island.becomes(
        'beta',
        'has caught up',
        ({ president, passed, lag }) => president !== null && passed >= decree && lag === 0,
      )
      expect(back).toMatchObject({ role: 'legislator', why: null, pid: beta.pid })
      expect(back.pid).not.toBe(old)

      const other = (await island.president()) === 'gamma' ? 'gamma' : 'alpha'
      const dead = await island.signal(other, 'SIGKILL')
      const load = new Load(citizen)
      await load.more(DECREES)
      await load.stop()
      expect((await island.president(other)) === other).toBe(false)
      expect(priests.find(({ name }) => name === other)?.pid).toBe(dead)
    } finally {
      citizen.close()
    }
    expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
    await haveEnded(priests.map(({ pid }) => pid))
  })

  test('`down` ends the priests even if the disk is full, and another process has the port of god', async () => {
    const { god, priests } = await island.start('--priests', '1')
    await killGod(island)
    symlinkSync('/dev/full', join(island.dir, 'island.json.new'))
    const other = createServer()
    await new Promise<void>((resolve) => other.listen(Number(new URL(god).port), '127.0.0.1', resolve))
    try {
      expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
      await haveEnded(priests.map(({ pid }) => pid))
    } finally {
      other.close()
    }
  })

  test('a priest that was started by hand, and cannot reach god, is adopted by `up`, or ended by `down`', async () => {
    const startByHand = async (): Promise<number> => {
      const { priests } = await island.start('--priests', '2', '--no-restart')
      const dead = await island.signal('beta', 'SIGKILL')
      await killGod(island)
      const beta = island.startPriest('beta', { flags: ['--god', 'ws://127.0.0.1:9'] })
      const { pid } = await island.becomes('beta', 'is back', ({ president }) => president !== null)
      expect(pid).toBe(beta.pid)
      expect(priests.find(({ name }) => name === 'beta')).toMatchObject({ pid: dead })
      await haveEnded([dead])
      return pid
    }
    const adopted = await startByHand()
    const { priests } = await island.start()
    expect(priests.find(({ name }) => name === 'beta')).toMatchObject({ pid: adopted })
    island.up.kill('SIGINT')
    expect(await island.up.end()).toBe(0)
    await haveEnded(priests.map((priest) => priest.pid))

    const ended = await startByHand()
    expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
    await haveEnded([...island.priests.map((priest) => priest.pid), ended])
  })
})
