import { printNote } from '../src/output/print-and-exit-codes.ts'
import { Progress, withProgress } from '../src/output/progress.ts'

let written: string[]
const { isTTY, columns } = process.stderr
const onTerminal = (is: boolean, width = 80) => Object.assign(process.stderr, { isTTY: is, columns: width })

beforeEach(() => {
  jest.useFakeTimers()
  written = []
  jest.replaceProperty(process, 'env', { ...process.env, TERM: 'xterm' })
  jest.spyOn(process.stderr, 'write').mockImplementation((text) => written.push(`${text}`) > 0)
})
afterEach(() => {
  jest.useRealTimers()
  jest.restoreAllMocks()
  Object.assign(process.stderr, { isTTY, columns })
})

test.each([
  ['without a terminal', false, 'xterm'],
  ['on a dumb terminal', true, 'dumb'],
])('%s it prints a line every 10 s, also while nothing happens', (_, is, term) => {
  onTerminal(is)
  process.env.TERM = term
  const progress = new Progress(false)
  progress.show('waiting')
  jest.advanceTimersByTime(9_900)
  expect(written).toEqual([])
  jest.advanceTimersByTime(5_000)
  progress.show('copying', 1, 4)
  jest.advanceTimersByTime(10_000)
  progress.show('keys', 7)
  jest.advanceTimersByTime(10_000)
  progress.clear()
  jest.advanceTimersByTime(60_000)
  expect(written).toEqual(['parliament: waiting\n', 'parliament: copying: 25 %\n', 'parliament: keys: 7\n'])
})

test('on a terminal it draws a bar that fits, and removes it also after a failure', async () => {
  onTerminal(true, 31)
  const failing = withProgress(false, async (progress) => {
    for (const done of [0, 1, 2]) progress.show('copying', done, 4)
    jest.advanceTimersByTime(100)
    progress.show('copying', 4, 4)
    throw new Error('lost')
  })
  await expect(failing).rejects.toThrow('lost')
  expect(written).toEqual(
    [...[0, 10, 20].map((done) => `[${'#'.repeat(done).padEnd(20, '.')}] copying`), ''].map(
      (text) => `\r\x1b[K${text}`,
    ),
  )
})

test('a note takes the place of the bar, which comes back below it', () => {
  onTerminal(true)
  const progress = new Progress(false)
  progress.show('waiting')
  printNote('news')
  jest.advanceTimersByTime(100)
  progress.clear()
  expect(written).toEqual(['\r\x1b[Kwaiting', '\r\x1b[K', 'parliament: news\n', '\r\x1b[Kwaiting', '\r\x1b[K'])
})

test.each([true, false])('with --json it shows nothing (terminal: %s)', (is) => {
  onTerminal(is)
  const progress = new Progress(true)
  progress.show('copying', 1, 4)
  jest.advanceTimersByTime(60_000)
  progress.clear()
  expect(written).toEqual([])
})
