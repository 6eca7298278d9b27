import { soon } from '../../../../testing/eventually.js'
import { Terminal } from './terminal.ts'

/** `parliament list` and `parliament watch`. */

const terminal = new Terminal()
let at: readonly string[]
beforeAll(async () => {
  at = ['--at', (await terminal.raiseOnePriest()).url]
})
afterAll(() => terminal.clear())

const put = async (key: string, value: string): Promise<number> => {
  const [{ decree = 0 } = {}] = (await terminal.json(['put', key, value, ...at])) as { decree?: number }[]
  return decree
}

test('list prints a line for each key, whatever is in it, and --json the texts as they are', async () => {
  const odd = 'two\nlines\u001b[2J'
  await put('l/b', odd)
  await put('l/a', '1')
  await put('m', '2')
  expect(await terminal.run(['list', 'l/', ...at])).toMatchObject({
    code: 0,
    stdout: 'l/a\t1\nl/b\ttwo\\nlines\\u001b[2J\n',
  })
  expect(await terminal.run(['list', '--keys', '--limit', '2', ...at])).toMatchObject({ stdout: 'l/a\nl/b\n' })
  expect(await terminal.json(['list', 'l/', ...at])).toMatchObject([
    { key: 'l/a', value: '1' },
    { key: 'l/b', value: odd },
  ])
  expect(await terminal.run(['list', 'none/', ...at])).toMatchObject({ code: 0, stdout: '' })
})

test('watch prints what there is and each change until it is interrupted; --after leaves out what was seen', async () => {
  const first = await put('w', '1')
  const watch = terminal.start(['watch', 'w', ...at])
  expect(await watch.line('w = 1')).toContain(`version ${first}`)
  const second = await put('w', '2')
  expect(await watch.line('w = 2')).toContain(`decree ${second}`)
  await terminal.run(['delete', 'w', ...at])
  await watch.line('w is deleted')
  watch.kill('SIGINT')
  expect(await soon('the end of the watch', watch.ended)).toMatchObject({ code: 0, stderr: '' })
  const later = terminal.start(['watch', 'w', '--after', `${first}`, '--json', ...at])
  expect(JSON.parse(await later.line('"kind"'))).toMatchObject({ kind: 'change', decree: second })
  later.kill('SIGTERM')
  const { cursor } = JSON.parse((await later.ended).stdout.split('\n')[0] ?? '')
  const last = terminal.start(['watch', 'w', '--after', cursor, ...at])
  expect(await last.line('w ')).toContain('is deleted')
  last.kill('SIGTERM')
  const future = await terminal.run(['watch', 'w', '--after', '1000000', ...at])
  expect(future).toMatchObject({ code: 1, stderr: expect.stringContaining('1000000') })
})

test('a command runs at the start and for each change, never two at once, and gets the event on stdin', async () => {
  await put('c/a', '0')
  const script = 'echo "begin $PARLIAMENT_DECREE"; cat; sleep 0.3; echo "end $PARLIAMENT_DECREE"; exit 3'
  const watch = terminal.start(['watch', 'c/', '--prefix', ...at, '--', 'sh', '-c', script])
  await watch.line('begin')
  const decrees = [await put('c/a', '1'), await put('c/b', '2')]
  await watch.line(`end ${decrees[1]}`)
  // When the fourth run has begun, how the third ended has been told. The signal ends the fourth at any point.
  await watch.line(`begin ${await put('c/c', '3')}`)
  watch.kill('SIGTERM')
  const { stdout, stderr, code } = await soon('the end of the watch', watch.ended)
  expect(code).toBe(0)
  const lines = stdout.trim().split('\n').slice(0, 9)
  const events = lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line))
  expect(events).toMatchObject([{ kind: 'state' }, { decree: decrees[0] }, { decree: decrees[1] }])
  expect(lines.map((line) => line.split(' ')[0]?.slice(0, 1))).toEqual(['b', '{', 'e', 'b', '{', 'e', 'b', '{', 'e'])
  expect(stderr.match(/exit code 3/g)).toHaveLength(3)
  expect(await terminal.run(['watch', 'c/a', ...at, '--', '/no/such/command'])).toMatchObject({ code: 2 })
  // This file is no program.
  expect(await terminal.run(['watch', 'c/a', ...at, '--', __filename])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('chmod'),
  })
})

test.each(['watch', 'lock'])('%s with an empty variable for its command is wrong use', async (name) => {
  for (const command of [[], ['']])
    expect(await terminal.run([name, 'c/a', ...at, '--', ...command])).toMatchObject({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining('command is missing'),
    })
})
