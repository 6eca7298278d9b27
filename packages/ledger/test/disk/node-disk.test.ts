import childProcess, { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import os from 'node:os'
import { type DiskFile, lockHolder, NodeDisk, type OpenResult, replaceFile } from '../../src/index.ts'
import { bytesOf, openOn, passedTo, promised, textOf, voted } from '../kit.ts'

let root: string
const children: ChildProcess[] = []

beforeEach(() => {
  root = fs.mkdtempSync(`${os.tmpdir()}/ledger-`)
})
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL')
  fs.rmSync(root, { recursive: true })
})

const open = (folder = `${root}/alpha`, disk = new NodeDisk()): Promise<OpenResult> => openOn(disk, folder)

async function opened(folder?: string, disk?: NodeDisk): Promise<Extract<OpenResult, { ok: true }>['ledger']> {
  const result = await open(folder, disk)
  if (!result.ok) throw result.error
  return result.ledger
}

test('a file that keeps its size is closed with a time by which rsync sees each change', () => {
  const [disk, path] = [new NodeDisk(), `${root}/page`]
  const second = () => Math.floor(fs.statSync(path).mtimeMs / 1_000)
  let copiedAt = 0
  for (const open of [() => disk.create(path), () => disk.reopen(path)]) {
    const file = open()
    file.write(bytesOf('a'), 0)
    copiedAt = Math.max(copiedAt, second())
    file.write(bytesOf('b'), 0)
    file.close()
    expect(second()).toBeGreaterThan(copiedAt)
    copiedAt = second()
  }
  disk.reopen(path).close()
  expect(second()).toBe(copiedAt)
})

test("new files and folders are their owner's alone, and those that exist keep their modes", () => {
  const disk = new NodeDisk()
  fs.chmodSync(root, 0o755)
  disk.makeFolder(root)
  disk.makeFolder(`${root}/a/b`)
  disk.create(`${root}/page`).close()
  disk.lock(`${root}/lock`)?.()
  replaceFile(`${root}/note`, '')
  disk.create(`${root}/old`).close()
  fs.chmodSync(`${root}/old`, 0o644)
  disk.reopen(`${root}/old`).close()
  const modes = ['', 'a', 'a/b', 'page', 'lock', 'note', 'old'].map(
    (name) => fs.statSync(`${root}/${name}`).mode & 0o777,
  )
  expect(modes).toEqual([0o755, 0o700, 0o700, 0o600, 0o600, 0o600, 0o644])
})

