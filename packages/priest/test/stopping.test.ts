import fs, { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NodeDisk } from '@paxon/ledger'
import { Island } from '../../../testing/priest/island.ts'
import { stopInForce } from '../src/data-folder/stops.ts'
import { EXIT_INVARIANT, EXIT_LEDGER, nodeEnvironment, Priest } from '../src/index.ts'
import { StoppedBeforeError, stoppedFile } from '../src/stopping.ts'

test('a priest that leaves while it opens a long ledger releases its folder at once', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  const { disk } = alpha
  for (let page = 1; page <= 10; page++) {
    void alpha.start()
    await island.pass(20)
    void alpha.priest.leave()
    await island.until(() => alpha.end !== null)
  }
  const { read } = disk
  let reads = 0
  disk.read = (...where) => {
    reads += 1
    alpha.work(200)
    return read.apply(disk, where)
  }
  const entered = alpha.start()
  await island.until(() => reads > 0)
  void alpha.priest.leave()
  await island.until(() => alpha.end !== null, 1_000)
  await entered
  expect([alpha.end, alpha.timers]).toEqual(['left', 0])
  disk.read = read
  const again = alpha.start()
  await island.pass(20)
  await again
})

test('if the note cannot be removed, a start with --resume is refused and releases the folder', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  alpha.note.leave({ exit: EXIT_LEDGER, why: 'the disk' })
  const remove = jest.spyOn(alpha.note, 'remove').mockImplementationOnce(() => {
    throw new Error('EROFS: read-only file system')
  })
  const refused = alpha.start({ resume: true })
  await island.pass(20)
  await expect(refused).rejects.toThrow('EROFS')
  const again = alpha.start({ resume: true })
  await island.pass(20)
  await again
  expect(remove).toHaveBeenCalledTimes(2)
})

const ioError = () => Object.assign(new Error('EIO: i/o error, scandir'), { code: 'EIO' })

test('a ledger that cannot be opened leaves a note, also when it was opened with --resume', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  const enter = async (resume: boolean) => {
    const entered = alpha.start({ resume })
    await island.pass(20)
    return entered.catch((error) => error)
  }
  const { list } = alpha.disk
  alpha.disk.list = () => {
    throw ioError()
  }
  for (const resume of [false, true]) {
    expect(await enter(resume)).toMatchObject({ code: 'LEDGER_FAILED' })
    expect(alpha.note.stopped).toEqual({ exit: EXIT_LEDGER, why: expect.stringContaining('EIO') })
    expect(alpha.log.filter((line) => line.startsWith('stopped: '))).toHaveLength(resume ? 2 : 1)
  }
  alpha.disk.list = list
  const { stopped } = alpha.note
  expect(await enter(false)).toMatchObject({ code: 'LEDGER_FAILED', message: expect.stringContaining('`resume`') })
  expect(alpha.note.stopped).toBe(stopped)
  expect(await enter(true)).toBeUndefined()
  expect(alpha.note.stopped).toBeNull()
})

test('a folder that vanishes while the ledger is reopened, as for a snapshot, is not made again', async () => {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  await island.pass(2_000)
  const { priest, disk } = alpha
  Reflect.get(priest, 'reopenLedger').call(priest, Reflect.get(priest, 'member'))
  disk.wipe('island/alpha')
  await island.pass(1_000)
  expect(disk.list('island/alpha')).toBeNull()
  expect(alpha.end).toMatchObject({ code: 'LEDGER_FAILED', message: expect.stringContaining('was deleted, moved') })
})

test('wrong use leaves no note', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  alpha.disk.lock = () => null
  const entered = alpha.start()
  await island.pass(20)
  await expect(entered).rejects.toMatchObject({ code: 'USAGE' })
  expect(alpha.note.stopped).toBeNull()
})

test('an embedded priest with a page that cannot be read leaves STOPPED.json', async () => {
  const dir = mkdtempSync(`${tmpdir()}/priest-`)
  try {
    mkdirSync(`${dir}/alpha/ledger/00000001.page`, { recursive: true })
    const priest = () => new Priest({ name: 'alpha', dir, listen: { host: '127.0.0.1', port: 0 } })
    await expect(priest().enter()).rejects.toMatchObject({ code: 'LEDGER_FAILED' })
    const why = expect.stringContaining('EISDIR')
    expect(stoppedFile(`${dir}/alpha`).read()).toEqual({ exit: EXIT_LEDGER, why })
    await expect(priest().enter()).rejects.toThrow(/stopped before.*EISDIR/)
  } finally {
    rmSync(dir, { recursive: true })
  }
})

