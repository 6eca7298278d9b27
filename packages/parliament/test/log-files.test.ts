import fs, {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { eventually } from '../../../testing/eventually.js'
import { keptLines, newLines, Tail } from '../src/output/log-reader.ts'
import { LogWriter, plainOutlet, RollingFile, rolledPath, rolledPaths } from '../src/output/log-writer.ts'
import { openLog } from '../src/output/logger.ts'

let folder: string
let path: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'parliament-'))
  path = join(folder, 'alpha', 'log.jsonl')
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const line = (n: number) => `${JSON.stringify({ n, pad: 'x'.repeat(80) })}\n`
afterEach(() => jest.restoreAllMocks())

const numbersIn = (file: string): number[] =>
  existsSync(file) && readFileSync(file).length > 0
    ? readFileSync(file, 'utf8')
        .trimEnd()
        .split('\n')
        .map((text) => JSON.parse(text).n)
    : []

test("a new log is its owner's alone, and the next file gets the mode of the full one", () => {
  const modes = () => [dirname(path), path].map((each) => fs.statSync(each).mode & 0o777)
  const writer = new LogWriter(new RollingFile(path, 150))
  expect(modes()).toEqual([0o700, 0o600])
  fs.chmodSync(path, 0o700)
  for (const n of [1, 2]) writer.print(Buffer.from(line(n)))
  expect([numbersIn(path), modes()]).toEqual([[2], [0o700, 0o700]])
})

test('a JSON log has no invisible characters, and the same values', async () => {
  const key = 'a\u202e\u009b\u{e0041}'
  const { log, flush } = await openLog({ 'log-level': 'info', 'log-format': 'json' }, { priest: 'alpha' }, path)
  log.info({ key }, key)
  flush()
  const text = await eventually('the line', () => readFileSync(path, 'utf8') || null)
  expect(text).toMatch(/^[ -~]+\n$/)
  expect(JSON.parse(text)).toMatchObject({ key, msg: key })
})

test.each([
  ['pretty', ['absent', 'promise', 'president', 'session', 'put']],
  ['brief', ['president', 'put']],
] as const)('at its start, a log in the format %s has %j', async (format, shown) => {
  const { log, flush } = await openLog({ 'log-level': 'info', 'log-format': format }, { priest: 'alpha' }, path)
  log.warn({ event: 'peer absent' }, 'absent')
  log.info({ event: 'promises' }, 'promise')
  log.info({ event: 'presides' }, 'president')
  for (const kind of ['session', 'put']) log.info({ event: 'decree passed', kind }, kind)
  flush()
  const words = () => readFileSync(path, 'utf8').match(/(?<=: alpha )\w+/g) ?? []
  await eventually('the lines', () => (words().length >= shown.length ? true : null))
  expect(new Set(words())).toEqual(new Set(shown))
})

test.each([
  ['brief', 'hears no president', 'alpha hears no president, and stands'],
  ['brief', undefined, 'alpha stands'],
  ['pretty', 'hears no president', 'alpha stands'],
] as const)('in the format %s, a candidate with the reason %p logs "%s"', async (format, why, shown) => {
  const { log, flush } = await openLog({ 'log-level': 'info', 'log-format': format }, { priest: 'alpha' }, path)
  log.info({ event: 'stood', why }, 'stands')
  flush()
  expect(await eventually('the line', () => readFileSync(path, 'utf8') || null)).toContain(`INFO: ${shown}\n`)
})