test('one folder opened by two processes: the second is refused until the first is dead', async () => {
  await opened(`${root}/alpha`).then((ledger) => new Promise<void>((done) => ledger.close(done)))
  const holder = spawn(
    process.execPath,
    ['-e', HOLDER, require.resolve('fs-native-extensions'), `${root}/alpha/lock`],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
  children.push(holder)
  const [said] = await once(holder.stdout, 'data')
  expect(String(said)).toBe('true\n')
  expect(await open()).toMatchObject({ ok: false, error: { code: 'USAGE' } })
  holder.kill('SIGKILL')
  await once(holder, 'exit')
  expect((await opened()).opened.case).toBe('whole')
  expect(await open()).toMatchObject({ ok: false, error: { code: 'USAGE' } })
})

/** Takes the lock, says whether it got it, and stays. */
const HOLDER = `
  const fd = require('fs').openSync(process.argv[2], 'a+')
  console.log(require(process.argv[1]).tryLock(fd))
  setInterval(() => undefined, 1000)
`

test('a ledger is written over pages, closed, and read again', async () => {
  const ledger = await opened()
  const synced = new Promise<void>((done, failed) => {
    ledger.onSynced = (position) => {
      if (position === 41) done()
    }
    ledger.onFailed = failed
  })
  for (let number = 1; number <= 40; number++) {
    ledger.append([voted(1, number, `${number}:${'x'.repeat(10_000)}`)])
    ledger.flush()
  }
  ledger.append([passedTo(40)])
  ledger.flush()
  await synced
  await new Promise<void>((done) => ledger.close(done))
  const again = await opened()
  expect(again).toMatchObject({ opened: { case: 'whole', start: 2 }, durableState: { writtenTo: 40, holes: [] } })
  const found: string[] = []
  while (found.length < 40) {
    const run = await new Promise<readonly Uint8Array[]>((done) =>
      again.read(found.length, 1e5, ({ decrees }) => done(decrees)),
    )
    expect(run.length).toBeGreaterThan(0)
    found.push(...run.map((decree) => textOf(decree).split(':')[0] ?? ''))
  }
  expect(found).toEqual(Array.from({ length: 40 }, (_, index) => String(index + 1)))
  await new Promise<void>((done) => again.close(done))
})

/** A disk whose threads write their zeros when the test says so. */
class LateDisk extends NodeDisk {
  readonly late: (() => Promise<NodeJS.ErrnoException | null>)[] = []

  override create(path: string): DiskFile {
    const file = super.create(path)
    return {
      write: (bytes, offset) => file.write(bytes, offset),
      sync: (done) => file.sync(done),
      fill: (from, to, done) => {
        const fill = () =>
          new Promise<NodeJS.ErrnoException | null>((filled) => {
            file.fill(from, to, (error) => {
              done(error)
              filled(error)
            })
          })
        this.late.push(fill)
      },
      cut: (size) => file.cut(size),
      close: () => file.close(),
    }
  }
}

test('zeros that a thread still writes when the ledger was abandoned and is open again reach no page', async () => {
  const disk = new LateDisk()
  const abandoned = await opened(undefined, disk)
  expect(disk.late).toHaveLength(1)
  abandoned.abandon()
  const ledger = await opened()
  const synced = new Promise<void>((done, failed) => {
    ledger.onSynced = () => done()
    ledger.onFailed = failed
  })
  ledger.append([voted(1, 1, 'a vote'), promised(2)])
  ledger.flush()
  await synced
  for (const fill of disk.late) expect(await fill()).toBeNull()
  await new Promise<void>((done) => ledger.close(done))
  const again = await opened()
  expect(again.opened).toMatchObject({ case: 'whole', findings: [], start: 3 })
  expect(again.durableState.nextBal?.round).toBe(2)
  expect(again.durableState.entries.within().map(({ value }) => textOf(value.decree))).toEqual(['a vote'])
  await new Promise<void>((done) => again.close(done))
})

test('a folder that cannot be made is refused, with its cause', async () => {
  fs.writeFileSync(`${root}/file`, '')
  expect(await open(`${root}/file/alpha`)).toMatchObject({
    ok: false,
    error: { code: 'USAGE', outcome: 'none', cause: { code: expect.stringMatching(/^(?:ENOTDIR|EEXIST)$/) } },
  })
})

describe("the names of a ledger's own folders", () => {
  afterEach(() => jest.restoreAllMocks())

  test.each(['alpha', 'alpha/ledger'])(
    'are durable once it is open, also where somebody made %s before',
    async (made) => {
      fs.mkdirSync(`${root}/${made}`, { recursive: true })
      const synced = new Set<number>()
      jest.spyOn(fs, 'fsyncSync').mockImplementation((fd) => void synced.add(fs.fstatSync(fd).ino))
      const ledger = await opened()
      expect(synced).toEqual(new Set([root, `${root}/alpha`].map((folder) => fs.statSync(folder).ino)))
      await new Promise<void>((done) => ledger.close(done))
    },
  )

  test('a folder above that may not be read refuses no ledger', async () => {
    const open = fs.openSync
    jest.spyOn(fs, 'openSync').mockImplementation((path, ...how) => {
      if (path === root) throw Object.assign(new Error('not for you'), { code: 'EACCES' })
      return open(path, ...how)
    })
    const ledger = await opened()
    expect(ledger.opened.case).toBe('new')
    await new Promise<void>((done) => ledger.close(done))
  })
})

describe('the disk of this machine', () => {
  const disk = new NodeDisk()

  test('reads, writes, lists, renames and removes', () => {
    const file = disk.create(`${root}/one`)
    expect(file.write(bytesOf('hello!'), 3)).toBe(6)
    file.cut(8)
    file.close()
    expect([...disk.read(`${root}/one`, 2, 100)]).toEqual([0, ...bytesOf('hello')])
    expect(disk.size(`${root}/one`)).toBe(8)
    disk.rename(`${root}/one`, `${root}/two`)
    expect(disk.list(root)).toEqual(['two'])
    disk.remove(`${root}/two`)
    expect(disk.list(root)).toEqual([])
    expect(disk.list(`${root}/none`)).toBeNull()
    expect(() => disk.read(`${root}/none`, 0, 1)).toThrow(expect.objectContaining({ code: 'ENOENT' }))
  })

  test('removes a file that cannot be opened, and keeps none open', async () => {
    const name = `${root}/one`
    fs.symlinkSync('/no/such/file', name)
    disk.remove(name)
    expect(disk.list(root)).toEqual([])
    disk.create(name).close()
    const descriptor = fs.openSync(name, 'r')
    fs.closeSync(descriptor)
    disk.remove(name)
    const lowest = () => {
      const fd = fs.openSync(root, 'r')
      fs.closeSync(fd)
      return fd
    }
    // A file of an earlier test may be closed meanwhile, and free a lower descriptor.
    while (lowest() > descriptor) await new Promise(setImmediate)
    expect(() => disk.remove(name)).toThrow(expect.objectContaining({ code: 'ENOENT' }))
  })

  test('makes a new file where there was one: what is written to the old one is not seen', () => {
    const old = disk.create(`${root}/one`)
    old.write(bytesOf('old'), 0)
    const file = disk.create(`${root}/one`)
    expect(disk.size(`${root}/one`)).toBe(0)
    file.write(bytesOf('new'), 0)
    old.write(bytesOf('late'), 0)
    expect(textOf(disk.read(`${root}/one`, 0, 100))).toBe('new')
    file.close()
    old.close()
    fs.mkdirSync(`${root}/two`)
    expect(() => disk.create(`${root}/two`)).toThrow()
    expect(() => disk.create(`${root}/none/one`)).toThrow(expect.objectContaining({ code: 'ENOENT' }))
  })

  test('reads later, and says what failed', async () => {
    fs.writeFileSync(`${root}/one`, 'hello')
    const read = (path: string): Promise<[string | undefined, string]> =>
      new Promise((done) => disk.readLater(path, 1, 100, (error, bytes) => done([error?.code, textOf(bytes)])))
    expect(await read(`${root}/one`)).toEqual([undefined, 'ello'])
    expect(await read(`${root}/none`)).toEqual(['ENOENT', ''])
    expect(await new Promise((done) => disk.syncFolder(`${root}/none`, done))).toMatchObject({ code: 'ENOENT' })
    expect(await new Promise((done) => disk.syncFolder(root, done))).toBeNull()
  })

  test('makes folders, knows free bytes and the boot', () => {
    disk.makeFolder(`${root}/a/b/c`)
    disk.makeFolder(`${root}/a/b/c`)
    expect(disk.list(`${root}/a/b/c`)).toEqual([])
    expect(disk.freeBytes(root)).toBeGreaterThan(0)
    expect(disk.freeBytes(`${root}/none`)).toBe(Number.POSITIVE_INFINITY)
    if (process.platform === 'linux') expect(disk.bootId).toMatch(/^[0-9a-f-]{36}$/)
  })
})

describe('a small file that is replaced', () => {
  afterEach(() => jest.restoreAllMocks())
  const path = () => `${root}/small.json`

  test('is synced before it gets its name, and then its folder, so that it is never empty after a power cut', () => {
    const steps: string[] = []
    jest
      .spyOn(fs, 'fsyncSync')
      .mockImplementation((fd) => void steps.push(fs.fstatSync(fd).isFile() ? 'file' : 'folder'))
    const rename = fs.renameSync
    jest.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
      steps.push('rename')
      rename(from, to)
    })
    replaceFile(path(), 'new')
    expect(steps).toEqual(['file', 'rename', 'folder'])
    expect(fs.readFileSync(path(), 'utf8')).toBe('new')
  })

  test.each([
    ['EIO', 'synced', 'old'],
    ['EIO', 'written', 'new'],
    ['ENOSPC', 'written', 'old'],
  ] as const)('when its sync fails with %s and it must be %s has its %s text', (code, need, text) => {
    replaceFile(path(), 'old')
    jest.spyOn(fs, 'fsyncSync').mockImplementation(() => {
      throw Object.assign(new Error(code), { code })
    })
    const replace = () => replaceFile(path(), 'new', need)
    if (text === 'old') expect(replace).toThrow(code)
    else replace()
    expect(fs.readFileSync(path(), 'utf8')).toBe(text)
    expect(fs.readdirSync(root)).toEqual(['small.json'])
  })
})

