import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, soon, TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { ledgerIn, run } from '../../../../testing/processes/command-server.ts'
import { type Reign, reigns } from './reigns.ts'
import { Terminal } from './terminal.ts'

jest.setTimeout(TEST_MS)

let island: Cluster
beforeEach(() => {
  island = new Cluster({ mode: 'up' })
})
afterEach(() => island.remove())

interface Witness {
  /** Between these times the decree was proposed, and found in a ledger. */
  readonly from: number
  readonly to: number
  /** The ballot in which it was voted for. */
  readonly ballot: string
}

async function witness(): Promise<Witness> {
  const from = Date.now()
  const { code, said } = await island.run('decree', 'put', 'x', '1')
  expect(code).toBe(0)
  const number = said[0]?.decree
  const president = await island.president(...(await absentees()))
  const { decrees } = await ledgerIn(island.folderOf(president))
  const ballot = decrees.find(({ decree }) => decree === number)?.ballot
  return { from, to: Date.now(), ballot: String(ballot).replace(',', ':') }
}

async function absentees(): Promise<string[]> {
  const names = island.names
  const statuses = await Promise.all(names.map((name) => island.status(name)))
  return names.filter((_, index) => statuses[index]?.present !== true)
}

/** The ballots of those who presided at some time between these. */
const presided = (all: readonly Reign[], { from, to }: Witness) =>
  all.filter((reign) => reign.from <= to && (reign.to === null || from <= reign.to)).map(({ ballot }) => ballot)

// A busy machine may keep a president from running, and others then replace it. So there may be more presidents than
// are made here.
test('the logs alone show who presided when', async () => {
  await island.start('--log-level', 'info', '--no-restart')
  const witnesses = [await witness()]

  // Killed: only the log of the next president shows it.
  const killed = await island.president()
  await island.signal(killed, 'SIGKILL')
  await island.becomes(
    ...other(killed),
    'another presides',
    ({ president }) => president !== null && president !== killed,
  )
  witnesses.push(await witness())
  const log = join(island.dir, killed, 'log.jsonl')
  const again = island.startPriest(killed, { flags: ['--god', island.ready.god, '--log-file', log] })
  await island.becomes(killed, 'is back', ({ pid, president }) => pid === again.pid && president !== null)

  // Told to leave: it hands over to another.
  const leaver = await island.president()
  await island.signal(leaver, 'SIGTERM')
  await island.becomes(
    ...other(leaver),
    'another presides',
    ({ president }) => president !== leaver && president !== null,
  )
  witnesses.push(await witness())

  const all = await eventually('the last reign in the logs', async () => {
    const president = await island.president(leaver)
    const found = reigns(island.dir)
    return found.at(-1)?.priest === president ? found : null
  })
  // A president that was replaced a moment before ended the other way.
  for (const name of [killed, leaver])
    expect(all.findLast(({ priest, to }) => priest === name && to !== null)?.end).toMatch(/^(?:presides|resigned)$/)
  if (all.length === 3) expect(all.map(({ end }) => end)).toEqual(['presides', 'resigned', null])
  expect(all.at(-1)).toMatchObject({ to: null, end: null })
  for (const each of witnesses) expect(presided(all, each)).toContain(each.ballot)
})

/** The name of a priest that is not this one. */
const other = (name: string): [string] => [name === 'alpha' ? 'beta' : 'alpha']

test('the log has each step of a decree at level debug, and no keys or values at any level; SIGUSR2 makes a priest absent, and present again', async () => {
  await island.start('--log-level', 'debug')
  const citizen = island.citizen()
  try {
    for (let n = 0; n < 20; n++) await citizen.put(`key-of-${n}`, 'what-is-said')
  } finally {
    citizen.close()
  }
  const text = await eventually('the last decree in the logs', async () => {
    const { said } = await run('logs', '--dir', island.dir)
    return said.filter(({ event }) => event === 'answered').length >= 20 ? said : null
  })
  expect(JSON.stringify(text)).not.toMatch(/key-of-|what-is-said/)
  const life = text.filter(({ decree, level }) => decree === 20 && Number(level) < 30).map(({ event }) => event)
  expect(new Set(life)).toEqual(new Set(['proposed', 'begun', 'voted', 'passed', 'answered']))

  const president = await island.president()
  await island.signal(president, 'SIGUSR2')
  await island.president(president)
  const { said } = await run('status', '--dir', island.dir)
  expect(said.find(({ name }) => name === president)).toMatchObject({ present: false })
  const { pid } = island.priests.find(({ name }) => name === president) ?? { pid: Number.NaN }
  process.kill(pid, 'SIGUSR2')
  await island.becomes(president, 'hears a president again', (status) => status.president !== null && status.present)
  const events = await eventually('both in its log', () => {
    const lines = readFileSync(join(island.dir, president, 'log.jsonl'), 'utf8')
      .trim()
      .split('\n')
    const told = lines.map((line) => JSON.parse(line)).filter(({ event }) => event === 'cut off' || event === 'back')
    return told.length >= 2 ? told : null
  })
  expect(events).toMatchObject([
    { event: 'cut off', priest: president },
    { event: 'back', priest: president },
  ])
})

