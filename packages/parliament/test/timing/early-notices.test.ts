import { type AddressInfo, createServer } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { onTerminal, Terminal } from '../processes/terminal.ts'

/** What a command that waits says on a terminal after a few seconds, and when it says nothing. */

const terminal = Terminal.forEachTest()

test('a command says early that nobody answers, or that there is no majority, and goes on trying', async () => {
  const asking = terminal.start([], { shell: onTerminal('get x --at ws://127.0.0.1:1 --deadline 10m') })
  expect(await asking.line('ws://127.0.0.1:1')).toContain('600 s')
  asking.kill('SIGTERM')

  const up = terminal.start(['up', '--priests', '2', '--port', '0', '--json'])
  await up.line('ready')
  await terminal.json(['absent', 'beta'])
  const writing = terminal.start([], { shell: onTerminal('put x 3 --deadline 10m --json') })
  // A watch needs no majority, and has no deadline once it is served.
  const watching = terminal.start([], { shell: onTerminal('watch x') })
  expect(await watching.line('absent')).toContain('x')
  expect(await writing.line('alpha')).toContain('president')
  await pause(3_000)
  watching.kill('SIGTERM')
  // It may say so while it waits for a majority to confirm its first state.
  expect((await watching.ended).stdout).not.toMatch(/absent.*president/s)
  await terminal.json(['present', 'beta'])
  expect(await writing.line('decree')).toContain('version')
})

test('a command that waits for a lock does not say that nobody answers, although frozen priests come first', async () => {
  const priest = await terminal.raiseOnePriest()
  const frozen = [createServer(), createServer()]
  try {
    for (const server of frozen) await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
    const urls = frozen.map((server) => `ws://127.0.0.1:${(server.address() as AddressInfo).port}`)
    const at = [...urls, priest.url].map((url) => `--at ${url}`).join(' ')
    const holding = terminal.start(['lock', 'l', '--', 'sh', '-c', 'echo held; sleep 60'])
    await holding.line('held')
    const waiting = terminal.run([], { shell: onTerminal(`lock l ${at} --wait 5s -- true`) })
    expect(await waiting).toMatchObject({ code: 5, stdout: expect.not.stringContaining('no priest') })
  } finally {
    for (const server of frozen) server.close()
  }
})