test('the ledger and STOPPED.json stay where `dir` was when the Priest was made', async () => {
  const before = process.cwd()
  const root = mkdtempSync(`${tmpdir()}/priest-`)
  try {
    process.chdir(root)
    const priest = new Priest({ name: 'alpha', dir: 'island', listen: { host: '127.0.0.1', port: 0 } })
    mkdirSync('elsewhere')
    process.chdir('elsewhere')
    await priest.enter()
    await priest.leave()
    expect([existsSync('island'), existsSync(`${root}/island/alpha/ledger`)]).toEqual([false, true])
    process.chdir(root)
    const next = new Priest({ name: 'alpha', dir: 'island', listen: { host: '127.0.0.1', port: 0 } })
    process.chdir('elsewhere')
    stoppedFile(`${root}/island/alpha`).leave({ exit: 74, why: 'a test' })
    await expect(next.enter()).rejects.toThrow('this priest stopped before: a test')
  } finally {
    process.chdir(before)
    rmSync(root, { recursive: true })
  }
})

/**
 * A process that has no file descriptor left: no fault of the disk while it opens its ledger, and none of the process
 * later.
 */

async function entering() {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  const { lock } = alpha.disk
  alpha.disk.lock = () => {
    throw Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' })
  }
  const entered = alpha.start()
  await island.pass(5_000)
  return { island, alpha, entered, free: () => Object.assign(alpha.disk, { lock }) }
}

test('a priest without a file descriptor for its ledger waits for one, and logs that once', async () => {
  const { island, alpha, entered, free } = await entering()
  expect(alpha.end).toBeNull()
  free()
  await island.pass(1_100)
  await entered
  const said = alpha.log.filter((line) => line.startsWith('no descriptor: '))
  expect(said).toEqual([expect.stringMatching(/^no descriptor: .* EMFILE: too many open files/)])
})

test('a priest that waits for a file descriptor can be told to leave', async () => {
  const { island, alpha } = await entering()
  void alpha.priest.leave()
  await island.until(() => alpha.end !== null, 1_100)
  expect([alpha.end, alpha.timers]).toEqual(['left', 0])
})

test('without a file descriptor the status tells the last known size of the process', () => {
  const { residentBytes } = nodeEnvironment()
  const rss = jest.spyOn(process.memoryUsage, 'rss')
  const refuse = () => {
    throw Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' })
  }
  rss.mockImplementationOnce(refuse).mockReturnValueOnce(7).mockImplementationOnce(refuse)
  expect([residentBytes(), residentBytes(), residentBytes()]).toEqual([0, 7, 7])
  rss.mockRestore()
})

test('leaving takes 1,800 ms at most, and no longer than the work that is under way', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president, follower } = island
  const leave = async (host: typeof president) => {
    const from = island.clock.now()
    void host.priest.leave()
    await island.until(() => host.end !== null, 5_000)
    return island.clock.now() - from
  }
  expect(await leave(follower)).toBeLessThan(50)
  const citizen = island.greeting(president.name)
  president.disk.hang()
  citizen.ask({ type: 'session', left: 10_000 })
  await island.pass(5)
  const ms = await leave(president)
  expect(ms).toBeGreaterThan(1_795)
  expect(ms).toBeLessThan(1_805)
})

test('a president that leaves under load hands over, and no citizen of the others waits for 500 ms', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president, follower } = island
  const citizen = island.greeting(follower.name)
  const answeredAt: number[] = []
  const decree = async () => {
    await citizen.session()
    answeredAt.push(island.clock.now())
  }
  for (let n = 0; n < 10; n++) await decree()
  void president.priest.leave()
  while (president.end === null || follower.status.president === president.name) await decree()
  for (let n = 0; n < 10; n++) await decree()
  const waits = answeredAt.slice(1).map((at, before) => at - (answeredAt[before] ?? 0))
  expect(Math.max(...waits)).toBeLessThan(500)
})

