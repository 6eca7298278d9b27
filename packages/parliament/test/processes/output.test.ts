import { spawn } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { diskOf, FOUNDING, founded, sound } from '../../../../testing/archive/island.ts'
import { eventually } from '../../../../testing/eventually.js'
import { openMutePriest } from './mute-priest.ts'
import { onTerminal, Terminal } from './terminal.ts'

/**
 * What commands read from stdin, and what they print: on a terminal, into pipes, and where nobody reads or there is no
 * room.
 */

const terminal = Terminal.forEachTest()

const EVENT = { level: 50, time: 1_700_000_000_000, priest: 'alpha', event: 'hears', msg: 'hears nobody' }
const PLAIN = /^\[[\d:.]+\] ERROR: alpha hears nobody$/

/** An island whose priest alpha has this log. */
function writeLog(text: string): void {
  mkdirSync(terminal.path('island', 'alpha'), { recursive: true })
  const priests = [{ name: 'alpha', url: null, pid: null }]
  const island = { parliament: null, god: 'ws://127.0.0.1:4700', pid: null, priests }
  writeFileSync(terminal.path('island', 'island.json'), JSON.stringify(island))
  writeFileSync(terminal.path('island', 'alpha', 'log.jsonl'), text)
}

describe('on a terminal', () => {
  const ESCAPE = '\u001b['
  const COLOURS = new RegExp(`${ESCAPE.replace('[', '\\[')}\\d+m`, 'g')

  /** `logs -` makes a log readable wherever it prints to. */
  async function shown(pipe: string, env: { readonly NO_COLOR: string }): Promise<string> {
    writeFileSync(terminal.path('log.jsonl'), `${JSON.stringify(EVENT)}\n`)
    const { code, stdout, stderr } = await terminal.run([], { shell: onTerminal(`logs - < log.jsonl${pipe}`), env })
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    return stdout.trimEnd()
  }

  test('there are colours, unless NO_COLOR is set or the output goes into a pipe', async () => {
    const text = await shown('', { NO_COLOR: '' })
    expect(text).toContain(`${ESCAPE}31mERROR${ESCAPE}39m`)
    expect(text).toContain(`${ESCAPE}36malpha${ESCAPE}39m hears nobody`)
    expect(text.replaceAll(COLOURS, '')).toMatch(PLAIN)
    expect(await shown('', { NO_COLOR: '1' })).toMatch(PLAIN)
    expect(await shown(' | cat', { NO_COLOR: '' })).toMatch(PLAIN)
  })

  test('status is a table, which --watch redraws in place', async () => {
    const env = { NO_COLOR: '1' }
    const heading = / {3}url +role +president /
    const { code, stdout } = await terminal.run([], { shell: onTerminal('status --at ws://127.0.0.1:1'), env })
    expect(code).toBe(1)
    const line = '?  ws://127.0.0.1:1  unreachable'
    expect(stdout.trimEnd().split('\n')).toEqual([expect.stringMatching(heading), line])

    const watching = terminal.start([], { shell: onTerminal('status --watch --at ws://127.0.0.1:1'), env })
    expect(await watching.line(`${ESCAPE}2J${ESCAPE}H`)).toMatch(heading)
    expect(await watching.line(`${ESCAPE}J${ESCAPE}H`)).toMatch(heading)
    watching.kill('SIGTERM')
    expect((await watching.ended).stdout).toContain(`${line}${ESCAPE}K`)
  })

  test('status --watch writes no escape codes if the terminal is dumb', async () => {
    const shell = onTerminal('status --watch --at ws://127.0.0.1:1', 'dumb')
    const watching = terminal.start([], { shell, env: { NO_COLOR: '' } })
    await watching.line('unreachable')
    watching.kill('SIGTERM')
    expect((await watching.ended).stdout).not.toContain(ESCAPE)
  })

  test("a priest's log is readable, and without a terminal it is printed as it is", async () => {
    const log = `${JSON.stringify(EVENT)}\n`
    writeLog(log)
    const { stdout } = await terminal.run([], { shell: onTerminal('logs alpha'), env: { NO_COLOR: '1' } })
    expect(stdout.trimEnd()).toMatch(PLAIN)
    const json = await terminal.run([], { shell: onTerminal('logs alpha --json'), env: { NO_COLOR: '' } })
    expect(json.stdout.trimEnd()).toBe(log.trimEnd())
    expect((await terminal.run(['logs', 'alpha'])).stdout).toBe(log)
  })
})

