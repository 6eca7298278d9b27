import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { Citizen } from '@paxon/citizen'
import { eventually, soon } from '../../../../testing/eventually.js'
import type { Process } from '../../../../testing/processes/process.js'
import { THIS_BUILD } from '../../../../testing/processes/releases.js'
import { outcomesOf, RIGHTS, tried } from './limited-rights.ts'
import { Load } from './load.ts'
import { Terminal } from './terminal.ts'

const [OLD, NEW, BILLING] = ['old', 'new', 'billing'].map((name) => `open-sesame-for-${name}`) as [
  string,
  string,
  string,
]
const NAMES = ['alpha', 'beta', 'gamma']

let terminal: Terminal
let citizens: Citizen[]
beforeEach(() => {
  terminal = new Terminal()
  citizens = []
})
afterEach(async () => {
  for (const citizen of citizens) citizen.close()
  await terminal.clear()
})

const write = (name: string, text: string) => writeFileSync(terminal.path(name), `${text}\n`)

function citizenOf(at: string | readonly string[], secret: string): Citizen {
  const citizen = new Citizen({ at, secret, deadlineMs: 20_000 })
  citizens.push(citizen)
  return citizen
}

/** The error with which a watch ends. */
async function endOf(watch: AsyncIterable<unknown>): Promise<unknown> {
  try {
    for await (const _ of watch);
    return null
  } catch (error) {
    return error
  }
}

test('the secret is changed under load, one process after the other, and no call fails', async () => {
  const all = ['god', ...NAMES]
  const runs = new Map<string, Process>()
  /** Each process has files of its own, as on a machine of its own. */
  const start = async (name: string, ...words: string[]) => {
    mkdirSync(terminal.path(`${name}.d`))
    write(`${name}.secret`, OLD)
    const files = ['--secret-file', `${name}.secret`, '--accept-secrets', `${name}.d`]
    const run = terminal.start([...words, ...files, '--listen', '127.0.0.1:0', '--json'], {
      shell: 'exec "$0" "$@" 2>&1',
    })
    runs.set(name, run)
    const { god, citizens: url } = JSON.parse(await run.line('"event":"listening"'))
    return String(god ?? url)
  }
  const god = await start('god', 'god', '--found', NAMES.join())
  const urls = await Promise.all(NAMES.map((name) => start(name, 'priest', '--name', name, '--god', god)))
  /** The others follow when the first process has read its files again, which takes up to 2 s. */
  const step = async (change: (name: string) => void) => {
    for (const names of [all.slice(0, 2), all.slice(2)]) {
      const changes = () => names.map((name) => runs.get(name)?.count('"event":"files changed"') ?? 0)
      const before = changes()
      for (const name of names) change(name)
      await eventually('the files are read', () => (changes().every((n, i) => n > (before[i] ?? 0)) ? true : null))
      await load.more(20)
    }
  }
  const onOthers = async (count: number) => {
    const status = ['status', ...urls.flatMap((url) => ['--at', url]), '--secret-file', 'alpha.secret']
    await eventually(`${count} connections on the old secret`, async () => {
      const counts = (await terminal.json(status)).map(({ onOtherSecrets }) => Number(onOtherSecrets ?? Number.NaN))
      return counts.reduce((sum, each) => sum + each) === count ? true : null
    })
    return (await terminal.run([...status, '--deadline', '20s'])).stdout
  }

  const before = citizenOf(urls, OLD)
  let load = new Load(before)
  await load.more(20)
  const forgotten = citizenOf(urls, OLD).watch({ key: 'colour' })
  await forgotten.next()
  const ended = endOf(forgotten)
  await step((name) => {
    // Both files appear at once, so that the process logs one change.
    mkdirSync(terminal.path('both'))
    write('both/old', OLD)
    write('both/new', NEW)
    renameSync(terminal.path('both'), terminal.path(`${name}.d`))
  })
  await step((name) => write(`${name}.secret`, NEW))
  await load.stop()
  before.close()
  load = new Load(citizenOf(urls, NEW))
  // Only the forgotten watch is left: the priests have dialled each other again.
  expect(await onOthers(1)).toMatch(/another secret.*: 1 at (?:alpha|beta|gamma)\./)
  await step((name) => {
    for (const file of ['old', 'new']) rmSync(terminal.path(`${name}.d`, file))
  })
  expect(await soon('the end of the watch', ended)).toMatchObject({ code: 'WRONG_SECRET' })
  await load.stop()

  write('old.secret', OLD)
  expect(await terminal.run(['down', '--god', god, '--secret-file', 'old.secret'])).toMatchObject({ code: 1 })
  expect(await terminal.run(['down', '--god', god, '--secret-file', 'god.secret'])).toMatchObject({ code: 0 })
  const ends = await soon('the end of all', Promise.all([...runs.values()].map(({ ended }) => ended)))
  expect(ends.map(({ code }) => code)).toEqual([0, 0, 0, 0])
  expect(ends.map(({ stdout }) => stdout).join()).not.toContain('sesame')
})