test('free bytes are counted in the fragments of the file system', () => {
  const told = { bavail: 1_000, bsize: 1024 * 1024, frsize: 512 }
  const statfs = jest.spyOn(fs, 'statfsSync').mockReturnValue(told as unknown as fs.BigIntStatsFs)
  expect(new NodeDisk().freeBytes(root)).toBe(1_000 * 512)
  statfs.mockRestore()
})

test('a relative folder stays where it was when the program changes its working folder', async () => {
  const before = process.cwd()
  process.chdir(root)
  try {
    const ledger = await opened('alpha')
    fs.mkdirSync('elsewhere')
    process.chdir('elsewhere')
    for (let number = 1; number <= 20; number++)
      await new Promise<void>((done, failed) => {
        ledger.onSynced = () => done()
        ledger.onFailed = failed
        ledger.append([voted(1, number, 'x'.repeat(10_000)), passedTo(number)])
        ledger.flush()
      })
    await new Promise<void>((done) => ledger.close(done))
    expect(fs.existsSync(`${root}/alpha/ledger/00000003.page`)).toBe(true)
  } finally {
    process.chdir(before)
  }
})

test('one promise is synced alone', async () => {
  const ledger = await opened()
  const batch = await new Promise<number>((done) => {
    ledger.onSynced = (_, number) => done(number)
    ledger.append([promised(1)])
    ledger.flush()
  })
  expect(batch).toBe(ledger.opened.batch + 1)
  await new Promise<void>((done) => ledger.close(done))
})