describe("a priest's first 15 s in the format brief", () => {
  const missing = { present: 1, absent: ['beta', 'gamma'] }
  const LINES = {
    misses: { event: 'peer absent', why: 'gone', ...missing },
    calls: { event: 'roll call', ...missing },
    stalls: { event: 'stalled' },
    lacks: { event: 'cannot take part', why: 'no majority', ...missing },
    mistrusts: { event: 'cannot take part', why: 'another secret', ...missing },
    one: { event: 'peer present', present: 2, absent: ['gamma'] },
    all: { event: 'peer present', present: 3, absent: [] },
    works: { event: 'takes part' },
    silent: { event: 'peer absent', why: 'silent', present: 2, absent: ['beta'] },
    lost: { event: 'peer absent', why: 'unreachable', present: 2, absent: ['beta'] },
    killed: { event: 'peer absent', why: 'gone', present: 2, absent: ['beta'] },
  }
  afterEach(() => jest.useRealTimers())

  test.each<[(keyof typeof LINES)[], string[], string[]]>([
    [['misses', 'calls', 'stalls', 'lacks', 'one', 'works', 'all', 'silent', 'all'], [], []],
    [['misses', 'calls', 'lacks'], [], ['calls', 'lacks']],
    [['misses', 'calls', 'lacks', 'one'], [], ['one']],
    [['misses', 'calls', 'mistrusts'], ['mistrusts'], ['calls']],
    [['calls', 'all', 'killed', 'stalls', 'all'], ['killed', 'stalls', 'all'], []],
    [['calls', 'all', 'lost'], ['lost'], []],
    [['misses', 'lacks'], [], []],
  ])('of %j it shows %j at once, and %j at their end', async (logged, atOnce, atEnd) => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] })
    const written = jest.spyOn(LogWriter.prototype, 'write').mockImplementation(() => {})
    const words = () => written.mock.calls.splice(0).map(([line]) => /: alpha (\w+)/.exec(line)?.[1])
    try {
      const { log } = await openLog({ 'log-level': 'info', 'log-format': 'brief' }, { priest: 'alpha' }, path)
      for (const word of logged) log.warn(LINES[word], word)
      jest.advanceTimersByTime(14_999)
      expect(words()).toEqual(atOnce)
      jest.advanceTimersByTime(1)
      expect(words()).toEqual(atEnd)
      log.warn(LINES.stalls, 'stalls')
      expect(words()).toEqual(['stalls'])
    } finally {
      written.mockRestore()
    }
  })
})

describe('a log writer', () => {
  const lines = (count: number) => Array.from({ length: count }, (_, n) => `line ${n}\n`)
  beforeEach(() => mkdirSync(dirname(path)))

  test('writes lines in their order, although nobody waits for them', async () => {
    const stream = new LogWriter(plainOutlet(openSync(path, 'a')))
    for (const line of lines(1_000)) stream.write(line)
    await eventually('all lines', () => (readFileSync(path, 'utf8') === lines(1_000).join('') ? true : null))
  })

  test('has written everything after a flush, in its order', () => {
    const stream = new LogWriter(plainOutlet(openSync(path, 'a')))
    for (const line of lines(1_000)) stream.write(line)
    stream.flushSync()
    expect(readFileSync(path, 'utf8')).toBe(lines(1_000).join(''))
  })

  test('loses lines on a full disk, and a flush ends all the same', () => {
    const noSpace = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
    jest.spyOn(fs, 'write').mockImplementation((...given) => setImmediate(given.at(-1) as fs.NoParamCallback, noSpace))
    const writeSync = jest.spyOn(fs, 'writeSync').mockImplementation(() => {
      throw noSpace
    })
    const full = new LogWriter(plainOutlet(openSync(path, 'a')))
    for (const flushes of [1, 2]) {
      for (const line of lines(10)) full.write(line)
      full.flushSync()
      expect(writeSync).toHaveBeenCalledTimes(flushes)
    }
    jest.restoreAllMocks()
    full.write(line(10))
    full.flushSync()
    expect(numbersIn(path)).toEqual([10])
  })

  test('works in a worker thread too, where stdout and stderr have no file descriptor', async () => {
    for (const stream of [process.stdout, process.stderr]) jest.replaceProperty(stream, 'fd', undefined as unknown as 1)
    const { log, flush } = await openLog({ 'log-level': 'info', 'log-format': 'json' }, { priest: 'alpha' }, path)
    log.info({ event: 'here' }, 'is here')
    flush()
    expect(readFileSync(path, 'utf8')).toMatch(/"event":"here"/)
  })
})

test('the names of rolled files', () => {
  expect(rolledPaths('/data/log.jsonl')).toEqual([
    '/data/log.3.jsonl',
    '/data/log.2.jsonl',
    '/data/log.1.jsonl',
    '/data/log.jsonl',
  ])
  expect(rolledPath('/data/log', 1)).toBe('/data/log.1')
})

/** Lines are written in the background. */
const written = (n: number) => eventually(`line ${n}`, () => (numbersIn(path).at(-1) === n ? true : null))

test('a full file is rolled between two lines, four files are kept, and none is over the limit', async () => {
  const log = new LogWriter(new RollingFile(path, 1_000))
  for (let n = 1; n <= 100; n++) log.write(line(n))
  await written(100)
  const kept = () => rolledPaths(path).flatMap(numbersIn)
  await eventually('four files without a gap', () => (kept().length >= 28 ? true : null))
  const numbers = kept()
  expect(numbers).toEqual(Array.from(numbers, (_, index) => 100 - numbers.length + 1 + index))
  for (const file of rolledPaths(path)) expect(readFileSync(file).length).toBeLessThanOrEqual(1_000)
  expect(existsSync(join(folder, 'alpha', 'log.4.jsonl'))).toBe(false)
})