test('a service gets rights while up runs, uses them at the president and at a follower, and loses them', async () => {
  write('secret', OLD)
  write('billing.secret', BILLING)
  write('rights.json', '{}')
  const files = ['--secret-file', 'secret', '--rights', 'rights.json']
  const up = terminal.start([
    'up',
    '--priests',
    '2',
    '--port',
    '0',
    '--messagebook',
    '--snapshot-every',
    '40',
    ...files,
    '--json',
  ])
  const { god, priests } = JSON.parse(await up.line('ready')) as { god: string; priests: { url: string }[] }
  const urls = priests.map(({ url }) => url)
  const logs = () => ['alpha', 'beta'].map((name) => readFileSync(terminal.path('island', name, 'log.jsonl'), 'utf8'))
  const allLog = (event: string) => eventually(event, () => (logs().every((log) => log.includes(event)) ? true : null))
  write('rights.json', JSON.stringify(RIGHTS))
  await allLog('"files changed"')

  const asBilling = ['--secret-file', 'billing.secret', '--json']
  expect(await terminal.run(['put', 'billing/plan', 'gold', ...asBilling])).toMatchObject({ code: 0 })
  for (const [code, ...words] of [
    ['FORBIDDEN', 'put', 'cfg/log', 'debug'],
    ['FORBIDDEN', 'lock', 'cfg/l', '--', 'true'],
    ['WRONG_SECRET', 'down', '--god', god],
  ] as const) {
    const ended = await terminal.run([words[0], ...asBilling, ...words.slice(1)])
    expect([ended.code === 0, ended.stdout + ended.stderr]).toEqual([false, expect.stringContaining(code)])
  }

  for (const url of urls) expect(await tried(THIS_BUILD, BILLING, url)).toEqual(outcomesOf('FORBIDDEN', 'FORBIDDEN'))

  const billing = citizenOf(urls, BILLING)
  const watch = billing.watch({ prefix: 'cfg/' })
  await watch.next()
  write('rights.json', '{ "billing": { "secretFile": [] } }')
  await allLog('"files unusable"')
  await billing.put('billing/plan', 'still gold')
  write('rights.json', '{}')
  expect(await soon('the end of the watch', endOf(watch))).toMatchObject({ code: 'WRONG_SECRET' })

  expect(await terminal.run(['down', '--secret-file', 'secret'])).toMatchObject({ code: 0 })
  const { code, stdout, stderr } = await soon('the end of up', up.ended)
  expect(code).toBe(0)
  expect(logs().join()).toMatch(/"event":"forbidden","entry":"billing"/)
  expect([stdout, stderr, ...logs()].join()).not.toContain('sesame')
  expect(await terminal.run(['audit', 'island'])).toMatchObject({ code: 0 })
})

test.each(['up', 'priest --name alpha', 'priest --print-config'])('%s ends with 2 at wrong rights', async (words) => {
  write('secret', OLD)
  write('billing.secret', BILLING)
  write('rights.json', JSON.stringify({ ...RIGHTS, shop: RIGHTS.billing }))
  const { code, stderr } = await terminal.run([
    ...words.split(' '),
    '--secret-file',
    'secret',
    '--rights',
    'rights.json',
  ])
  expect([code, stderr]).toEqual([2, expect.stringMatching(/^parliament: .*rights.json.*billing and shop.*\n$/)])
})