test('two citizens log their writes and take the lock in turn, and say so when the parliament is gone', async () => {
  await island.start('--priests', '1', '--no-restart')
  const terminal = new Terminal()
  try {
    const flags = ['citizen', '--dir', island.dir, '--every', '50ms', '--deadline', '1s']
    const both = ['ada', 'bob'].map((name) => terminal.start([...flags, '--name', name]))
    const told = (event: string) =>
      Promise.all(both.map(async (citizen) => JSON.parse(await citizen.line(`"event":"${event}"`))))
    const decree = expect.any(Number)
    expect(await told('written')).toMatchObject([
      { citizen: 'ada', decree },
      { citizen: 'bob', decree },
    ])
    expect(new Set((await told('lock released')).map(({ token }) => token)).size).toBe(2)
    for (const { name } of island.priests) await island.signal(name, 'SIGKILL')
    for (const line of await told('write failed')) expect(['none', 'unknown']).toContain(line.outcome)
    for (const { child } of both) child.kill('SIGTERM')
    for (const { ended } of both) expect((await soon('its end', ended)).code).toBe(0)
  } finally {
    await terminal.clear()
  }
})

describe('a priest alone', () => {
  const terminal = Terminal.forEachTest()
  const PRIEST = ['priest', '--name', 'alpha', '--listen', '127.0.0.1:0']
  const LAW = `export default class { name = 'x'; version = 1
    apply() { return new Uint8Array() } query() { return new Uint8Array() } snapshot() { return new Uint8Array() } restore() {} }`

  test('and its god print lines for people with the format pretty, up to their last one', async () => {
    const env = { PARLIAMENT_LOG_FORMAT: 'pretty' }
    const god = terminal.start(['god', '--found', 'alpha', '--listen', '127.0.0.1:0'], { env })
    const url = (await god.line('listens at')).split(' ').at(-1) ?? ''
    const priest = terminal.start([...PRIEST, '--god', url, '--log-format', 'pretty'])
    await priest.line('olive-day')
    for (const { child } of [priest, god]) child.kill('SIGTERM')
    const [{ stdout }, { stderr }] = await soon('their ends', Promise.all([priest.ended, god.ended]))
    for (const line of (stdout + stderr).trimEnd().split('\n')) expect(line).toMatch(/^\[[\d:.]{12}\] (INFO|WARN): \w/)
    expect(stdout).toMatch(/INFO: alpha has ended in order\n$/)
    expect(stderr).toContain('INFO: alpha ')
  })

  test.each(['stdout', 'file'])(
    'a priest ends in time and with its exit code even if there is no room for its log in %s',
    async (to) => {
      const note = { exit: 74, why: 'the ledger cannot be written' }
      mkdirSync(terminal.path('island', 'alpha'), { recursive: true })
      writeFileSync(terminal.path('island', 'alpha', 'STOPPED.json'), JSON.stringify(note))
      const running =
        to === 'stdout'
          ? terminal.start(PRIEST, { shell: '"$0" "$@" > /dev/full' })
          : terminal.start([...PRIEST, '--log-file', '/dev/full'])
      expect((await soon('its end', running.ended)).code).toBe(74)
    },
  )

  test('what a law prints goes to the present log file, even after the log was rolled', async () => {
    const print = `setInterval(() => { console.log('out'); console.error('err') }, 20)`
    writeFileSync(terminal.path('law.mjs'), LAW.replace('{', `{ constructor() { ${print} }`))
    // The file is full, so the next line begins a new one.
    writeFileSync(terminal.path('log.jsonl'), `${'x'.repeat(16 * 1024 * 1024 - 1)}\n`)
    terminal.start([...PRIEST, '--law', 'law.mjs', '--log-file', 'log.jsonl'], {
      shell: 'exec "$0" "$@" >> log.jsonl 2>&1',
    })
    await eventually('both in the present log file', () => {
      // Between the old file and the next one there is none for a moment.
      if (!existsSync(terminal.path('log.jsonl'))) return null
      const lines = readFileSync(terminal.path('log.jsonl'), 'utf8').split('\n')
      return ['out', 'err'].every((line) => lines.includes(line)) ? true : null
    })
  })

  test.each(['stdout', 'file'])(
    'an unexpected error is the last line of the log in %s, and is not cut off',
    async (to) => {
      const law = terminal.path('law.mjs')
      const bomb = `setTimeout(() => { throw new Error('${'bang '.repeat(1_000)}') }, 300)`
      writeFileSync(law, LAW.replace('{', `{ constructor() { ${bomb} }`))
      const file = terminal.path('log.jsonl')
      const { code, stdout } = await terminal.run([
        ...PRIEST,
        '--law',
        law,
        ...(to === 'file' ? ['--log-file', file] : []),
      ])
      expect(code).toBe(70)
      const text = to === 'file' ? readFileSync(file, 'utf8') : stdout
      expect(JSON.parse(text.trim().split('\n').at(-1) ?? '')).toMatchObject({
        level: 60,
        event: 'broken',
        priest: 'alpha',
        msg: expect.stringContaining('bang '.repeat(1_000)),
      })
    },
  )
})
