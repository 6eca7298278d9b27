import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { haveEnded } from '../../../../testing/processes/machine.js'
import { Terminal } from './terminal.js'

jest.setTimeout(TEST_MS)

const lineOf = (n: number) => `${JSON.stringify({ level: 30, time: n, priest: 'alpha', msg: 'x'.repeat(80), n })}\n`
const linesOf = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => lineOf(from + i)).join('')

test('logs -f NAME prints each line once, including those that come while it prints the old ones', async () => {
  const terminal = new Terminal()
  const folder = terminal.path('island', 'alpha')
  const priests = ['alpha', 'beta'].map((name) => ({ name, url: null, pid: null }))
  mkdirSync(folder, { recursive: true })
  const island = { parliament: null, god: 'ws://127.0.0.1:4700', pid: null, priests }
  writeFileSync(terminal.path('island', 'island.json'), JSON.stringify(island))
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
    await terminal.clear()
  }
})

test('logs -f follows all priests, even one that has no log yet', async () => {
  const island = new Cluster({ mode: 'up' })
  try {
    const { god } = await island.start('--log-level', 'info', '--no-restart')
    await island.president()
    await haveEnded([await island.signal('beta', 'SIGKILL')])
    const log = join(island.dir, 'beta', 'log.jsonl')
    rmSync(log)
    const follower = island.spawn('logs', '-f', '--dir', island.dir)
    await follower.says(({ priest }) => priest === 'alpha')
    expect(follower.said.find(({ priest, event }) => priest === 'beta' && event === 'entered')).toBeUndefined()
    island.startPriest('beta', { flags: ['--god', god, '--log-file', log] })
    await follower.says(({ priest, event }) => priest === 'beta' && event === 'entered')
  } finally {
    await island.remove()
  }
})