test('the lock of an open ledger names its process, which is believed only while it has the file open', async () => {
  const lock = `${root}/alpha/lock`
  const ledger = await opened()
  expect(lockHolder(lock)).toBe(process.pid)
  if (process.platform === 'linux') {
    // As where a container has the host's name and process ids of its own.
    const signed = fs.readFileSync(lock, 'utf8')
    fs.writeFileSync(lock, signed.replace(String(process.pid), String(process.ppid)))
    expect(lockHolder(lock)).toBeNull()
    expect(lockHolder(lock, process.pid)).toBe(process.pid)
    fs.writeFileSync(lock, signed)
  }
  await new Promise<void>((done) => ledger.close(done))
  // Whoever only looks whether it is free writes nothing.
  fs.writeFileSync(lock, '')
  new NodeDisk().lock(lock)?.()
  expect(fs.readFileSync(lock, 'utf8')).toBe('')
  for (const text of ['', '12', 'null', '{"pid":0}', `{"pid":${process.pid},"host":"elsewhere"}`]) {
    fs.writeFileSync(lock, text)
    expect(lockHolder(lock)).toBeNull()
  }
})

describe('on another system', () => {
  /** What a fresh copy of the package does there. */
  function on(
    property: 'arch' | 'platform' | 'versions' | 'permission',
    value: string | object,
    use: (disk: NodeDisk) => void,
  ): void {
    const before = process[property]
    jest.isolateModules(() => {
      Object.defineProperty(process, property, { value, configurable: true })
      try {
        const { NodeDisk } = jest.requireActual<typeof import('../../src/index.js')>('../../src/index.ts')
        use(new NodeDisk())
      } finally {
        Object.defineProperty(process, property, { value: before })
      }
    })
  }

  test('without a build of the lock the first lock is refused, and nothing before', () => {
    const refusal = expect.objectContaining({ code: 'USAGE', message: expect.stringContaining('abacus') })
    on('arch', 'abacus', (disk) => expect(() => disk.lock(`${root}/lock`)).toThrow(refusal))
  })

  test('on macOS the boot has the id of its session', () => {
    const id = 'F4B5C8D2-0B8A-4C3E-9D52-5A7E1B0C9F11'
    const spy = jest.spyOn(childProcess, 'spawnSync').mockReturnValue({ stdout: `${id}\n` } as never)
    on('platform', 'darwin', ({ bootId }) => expect(bootId).toBe(id))
    expect(spy.mock.calls[0]?.slice(0, 2)).toEqual(['/usr/sbin/sysctl', ['-n', 'kern.bootsessionuuid']])
    spy.mockRestore()
  })

  test.each(['24.16.0', '26.0.0', '26.5.1'])('on Node %s a priest is refused before anything is written', (node) => {
    const refusal = expect.objectContaining({ code: 'USAGE', message: expect.stringContaining('26.6') })
    on('versions', { node }, (disk) => expect(() => disk.makeFolder(`${root}/alpha`)).toThrow(refusal))
    expect(fs.readdirSync(root)).toEqual([])
  })

  test.each(['26.6.0', '26.15.0', '27.0.0'])('on Node %s a priest gets its folder', (node) => {
    on('versions', { node }, (disk) => disk.makeFolder(`${root}/alpha`))
    expect(fs.readdirSync(root)).toEqual(['alpha'])
  })

  test('under --permission a priest is refused with that cause', () => {
    on('permission', {}, (disk) => expect(() => disk.makeFolder(`${root}/alpha`)).toThrow(/--permission/))
  })

  test('on Windows a priest is refused before anything is written', () => {
    const refusal = expect.objectContaining({ code: 'USAGE', message: expect.stringContaining('WSL') })
    on('platform', 'win32', (disk) => expect(() => disk.makeFolder(`${root}/alpha`)).toThrow(refusal))
    expect(fs.readdirSync(root)).toEqual([])
  })
})