test.each<[string, () => void]>([
  ['renamed', () => renameSync(path, `${path}.1`)],
  ['renamed and replaced', () => [renameSync(path, `${path}.1`), writeFileSync(path, '')]],
  ['removed', () => rmSync(path)],
])('a file that another program has %s is opened again for the next line', async (_, rotate) => {
  const log = new LogWriter(new RollingFile(path))
  log.write(line(1))
  await written(1)
  rotate()
  log.write(line(2))
  await written(2)
  expect(numbersIn(path)).toEqual([2])
})

test('logging goes on when a failed disk does not even tell the size of the file', () => {
  const log = new LogWriter(new RollingFile(path))
  const stat = jest.spyOn(fs, 'fstatSync').mockImplementation(() => {
    throw Object.assign(new Error('EIO: i/o error, fstat'), { code: 'EIO' })
  })
  try {
    expect(() => log.write(line(1))).not.toThrow()
  } finally {
    stat.mockRestore()
  }
})

test('after a flush everything is there, including what was written just before the file was rolled', () => {
  const log = new LogWriter(new RollingFile(path, 1_000))
  for (let n = 1; n <= 25; n++) log.write(line(n))
  log.flushSync()
  expect(rolledPaths(path).flatMap(numbersIn)).toEqual(Array.from({ length: 25 }, (_, index) => index + 1))
})

test('what is in the file already counts, and is not overwritten', async () => {
  mkdirSync(join(folder, 'alpha'))
  writeFileSync(path, line(1).repeat(10))
  const log = new LogWriter(new RollingFile(path, 1_000))
  log.write(line(2))
  await written(2)
  expect(numbersIn(rolledPath(path, 1))).toEqual(Array(10).fill(1))
})

test('a reader that follows sees every line once, over rolled files', async () => {
  const tail = new Tail(path)
  const log = new LogWriter(new RollingFile(path, 1_000))
  const seen: number[] = []
  for (let n = 1; n <= 60; n++) {
    log.write(line(n))
    await eventually(`line ${n}`, () => {
      seen.push(...tail.more().map((text) => JSON.parse(text).n))
      return seen.at(-1) === n ? true : null
    })
  }
  expect(seen).toEqual(Array.from({ length: 60 }, (_, index) => index + 1))
})

test('a reader that follows sees every line once, even if the log is rolled several times between two reads', async () => {
  const log = new LogWriter(new RollingFile(path, 1_000))
  const tail = new Tail(path)
  for (let n = 1; n <= 35; n++) log.write(line(n))
  const seen: number[] = []
  await eventually('line 35', () => {
    seen.push(...tail.more().map((text) => JSON.parse(text).n))
    return seen.at(-1) === 35 ? true : null
  })
  expect(seen).toEqual(Array.from({ length: 35 }, (_, index) => index + 1))
})

test('a line is reported only when it is complete', () => {
  const tail = new Tail(path)
  mkdirSync(dirname(path))
  writeFileSync(path, '{"n":1}\n{"n":')
  expect(tail.more()).toEqual(['{"n":1}'])
  writeFileSync(path, '{"n":1}\n{"n":2}\n')
  expect(tail.more()).toEqual(['{"n":2}'])
})

test('a log that somebody has emptied is followed from its beginning, without the half line from before', () => {
  const tail = new Tail(path)
  mkdirSync(dirname(path))
  writeFileSync(path, '{"n":1}\n{"n":2}\n{"n":')
  expect(tail.more()).toEqual(['{"n":1}', '{"n":2}'])
  truncateSync(path)
  appendFileSync(path, '{"n":3}\n')
  expect(tail.more()).toEqual(['{"n":3}'])
  truncateSync(path)
  expect(tail.more()).toEqual([])
  appendFileSync(path, '{"n":4}\n{"n":5}\n')
  expect(tail.more()).toEqual(['{"n":4}', '{"n":5}'])
  renameSync(path, rolledPath(path, 1))
  writeFileSync(path, '{"n":6}\n')
  expect(tail.more()).toEqual(['{"n":6}'])
})

test('what was written to a file just before it was rolled is reported too', () => {
  const tail = new Tail(path)
  mkdirSync(dirname(path))
  writeFileSync(path, '{"n":1}\n')
  expect(tail.more()).toEqual(['{"n":1}'])
  appendFileSync(path, '{"n":2}\n')
  renameSync(path, rolledPath(path, 1))
  writeFileSync(path, '{"n":3}\n')
  expect(tail.more()).toEqual(['{"n":2}', '{"n":3}'])
})

