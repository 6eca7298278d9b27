import { readFileSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { eventually } from '../../../../testing/eventually.js'
import { onTerminal, Terminal } from './terminal.ts'

// The parts of the tour and of `up --listen` that need no container. chaos/containers has the others.

const terminal = Terminal.forEachTest()
const read = (...path: string[]) => readFileSync(terminal.path('island', ...path), 'utf8')

test('at a terminal, up says how to follow the logs, and who presides after each change', async () => {
  const up = terminal.start([], { shell: onTerminal('up --priests 2 --port 0'), env: { NO_COLOR: '1' } })
  await up.line('parliament logs -f')
  const next = (await up.line(' is president in ')).includes('alpha') ? 'beta' : 'alpha'
  await terminal.json(['preside', next])
  await up.line(`${next} is president in `)
  await terminal.json(['down'])
})

test('a citizen has its name, logs the end of its turn before it releases the lock, and not for a lost one', async () => {
  const { pid } = await terminal.raiseOnePriest()
  const ada = terminal.start(['citizen', '--name', 'ada', '--every', '1m'])
  const { token } = JSON.parse(await ada.line('lock taken'))
  expect(JSON.stringify(await terminal.json(['clients']))).toContain('"ada"')
  await terminal.json(['unlock', 'citizens/floor', '--token', String(token)])
  expect(JSON.parse(await ada.line('lock failed'))).toMatchObject({ code: 'LEASE_ENDED' })
  expect(ada.stdout).not.toContain('lock released')

  const bob = terminal.start(['citizen', '--name', 'bob', '--every', '300ms', '--deadline', '1h'])
  await bob.line('lock taken')
  process.kill(pid, 'SIGSTOP')
  await bob.line('lock released', 5_000)
})

test('a messagebook ends at its limit and stays as it is, while the priest goes on; csv is the format first', async () => {
  const start = async () => {
    const up = terminal.start('up --priests 1 --port 0 --json --messagebook --messagebook-limit 1MiB'.split(' '))
    await up.line('ready')
    return up
  }
  const failures = () => read('alpha', 'log.jsonl').match(/messagebook failed.*limit of 1048576/g)?.length
  const first = await start()
  for (let n = 0; n < 12; n++) await terminal.json(['put', 'key', 'v'.repeat(100_000)])
  await first.stop()
  expect(failures()).toBe(1)
  const book = read('alpha', 'messagebook.jsonl')
  expect(book.length).toBeGreaterThan(2 ** 19)
  expect(book.length).toBeLessThanOrEqual(2 ** 20)
  expect(book.endsWith('\n')).toBe(false)
  expect(await terminal.run(['audit', 'island', '--trace'])).toMatchObject({ code: 0 })
  for (const command of ['ledger', 'messagebook']) {
    const printed = async (format: string) => (await terminal.run([command, 'island/alpha', '--format', format])).stdout
    expect(await printed('csv')).toMatch(/^(?:from,code,)?ballot,decree\n/)
    expect(await printed('csv')).toBe(await printed('first'))
  }

  const full = book.padEnd(2 ** 20, 'v')
  writeFileSync(terminal.path('island', 'alpha', 'messagebook.jsonl'), full)
  await start()
  await eventually('the second record', () => failures() === 2)
  expect(read('alpha', 'messagebook.jsonl') === full).toBe(true)
})

test('the short help names the commands that look inside', async () => {
  const { stdout } = await terminal.run(['--help'])
  expect(stdout).toMatch(
    /:\n +parliament ledger .*\n +parliament messagebook .*\n +parliament audit .*\n +parliament synod .*\n\n/,
  )
})

describe('up --listen', () => {
  test.each([
    ['--listen 0.0.0.0', /--secret-file.*--insecure/],
    ['--listen 0.0.0.0 --config config.json', /--secret-file.*--insecure/],
    ['--listen 0.0.0.0 --insecure --priests 3', /only one priest, because/],
    ['--listen 0.0.0.0 --insecure --port 0', /--port 0/],
    ['--listen 0.0.0.0:4701 --insecure', /0\.0\.0\.0, ::/],
    ['--listen 0.0.0.0 --insecure --advertise ws://paxon:4701', /without ws:/],
    ['--listen 0.0.0.0 --insecure --advertise 0.0.0.0', /clients dial/],
    ['--advertise paxon', /--listen/],
  ])('refuses %s', async (flags, why) => {
    writeFileSync(terminal.path('config.json'), '{ "insecure": true }')
    expect(await terminal.run(['up', ...flags.split(' ')])).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(why),
    })
  })

  test('refuses an island that has several priests', async () => {
    writeFileSync(terminal.path('secret'), 'a secret that only this test knows', { mode: 0o600 })
    const secret = ['--secret-file', 'secret']
    await terminal.start(['up', '--priests', '2', '--port', '0', ...secret]).line('is ready')
    expect(await terminal.run(['up', '--listen', '0.0.0.0', ...secret])).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/only one priest, because .* has 2: give another --dir, or .*roll remove/),
    })
  })

  test('says what is open, where its link works, and that it will not start again with a second priest', async () => {
    writeFileSync(terminal.path('secret'), 'a secret that only this test knows', { mode: 0o600 })
    const secret = ['--secret-file', 'secret']
    const first = terminal.start(['up', '--priests', '1', '--port', '0', ...secret])
    await first.line('Ctrl-C')
    await first.stop()
    expect(first.stdout + read('alpha', 'log.jsonl')).not.toMatch(/only where|bound to/)
    expect(read('alpha', 'log.jsonl')).toContain('alpha has sent LastVote')

    const exposed = ['up', '--listen', '0.0.0.0', '--advertise', '127.0.0.1', ...secret]
    const up = terminal.start(exposed)
    await up.line('only where "up" runs')
    expect(read('alpha', 'log.jsonl')).toMatch(/listens at ws:..127\.0\.0\.1:(\d+) \(bound to 0\.0\.0\.0:\1\)/)
    await terminal.json(['roll', 'add', 'beta', ...secret])
    const { msg } = await eventually(
      'the warning',
      () => up.logged.find(({ event }) => event === 'priest exposed') ?? null,
    )
    const [, advised = ''] = /"parliament (roll remove .*)"/.exec(String(msg)) ?? []
    await terminal.json([...advised.replace('NAME', 'beta').split(' '), ...secret])
    await eventually('beta has ended', () => !read('island.json').includes('beta'))
    await up.stop()
    await terminal.start(exposed).line('is ready')
  })

  test("takes the machine's name, is not stored, adopts no priest, and comes from no variable or config file", async () => {
    writeFileSync(terminal.path('secret'), 'a secret that only this test knows', { mode: 0o600 })
    writeFileSync(terminal.path('config.json'), '{ "listen": "0.0.0.0:1", "advertise": "ws://other:1" }')
    const env = { PARLIAMENT_LISTEN: '0.0.0.0', PARLIAMENT_ADVERTISE: 'other' }
    const secret = ['--secret-file', 'secret']
    const plain = ['up', '--priests', '1', '--json', '--config', 'config.json', ...secret]
    const exposed = ['up', '--listen', '0.0.0.0', '--json', ...secret]
    const first = terminal.start([...plain, '--port', '0'], { env })
    const { url } = JSON.parse(await first.line('ready')).priests[0]
    await first.stop('SIGKILL')
    expect(await terminal.run(exposed)).toMatchObject({ code: 2, stdout: expect.stringContaining('parliament down') })
    await terminal.json(['down', ...secret])

    const second = terminal.start(exposed)
    const advertised = url.replace('127.0.0.1', hostname().toLowerCase())
    expect(JSON.parse(await second.line('ready'))).toMatchObject({ advertised, priests: [{ url }] })
    expect(await terminal.json(['status', ...secret])).toMatchObject([{ url: advertised }])
    await second.stop('SIGKILL')
    // Its priest goes on listening, although the next `up` prints only addresses of loopback.
    const third = terminal.start(plain)
    await third.line('ready')
    await third.stop()
    const warnings = [first, second, third].map(({ logged }) =>
      logged.filter(({ event }) => event === 'priest exposed'),
    )
    expect(warnings).toMatchObject([[], [], [{ level: 40, priest: 'alpha', url: advertised }]])
    expect(JSON.parse(read('island.json')).priests).toMatchObject([{ url }])

    await terminal.start(plain, { env }).line('ready')
    expect(await terminal.json(['status', ...secret])).toMatchObject([{ url }])
  })
})
