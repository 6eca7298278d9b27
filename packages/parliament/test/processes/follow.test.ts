import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { TEST_MS } from '../../../../testing/eventually.js'
import { Terminal } from './terminal.ts'

jest.setTimeout(TEST_MS)

const lineOf = (n: number) => `${JSON.stringify({ level: 30, time: n, priest: 'alpha', msg: 'x'.repeat(80), n })}\n`
const linesOf = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => lineOf(from + i)).join('')

const terminal = Terminal.forEachTest()

/** Of its two priests only alpha has a folder. */
function writeIsland(): void {
  const priests = ['alpha', 'beta'].map((name) => ({ name, url: null, pid: null }))
  mkdirSync(terminal.path('island', 'alpha'), { recursive: true })
  const island = { parliament: null, god: 'ws://127.0.0.1:4700', pid: null, priests }
  writeFileSync(terminal.path('island', 'island.json'), JSON.stringify(island))
}

test('logs -f NAME prints each line once, including those that come while it prints the old ones', async () => {
  writeIsland()
  const folder = terminal.path('island', 'alpha')
  // Printing so many lines takes longer than the pause between two new ones.
  let last = 30_000
  writeFileSync(join(folder, 'log.1.jsonl'), linesOf(1, 10_000))
  writeFileSync(join(folder, 'log.jsonl'), linesOf(10_001, last))
  const writes = setInterval(() => appendFileSync(join(folder, 'log.jsonl'), lineOf(++last)), 1)
  try {
    const running = terminal.start(['logs', '-f', 'alpha', '--json'])
    await running.line('"n":1}')
    const before = last
    await running.line(`"n":${before + 100}}`)
    clearInterval(writes)
    await running.line(`"n":${last}}`)
    running.kill('SIGINT')
    const { stdout } = await running.ended
    const told = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).n)
    expect(told).toEqual(Array.from({ length: last }, (_, i) => i + 1))
  } finally {
    clearInterval(writes)
  }
})

test('logs -f follows all priests, even one that has no log yet', async () => {
  writeIsland()
  writeFileSync(terminal.path('island/alpha/log.jsonl'), lineOf(1))
  const follower = terminal.start(['logs', '-f', '--json'])
  await follower.says(({ n }) => n === 1)
  mkdirSync(terminal.path('island/beta'))
  writeFileSync(terminal.path('island/beta/log.jsonl'), lineOf(2).replace('alpha', 'beta'))
  expect(await follower.says(({ priest }) => priest === 'beta')).toMatchObject({ n: 2 })
})