describe('logs', () => {
  /** A law may print anything, and a priest that was used wrongly ends with a sentence. */
  const LINES = ['printed first', JSON.stringify(EVENT), 'parliament: no such port', '3', '["a"]', 'null', '"a"', ' {']

  test('--json prints only JSON objects: other lines become messages, with the time of the line before', async () => {
    writeLog(LINES.join('\n'))
    const others = LINES.slice(2).map((msg) => ({ time: EVENT.time, msg }))
    expect(await terminal.json(['logs'])).toEqual([{ msg: 'printed first' }, EVENT, ...others])
  })

  test('-f ends when its reader has gone, although no further line comes', async () => {
    writeLog(`${JSON.stringify(EVENT)}\n`)
    const { code, stdout } = await terminal.run(['logs', '-f'], { shell: '"$0" "$@" | head -n 1' })
    expect({ code, stdout }).toEqual({ code: 0, stdout: `${JSON.stringify(EVENT)}\n` })
  })

  test('- --json does the same with stdin', async () => {
    const { stdout } = await terminal.run(['logs', '-', '--json'], { input: `${JSON.stringify(EVENT)}\nplain\n` })
    expect(stdout).toBe(`${JSON.stringify(EVENT)}\n{"msg":"plain"}\n`)
  })

  const ROOT = resolve(__dirname, '../../../..')
  /** Some versions of Docker Compose write this before each line. */
  const ERASE = '\u001b[2K'

  /** What pino's own tool prints, started in a clone. */
  async function pinoPretty(parts: readonly Buffer[], ...flags: string[]): Promise<string> {
    const tool = spawn(process.execPath, [resolve(ROOT, 'node_modules/pino-pretty/bin.js'), ...flags], {
      cwd: ROOT,
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    let printed = ''
    tool.stdout.on('data', (text) => {
      printed += text
    })
    const ended = new Promise((ends) => tool.once('close', ends))
    for (const part of parts) {
      tool.stdin.write(part)
      await pause(30)
    }
    tool.stdin.end()
    await ended
    return printed
  }

  test('- prints what `npx pino-pretty` prints in a clone, even if Compose puts escape sequences before the lines', async () => {
    const line = JSON.stringify({ level: 30, time: 1_790_000_000_000, priest: 'alpha', msg: 'the café is founded' })
    const plain = `${line}\nno JSON\n`
    const { stdout: shown } = await terminal.run(['logs', '-'], { input: plain })
    expect(shown).toMatch(/^\[\d\d:\d\d:\d\d\.000\] INFO: alpha the café is founded\nno JSON\n$/)
    expect(await pinoPretty([Buffer.from(plain)])).toBe(shown)
    expect(await pinoPretty([Buffer.from(plain)], '--colorize')).toContain('\u001b[36malpha\u001b[39m the café')

    // The text may be cut anywhere, even within such a sequence or within a letter.
    const erased = Buffer.from(`${ERASE}${line}\n${ERASE}no JSON\n`)
    const second = erased.indexOf(ERASE, 5)
    const cuts = [0, 1, 3, erased.indexOf(0xc3) + 1, second + 1, second + 2, second + 3, erased.length]
    expect(await pinoPretty(cuts.slice(1).map((end, i) => erased.subarray(cuts[i], end)))).toBe(shown)
  })
})

test.each(['inquire x --dir island', '--help', 'ledger island'])(
  'in a folder that was removed, %s ends with a sentence',
  async (words) => {
    const shell = `mkdir gone && cd gone && rmdir ../gone && "$0" "$@" ${words}`
    const { code, stdout, stderr } = await terminal.run([], { shell })
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' })
    expect(stderr).toMatch(/^parliament: [^\n]+\n$/)
  },
)

describe('synod', () => {
  const SEVEN = 'synod --priests 3 --ballots 5 --vote-yes 0.8 --present 0.4 --seed 7'.split(' ')

  test('prints the story of its seed, as the simulator has it', async () => {
    const golden = readFileSync(join(__dirname, '../../../simulator/test/stories/seed-7.txt'), 'utf8')
    expect(await terminal.run(SEVEN)).toEqual({ code: 0, stdout: golden, stderr: '' })
  })

  test('--json prints one event a line, from the settings to the conditions that hold at the end', async () => {
    const events = await terminal.json(SEVEN)
    expect(events[0]).toEqual({
      event: 'opens',
      priests: ['alpha', 'beta', 'gamma'],
      ballots: 5,
      voteYes: 0.8,
      present: 0.4,
      unreliable: 0,
      seed: 7,
    })
    expect(events.filter(({ event }) => event === 'ballot')).toHaveLength(5)
    expect(events.filter(({ event }) => event === 'ended').map(({ succeeded }) => succeeded)).toContain(false)
    expect(events.at(-1)).toMatchObject({ event: 'closes', broken: [] })
  })

  test('--unreliable changes the story, and the conditions still hold', async () => {
    const events = await terminal.json([...SEVEN, '--unreliable', '0.2'])
    expect(events[0]).toMatchObject({ event: 'opens', unreliable: 0.2 })
    expect(events.slice(1)).not.toEqual((await terminal.json(SEVEN)).slice(1))
    expect(events.at(-1)).toMatchObject({ event: 'closes', broken: [] })
  })

  test('--short tells each decree and each ballot once, and no letters', async () => {
    const { code, stdout } = await terminal.run([...SEVEN, '--short'])
    const decrees = [...stdout.matchAll(/decree (\d+) has passed/g)].map(([, number]) => Number(number))
    expect(decrees).toEqual(decrees.map((_, index) => index + 1))
    expect(stdout.match(/^Ballot \d+ (?:succeeded|failed)/gm)).toHaveLength(5)
    expect([code, / (?:hears|says to|writes) /.test(stdout)]).toEqual([0, false])
  })

  test('uses the singular for one priest and one ballot', async () => {
    const { stdout } = await terminal.run('synod --priests 1 --ballots 1 --present 1 --vote-yes 1'.split(' '))
    expect(stdout).toMatch(/\b1 priest\b.*\b1 ballot\b/)
    expect(stdout).not.toMatch(/\b1 (?:priests|ballots)\b/)
  })
})

describe('a reader that stops early, as head does,', () => {
  test.each([
    ['logs', '-'],
    ['synod', '--ballots', '100'],
  ])('is no failure of %s', async (...args) => {
    const input = `${JSON.stringify(EVENT)}\n`.repeat(20_000)
    const shell = '{ "$0" "$@"; echo "ended with $?" >&2; } | head -1'
    const { stdout, stderr } = await terminal.run(args, { shell, input })
    expect(stdout).not.toBe('')
    expect(stderr).toBe('ended with 0\n')
  })

  /** An island with the ledger of another founding, which is a violation. */
  function writeBadIsland(): void {
    const disk = diskOf({ ...sound(), gamma: [founded({ ...FOUNDING, alpha: 9 })] })
    for (const name of disk.list('/island') ?? []) {
      const folder = `island/${name}/ledger`
      mkdirSync(terminal.path(folder), { recursive: true })
      for (const file of disk.list(`/${folder}`) ?? []) {
        const path = `${folder}/${file}`
        writeFileSync(terminal.path(path), disk.read(`/${path}`, 0, disk.size(`/${path}`)))
      }
    }
  }

  test.each(['audit island', 'audit island --json'])('does not change the exit code of "%s"', async (args) => {
    writeBadIsland()
    const shell = '{ "$0" "$@"; echo "ended with $?" >&2; } | true'
    expect(await terminal.run(args.split(' '), { shell })).toMatchObject({ stderr: 'ended with 1\n' })
  })

  test('does not end god', async () => {
    const god = terminal.start(['god', '--found', 'alpha', '--listen', '127.0.0.1:0', '--json'])
    const { god: url } = JSON.parse(await god.line('listening')) as { god: string }
    god.child.stdout?.destroy()
    const args = ['priest', '--name', 'alpha', '--god', url, '--listen', '127.0.0.1:0', '--dir', 'd']
    const alpha = terminal.start(args)
    const { citizens } = JSON.parse(await alpha.line('"event":"listening"')) as { citizens: string }
    // God prints that the parliament is founded before this is answered.
    await terminal.json(['decree', 'put', 'x', '3', '--at', citizens])
    expect(await terminal.run(['down', '--god', url])).toMatchObject({ code: 0 })
    expect(await god.ended).toMatchObject({ code: 0 })
  })

  test('does not end up', async () => {
    const up = terminal.start(['up', '--priests', '1', '--port', '0'])
    up.child.stdout?.destroy()
    const put = ['decree', 'put', 'x', '3', '--dir', 'island']
    await eventually('a decree', async () => ((await terminal.run(put)).code === 0 ? true : null))
    expect(await terminal.run(['absent', 'alpha'])).toMatchObject({ code: 0 })
    expect(await terminal.run(['down'])).toMatchObject({ code: 0 })
    expect(await up.ended).toMatchObject({ code: 0 })
  })
})

test('the exit code says how a command ended even if stderr is full or closed', async () => {
  const codes = async (...args: string[]): Promise<(string | number | null)[]> => {
    const full = await terminal.run(args, { shell: '"$0" "$@" 2>/dev/full' })
    const closed = await terminal.run(args, {
      shell: '{ { "$0" "$@" 2>&1; echo "ended with $?" >&3; } | true; } 3>&1',
    })
    return [full.code, closed.stdout]
  }
  expect(await codes('bogus')).toEqual([2, 'ended with 2\n'])
  const { url, close } = await openMutePriest()
  try {
    expect(await codes('decree', 'put', 'x', '1', '--at', url, '--deadline', '500ms')).toEqual([3, 'ended with 3\n'])
  } finally {
    await close()
  }
})

test('if stdout is full, a success becomes exit code 3, since its result is lost, and a failure keeps its code', async () => {
  const full = { shell: '"$0" "$@" > /dev/full' }
  for (const words of ['synod --seed 7', 'priest --name alpha --print-config']) {
    const { code, stderr } = await terminal.run(words.split(' '), full)
    expect(code).toBe(3)
    expect(stderr).toMatch(/^parliament: [^\n]*ENOSPC[^\n]*\n$/)
  }
  expect(await terminal.run(['inquire', '--json'], full)).toMatchObject({ code: 2, stderr: '' })
})

test.each([
  ['a folder', '"$0" "$@" < folder', 2, /stdin is a folder/],
  ['not UTF-8', String.raw`printf 'a\377' | "$0" "$@"`, 2, /not UTF-8/],
  ['UTF-16', String.raw`printf '\377\376' | "$0" "$@"`, 2, /UTF-16/],
  ['without end', '"$0" "$@" < /dev/zero', 1, /1048576 bytes/],
  ['closed, which is an empty value', '"$0" "$@" <&-', 1, /100 ms/],
] as const)('a value from stdin that is %s: one sentence', async (_, shell, exit, message) => {
  mkdirSync(terminal.path('folder'))
  const put = ['decree', 'put', 'x', '-', '--at', 'ws://127.0.0.1:9', '--deadline', '100ms']
  const { code, stdout, stderr } = await terminal.run(put, { shell })
  expect(stdout).toBe('')
  expect(stderr).toMatch(/^parliament: [^\n]+\n$/)
  expect(stderr).toMatch(message)
  expect(code).toBe(exit)
})