describe('STOPPED.json', () => {
  let folder = ''
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'stopped-'))
  })
  afterEach(() => rmSync(folder, { recursive: true }))

  test('does not bring back a folder that has vanished', () => {
    stoppedFile(join(folder, 'data', 'alpha')).leave({ exit: EXIT_LEDGER, why: 'the page was moved' })
    expect(fs.readdirSync(folder)).toEqual([])
  })

  test('is written, and can be removed', () => {
    mkdirSync(join(folder, 'alpha'))
    const note = stoppedFile(join(folder, 'alpha'))
    expect(note.read()).toBeNull()
    note.leave({ exit: EXIT_LEDGER, why: 'the disk' })
    expect(stoppedFile(join(folder, 'alpha')).read()).toEqual({ exit: EXIT_LEDGER, why: 'the disk' })
    note.remove()
    note.remove()
    expect(note.read()).toBeNull()
  })

  test('with a stop that needs `lift` is not replaced by a failure, which `resume` would override', () => {
    const [note, stop] = [stoppedFile(folder), { exit: 2, why: 'replaced', id: 'a'.repeat(32) }]
    note.leave(stop)
    note.leave({ exit: EXIT_INVARIANT, why: 'bang' })
    expect(note.read()).toEqual(stop)
  })

  test('of a replaced priest of release 0.15.0 gets an id, and is lifted by that alone', () => {
    const note = { exit: 2, why: 'It was replaced. If this ledger is the right one, start it with the option `resume`' }
    const inForce = (given: object) => stopInForce(note, given, new NodeDisk(), folder)
    const { id, why } = inForce({ resume: true }) ?? {}
    expect(why).toContain(id)
    expect(why).not.toContain('resume')
    expect(inForce({ lift: [id] })).toBeNull()
  })

  test('that somebody has edited on Windows keeps its exit code', () => {
    const text = '\uFEFF{"exit":74,"why":"the disk"}\r\n'
    for (const saved of [text, Buffer.from(text, 'utf16le')]) {
      writeFileSync(join(folder, 'STOPPED.json'), saved)
      expect(stoppedFile(folder).read()).toEqual({ exit: EXIT_LEDGER, why: 'the disk' })
    }
  })

  test('that makes no sense still prevents a start', () => {
    for (const text of ['', '{"exit":', '[]', 'null', '{"exit":74}']) {
      writeFileSync(join(folder, 'STOPPED.json'), text)
      expect(stoppedFile(folder).read()).toEqual({ exit: EXIT_INVARIANT, why: 'STOPPED.json cannot be read' })
    }
  })

  test('that cannot be written causes no error, since the exit code says the same', () => {
    writeFileSync(join(folder, 'file'), '')
    const note = stoppedFile(join(folder, 'file'))
    expect(() => note.leave({ exit: EXIT_LEDGER, why: 'x' })).not.toThrow()
  })

  test('is complete or not there, so that a full disk cannot change its exit code', () => {
    // Linux creates the file, and then has no room for its bytes.
    const write = jest.spyOn(fs, 'writeFileSync').mockImplementationOnce((path) => {
      fs.closeSync(fs.openSync(String(path), 'w'))
      throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
    })
    stoppedFile(folder).leave({ exit: EXIT_LEDGER, why: 'the disk' })
    write.mockRestore()
    expect(existsSync(join(folder, 'STOPPED.json'))).toBe(false)
  })

  test('is kept if a newer one cannot be written', () => {
    const note = stoppedFile(folder)
    note.leave({ exit: EXIT_LEDGER, why: 'the disk' })
    const write = jest.spyOn(fs, 'writeFileSync').mockImplementationOnce((path) => {
      fs.closeSync(fs.openSync(String(path), 'w'))
      throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
    })
    note.leave({ exit: EXIT_LEDGER, why: 'the disk again' })
    write.mockRestore()
    expect(note.read()).toEqual({ exit: EXIT_LEDGER, why: 'the disk' })
    expect(fs.readdirSync(folder)).toEqual(['STOPPED.json'])
  })

  test('makes the next start fail with the code that belongs to its exit code', () => {
    expect(new StoppedBeforeError({ exit: EXIT_LEDGER, why: 'the disk' })).toMatchObject({ code: 'LEDGER_FAILED' })
    expect(new StoppedBeforeError({ exit: EXIT_INVARIANT, why: 'B2' })).toMatchObject({
      code: 'INVARIANT_BROKEN',
      message: expect.stringMatching(/B2.*`resume`/),
    })
  })
})