test('new lines of several logs are reported by their time', () => {
  mkdirSync(dirname(path))
  const other = join(folder, 'beta.jsonl')
  const tails = [new Tail(path), new Tail(other)]
  const times = () => newLines(tails).map(({ time }) => time)
  for (const since of [0, 10]) {
    appendFileSync(path, `{"time":${since + 2}}\n{"time":${since + 4}}\n`)
    appendFileSync(other, `{"time":${since + 1}}\n{"time":${since + 3}}\n`)
    expect(times()).toEqual([1, 2, 3, 4].map((time) => since + time))
  }
})

test('a reader that starts late, or pauses for long, gets every line that is kept, once', () => {
  mkdirSync(dirname(path))
  const numbers = [1, 2, 3, 4, 5, 6, 7, 8, 9]
  const roll = (n: number) => {
    for (const to of [3, 2, 1])
      if (existsSync(rolledPath(path, to - 1))) renameSync(rolledPath(path, to - 1), rolledPath(path, to))
    writeFileSync(path, line(n))
  }
  for (const n of numbers.slice(0, 4)) roll(n)
  const tail = new Tail(path)
  const more = () => tail.more().map((text) => JSON.parse(text).n)
  expect(more()).toEqual([1, 2, 3, 4])
  expect(more()).toEqual([])
  for (const n of numbers.slice(4)) roll(n)
  expect(more()).toEqual([6, 7, 8, 9])
})

test('the lines of a log include the last one, complete or not', () => {
  mkdirSync(dirname(path))
  writeFileSync(rolledPath(path, 2), '{"n":1}\n')
  writeFileSync(rolledPath(path, 1), '{"n":2}\n')
  writeFileSync(path, '{"n":3}\n{"n":')
  expect(keptLines([path, join(folder, 'nothing')]).map(({ text }) => text)).toEqual([
    '{"n":1}',
    '{"n":2}',
    '{"n":3}',
    '{"n":',
  ])
})

test('a last line that a full disk cut off does not run into the first line of the next file', () => {
  mkdirSync(dirname(path))
  const tail = new Tail(path)
  writeFileSync(path, '{"n":1}\n{"n":')
  expect(tail.more()).toEqual(['{"n":1}'])
  renameSync(path, rolledPath(path, 1))
  writeFileSync(path, '{"n":3}\n')
  expect(tail.more()).toEqual(['{"n":', '{"n":3}'])
})

test('a line that is longer than the limit has a file of its own, and is not cut', async () => {
  const log = new LogWriter(new RollingFile(path, 200))
  const long = `${JSON.stringify({ n: 2, pad: 'x'.repeat(300) })}\n`
  for (const text of [line(1), long, line(3)]) log.write(text)
  await written(3)
  expect(rolledPaths(path).map(numbersIn)).toEqual([[], [1], [2], [3]])
})

test('what others print is there at once, and counts towards the limit', async () => {
  const log = new LogWriter(new RollingFile(path, 1_000))
  const inLast = () => numbersIn(path).at(-1)
  for (let n = 1; n <= 100; n++) {
    log.print(Buffer.from(line(n)))
    expect(inLast()).toBe(n)
  }
  log.write(line(101))
  log.print(Buffer.from(line(102)))
  expect(numbersIn(path)).toContain(102)
  await eventually('line 101', () => (rolledPaths(path).flatMap(numbersIn).includes(101) ? true : null))
  for (const file of rolledPaths(path)) expect(readFileSync(file).length).toBeLessThanOrEqual(1_000 + line(102).length)
})

test('a full file that cannot be renamed grows on, and is rolled when it has grown by the limit again', () => {
  mkdirSync(rolledPath(path, 3), { recursive: true })
  writeFileSync(rolledPath(path, 2), line(0))
  const log = new LogWriter(new RollingFile(path, 1_000))
  const print = (from: number, to: number) => {
    for (let n = from; n <= to; n++) log.print(Buffer.from(line(n)))
  }
  print(1, 12)
  expect(numbersIn(path)).toHaveLength(12)
  rmSync(rolledPath(path, 3), { recursive: true })
  print(13, 15)
  expect(numbersIn(path)).toHaveLength(15)
  print(16, 25)
  expect(rolledPaths(path).flatMap(numbersIn)).toEqual(Array.from({ length: 26 }, (_, n) => n))
  expect(numbersIn(path).length).toBeLessThan(10)
})
