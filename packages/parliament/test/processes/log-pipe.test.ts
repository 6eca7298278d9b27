import { execFileSync } from 'node:child_process'
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../../../testing/eventually.js'
import { LogWriter, plainOutlet } from '../../src/output/log-writer.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'parliament-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const file = () => join(folder, 'log')
const lines = (count: number) => Array.from({ length: count }, (_, n) => `line ${n}\n`)

describe('a log that goes to a pipe whose reader takes nothing', () => {
  const PIPE_BYTES_MIN = 4_096
  let reader: number
  let writer: number
  beforeEach(() => {
    execFileSync('mkfifo', [file()])
    reader = openSync(file(), constants.O_RDONLY | constants.O_NONBLOCK)
    writer = openSync(file(), constants.O_WRONLY | constants.O_NONBLOCK)
  })
  afterEach(() => closeSync(reader))

  /** Everything that is in the pipe now. */
  function read(): string {
    const bytes = Buffer.alloc(1024 * 1024)
    try {
      return bytes.toString('utf8', 0, readSync(reader, bytes))
    } catch {
      return ''
    }
  }

  test('does not delay a flush for long, and the pipe has complete lines in their order', () => {
    const stream = new LogWriter(plainOutlet(writer))
    for (const line of lines(50_000)) stream.write(line)
    stream.flushSync()
    const taken = read()
    expect(taken.length).toBeGreaterThanOrEqual(PIPE_BYTES_MIN)
    expect(lines(50_000).join('').startsWith(taken)).toBe(true)
  })

  test('goes on when the reader reads again', async () => {
    const stream = new LogWriter(plainOutlet(writer))
    for (const line of lines(50_000)) stream.write(line)
    let taken = ''
    await eventually('all lines', () => {
      taken += read()
      return taken === lines(50_000).join('') ? true : null
    })
  })

  test('loses the lines that are over the limit of what may wait', async () => {
    const stream = new LogWriter(plainOutlet(writer), 100_000)
    for (const line of lines(50_000)) stream.write(line)
    // The first line is being written already, and does not wait.
    const [first = '', ...others] = lines(50_000)
    const waiting = others.join('').slice(0, 100_000)
    const kept = first + waiting.slice(0, waiting.lastIndexOf('\n') + 1)
    let taken = ''
    await eventually('what was kept', () => {
      taken += read()
      return taken.length >= kept.length ? true : null
    })
    expect(taken).toBe(kept)
  })
})
