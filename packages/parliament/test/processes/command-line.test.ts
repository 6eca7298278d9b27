import { execFile } from 'node:child_process'
import { chmodSync, writeFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import { COMMANDS, commandName } from '../../src/command-list.ts'
import { Terminal } from './terminal.ts'

/** How command lines are read, what is said about wrong ones, and what help and completions show. */

const terminal = Terminal.forEachTest()

const wordsOf = (line: string): string[] => line.split(' ').filter((word) => word !== '')

const NAMELESS = ['priest --name alpha', 'god --found alpha', 'up', 'status', 'decree put x 3', 'inquire x', 'down']

/** What the message has to contain, in this order. */
const WRONG: readonly (readonly [args: string, ...words: string[]])[] = [
  ['', 'see parliament --help'],
  ['--versoin', '--versoin', 'did you mean --version?', 'see parliament --help'],
  ['nosuch', 'unknown command: nosuch: see parliament --help'],
  ['stauts', 'stauts', 'did you mean status?', 'see parliament --help'],
  ['ws://me:pw@host:4701', ' ws://********@host:4701: see parliament --help'],
  ['--json=false ws://me:pw@host:4701', ' ws://********@host:4701: see parliament --help'],
  ['decree ws://me:pw@host:4701 put', ' ws://********@host:4701: see parliament decree --help'],
  ['--ws://me:pw@host:4701', ' --ws://********@host:4701: see parliament --help'],
  ['status --ws://me:pw@host:4701', ' --ws://********@host:4701: see parliament status --help'],
  ['stauts --help', 'stauts', 'did you mean status?'],
  ['help stauts', 'stauts', 'did you mean status?'],
  ['-h --config a.json stauts', 'stauts', 'did you mean status?'],
  ['decree putt --help', 'putt', 'did you mean put?', 'see parliament decree --help'],
  ['help decree putt', 'putt', 'did you mean put?', 'see parliament decree --help'],
  ['inq x', 'inq', 'did you mean inquire?'],
  ['set x 3', 'set', 'did you mean put?'],
  ['del x', 'del', 'did you mean delete?'],
  ['rm x', 'rm', 'did you mean delete?'],
  ['ls', 'ls', 'did you mean list?'],
  ['version', 'version', 'did you mean --version?'],
  ['decree set x 3', 'set', 'did you mean put?'],
  ['decree get x', 'get', 'did you mean parliament get?'],
  ['put x -at', '-at', 'write -- before', 'see parliament put --help'],
  ['decree cas x new --if -old', '-old', 'write --if='],
  ['decree putt x 3', 'putt', 'did you mean put?', 'see parliament decree --help'],
  ['--watch status', '--watch', 'see parliament --help'],
  ['status --wacth', '--wacth', 'did you mean --watch?', 'see parliament status --help'],
  ['decree put x 3 --dedline 3s', '--dedline', 'did you mean --deadline?', 'see parliament decree put --help'],
  ['status --wacth --jsn', '--wacth, --jsn', 'did you mean --watch, --json?', 'see parliament status --help'],
  ['status --nosuch --wacth', '--nosuch, --wacth', 'did you mean --watch?', 'see parliament status --help'],
  ['up --nosuch --never', '--nosuch, --never: see parliament up --help'],
  ['up --nosuch=ws://me:pw@host', '--nosuch: see parliament up --help'],
  ['status --constructor', 'constructor', 'see parliament status --help'],
  ['completion --jsno', '--jsno', 'did you mean --json?', 'see parliament completion --help'],
  ['completion word', 'too many', 'see parliament completion --help'],
  ['up word', 'too many', 'see parliament up --help'],
  ['lock jobs/nightly node job.js', 'too many', 'after --', 'see parliament lock --help'],
  ['watch cfg/ --prefix ./reload.sh', 'too many', 'after --', 'see parliament watch --help'],
  ['decree put help', '<value> is missing', 'see parliament decree put --help'],
  ['decree put x 3 true', 'too many', 'see parliament decree put --help'],
  ['up --port', '--port', 'see parliament up --help'],
  ['up --port --no-restart', '--port', 'see parliament up --help'],
  ['quota billing 16MiB', 'did you mean decree limit 16MiB --prefix'],
  ['account quota billing', 'did you mean parliament decree limit 16MiB --prefix'],
  ['account set billing --memory 16MiB', '--memory', 'did you mean parliament decree limit 16MiB --prefix'],
  ['account add billing --quota=16MiB', '--quota', 'did you mean parliament decree limit 16MiB --prefix'],
  ['account rotate billing --unused-for 1d', '--unused-for', '--finish'],
  ['account rotate billing --finish --force --unused-for 1d', '--unused-for', '--force'],
  ['account rotate billing --finish --unused-for 1', '--unused-for is "1"'],
  ['account rotate billing --finish --unused-for=', '--unused-for'],
  ['up --dir --nosuch', '--nosuch', 'see parliament up --help'],
  ['up --priests 99', '--priests is "99"', '1 to 24'],
  ['up --port 65536', '--port is "65536"', '0 to 65535'],
  ['decree', 'see parliament decree --help'],
  ['decree nosuch', 'unknown command: nosuch: see parliament decree --help'],
  ['decree put x', '<value> is missing', 'see parliament decree put --help'],
  ['decree put -- x', '<value> is missing', 'see parliament decree put --help'],
  ['inquire', '<key> is missing', 'see parliament inquire --help'],
  ['decree cas x y', '--if VALUE', '--if-version N', '--if-absent'],
  ['decree cas x y --if a --if-absent', '--if VALUE', '--if-version N', '--if-absent'],
  ['inquire x --level sure', '--level is "sure"', 'linearizable, decree, at-least, local'],
  ['inquire x --deadline 5', '--deadline is "5"', '500ms, 10s or 1m'],
  ['inquire x --dir ./nowhere', './nowhere', '--dir', '--at'],
  ['audit ./island --trace --decree 17', '--decree', '--trace'],
  ['synod --present 40', '--present is "40"', '0 to 1'],
  ['synod --priests 25', '--priests is "25"', '1 to 24'],
  ['god --found alpha,alpha', '--found is "alpha,alpha"', 'once'],
  ['priest', '--name alpha'],
  ['priest --name Alpha', '--name is "Alpha"', 'lower-case letters'],
  ['priest --name alpha --listen 0.0.0.0:0', '0.0.0.0:0', '--secret-file', '127.0.0.1', '--insecure'],
  ['god --found alpha --listen 10.0.0.1:4700', '10.0.0.1:4700', '--secret-file', '127.0.0.1', '--insecure'],
  ['priest --name alpha --listen 0.0.0.0:4701 --insecure', '0.0.0.0', '--advertise ws://alpha:4701'],
  ...[...NAMELESS, 'absent beta'].map(
    (command) => [`${command} --secret-file ./nofile`, './nofile', 'ENOENT', '--secret-file'] as const,
  ),
  ['priest --name alpha --secret-file .', 'secret file .', 'EISDIR', '--secret-file'],
  ['priest --name alpha --allow-origin app.example', '--allow-origin is "app.example"', 'https://app.example'],
  ['absent ws://me:pw@host:4701', '"ws://********@host:4701"', 'lower-case letters'],
  ['absent Beta', '"Beta"', 'lower-case letters'],
  ['messagebook ./nowhere', './nowhere', '--messagebook'],
  ['priest --name alpha --messagebook all', '--messagebook is "all"', 'digest'],
  ['audit ./nowhere', './nowhere', 'island'],
  ['ledger ./nowhere', './nowhere'],
]

test.each(WRONG)('"%s" is refused in one sentence, with exit code 2', async (args, ...words) => {
  const { code, stdout, stderr } = await terminal.run(wordsOf(args))
  expect({ code, stdout }).toEqual({ code: 2, stdout: '' })
  expect(stderr).toMatch(/^parliament: [^\n]+\n$/)
  expect(stderr).not.toMatch(/me:pw/)
  let rest = stderr
  for (const word of words) {
    expect(rest).toContain(word)
    rest = rest.slice(rest.indexOf(word) + word.length)
  }
})

test.each([
  ['inquire x --at ws://me:pass@127.0.0.1:1', {}],
  ['inquire x', { PARLIAMENT_AT: 'ws://alpha:1,ws://me:pass@127.0.0.1:1' }],
  ['priest --print-config --god=ws://me:pass@127.0.0.1:1', {}],
  ['priest --print-config --advertise http://me:pass@127.0.0.1:1', {}],
])('"%s" with %j is refused without showing its password', async (args, env) => {
  const { code, stdout, stderr } = await terminal.run(wordsOf(args), { env })
  expect({ code, stdout }).toEqual({ code: 2, stdout: '' })
  expect(stderr).toContain('://********@127.0.0.1:1": ')
  expect(stderr).not.toMatch(/me:|:pass/)
})

test('with --json wrong use is one line on stdout', async () => {
  const { code, stdout, stderr } = await terminal.run(['up', '--nosuch', '--json'])
  expect({ code, stderr }).toEqual({ code: 2, stderr: '' })
  const message = expect.stringContaining('--nosuch')
  expect(JSON.parse(stdout)).toEqual({ error: { code: 'USAGE', message, outcome: 'none' } })
})

test('two config files are one too many, and neither is read', async () => {
  const files = ['--config', 'a.json', '--config', 'b.json']
  for (const words of ['status', 'priest --print-config', 'priest --print-config --json=false'])
    expect(await terminal.run([...wordsOf(words), ...files])).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/a\.json and b\.json.*once/),
    })
})

test.each([['--messagebook'], ['--messagebook', '--resume']])(
  'a flag with an optional value may stand alone: %s %s',
  async (...args) => {
    const { stdout } = await terminal.run(['priest', '--name', 'alpha', '--print-config', ...args])
    expect(stdout).toContain('messagebook = whole  (--messagebook)\n')
  },
)

test('a switch takes yes and no, and nothing that could mean either', async () => {
  const show = (...flags: string[]) => terminal.run(['priest', '--print-config', ...flags])
  expect((await show('--resume=yes', '--insecure=no')).stdout).toMatch(/insecure = false.*resume = true/s)
  expect(await show('--resume=maybe')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--resume is "maybe"'),
  })
})

test('if no priest answers, nothing was done: exit code 1, and the code says why', async () => {
  const args = ['decree', 'put', 'x', '3', '--at', 'ws://127.0.0.1:9', '--deadline', '100ms', '--json']
  const { code, stdout } = await terminal.run(args)
  expect(code).toBe(1)
  expect(JSON.parse(stdout)).toMatchObject({ error: { code: 'UNREACHABLE', outcome: 'none' } })
  const byVariable = await terminal.run(['status', '--json'], { env: { PARLIAMENT_AT: 'ws://127.0.0.1:9' } })
  expect(byVariable.code).toBe(1)
  expect(JSON.parse(byVariable.stdout)).toMatchObject({ url: 'ws://127.0.0.1:9', present: false })
  expect((await terminal.run(['status', '--at', 'ws://127.0.0.1:9'])).code).toBe(1)
})

test.each([
  ['a last argument "help" is an argument', ['x', 'help', '--at', 'ws://127.0.0.1:9', '--deadline', '100ms']],
  ['a flag behind -- is an argument', ['--at', 'ws://127.0.0.1:9', '--deadline', '100ms', '--', 'x', '--json']],
])('%s, also where the command fails', async (_, args) => {
  const { code, stdout, stderr } = await terminal.run(['decree', 'put', ...args])
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' })
  expect(stderr).toContain('100 ms')
})

describe('arguments', () => {
  let own: Terminal
  let at: readonly string[]
  beforeAll(async () => {
    own = new Terminal()
    const { url } = await own.raiseOnePriest()
    // The switch comes last, directly before an argument that might be taken for its value.
    at = ['--at', url, '--json']
  })
  afterAll(() => own.clear())

  async function resultsOf(calls: readonly (readonly string[])[]): Promise<unknown[]> {
    const results: unknown[] = []
    for (const args of calls) results.push(JSON.parse((await own.run(args)).stdout))
    return results
  }

  /** None of these can be a flag, so each is an argument wherever it stands. */
  const TEXTS = [
    ...[' ', '---', '-----', '---=a', '--\na', '---\na: b=c', '- milk', '-- a comment', '-3', '-0x10', '-1e3'],
    ...['help', 'true', 'false', 'null', 'undefined', '0x10', '1e3', '007', '1.0', '99999999999999999999', 'a=b'],
    ...['a.b', '"quoted"', "'quoted'", '[]', '{"a":1}', 'a,b', 'a\nb\n', '$0', '__proto__', 'constructor', 'κόσμος'],
    ...['\u{1F600}', 'up', 'put', 'decree', 'completion', 'version', 'status'],
  ]
  /** Behind `--` these are arguments too. */
  const FLAGS = ['--', '--json', '--help', '-h', '--nosuch', '--at=x', '---a', '-----BEGIN KEY-----']

  test('reach the law as they were typed: as key, value, new value and condition, before flags and after them', async () => {
    const calls = TEXTS.flatMap((text) => [
      ['decree', 'put', ...at, `key of ${text}`, text],
      ['inquire', ...at, `key of ${text}`],
      ['decree', 'put', text, text, ...at],
      ['decree', 'cas', text, text, '--if', text, ...at],
      ['inquire', text, ...at],
      ['decree', 'delete', ...at, text],
    ])
    const number = expect.any(Number)
    const result = (what: object) => ({ decree: number, result: what })
    const expected = TEXTS.flatMap((text) => [
      result({ version: number }),
      { decree: number, value: text, version: number, by: 'alpha' },
      result({ version: number }),
      result({ ok: true, value: text, version: number }),
      { decree: number, value: text, version: number, by: 'alpha' },
      result({ deleted: true }),
    ])
    expect(await resultsOf(calls)).toEqual(expected)
  })

  test('may be empty', async () => {
    const cas = ['decree', 'cas', 'x', '', '--if', '', ...at]
    const [, swapped] = await resultsOf([['decree', 'put', ...at, 'x', ''], cas])
    expect(swapped).toMatchObject({ result: { ok: true, value: '' } })
  })

  test('may be a single dash as a key, and behind -- look like flags', async () => {
    const texts = [...TEXTS, ...FLAGS]
    const calls = texts.flatMap((text) => [
      ['decree', 'put', ...at, '--', text, text],
      ['inquire', ...at, '--', text],
    ])
    const dash = [
      ['decree', 'put', '-', 'dash', ...at],
      ['inquire', '-', ...at],
    ]
    const results = (await resultsOf([...dash, ...calls])) as { value?: string }[]
    expect(results.flatMap(({ value }) => value ?? [])).toEqual(['dash', ...texts])
  })

  test('may look like flags as the value of a flag, behind =', async () => {
    const [, swapped] = await resultsOf([
      ['decree', 'put', ...at, '--', 'x', '--old'],
      ['decree', 'cas', 'x', 'new', '--if=--old', ...at],
    ])
    expect(swapped).toMatchObject({ result: { ok: true, value: 'new' } })
  })

  test('and flags of a command may stand before its name', async () => {
    const [put, got] = (await resultsOf([
      [...at, 'decree', 'put', 'before', 'yes'],
      [...at.slice(0, 2), 'inquire', 'before', '--json=true'],
    ])) as { value?: string }[]
    expect([put, got]).toMatchObject([{ result: {} }, { value: 'yes' }])
  })

  test.each([
    [String.raw`decree put "$(printf 'k\377')" 3`, /key is not UTF-8/],
    [String.raw`decree delete "$(printf 'k\377')"`, /key is not UTF-8/],
    [String.raw`decree cas "$(printf 'k\377')" 3 --if-absent`, /key is not UTF-8/],
    [String.raw`inquire "$(printf 'k\377')"`, /key is not UTF-8/],
    [String.raw`decree put x "$(printf 'v\377')"`, /value is not UTF-8.* - .*stdin/],
    [String.raw`decree cas x "$(printf 'v\377')" --if-absent`, /value is not UTF-8/],
    [String.raw`decree cas x 3 --if "$(printf 'v\377')"`, /--if is not UTF-8.*--if-version N/],
  ])('that are not UTF-8 are refused, not changed: %s', async (words, sentence) => {
    const { code, stdout, stderr } = await own.run([], { shell: `"$0" "$@" ${words} --at ws://127.0.0.1:9` })
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' })
    expect(stderr).toMatch(sentence)
  })
})

describe('help', () => {
  const names = COMMANDS.map(commandName)

  test.each(names)('parliament %s --help explains it, with examples', async (name) => {
    const group = (await terminal.run([name, '--help'])).stdout
    const isGroup = name === 'decree'
    const members = isGroup ? [...group.matchAll(new RegExp(`^  parliament (${name} [a-z]+) .*<`, 'gm'))] : []
    if (isGroup) expect(members.map(([, words]) => words)).toContain('decree put')
    for (const words of [name, ...members.map(([, words = '']) => words)]) {
      const { code, stdout, stderr } = await terminal.run([...wordsOf(words), '--help'])
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
      expect(stdout).toMatch(new RegExp(`^parliament ${words}`))
      expect(stdout.split('Examples:\n')[1]).toContain(`  parliament ${words}`)
    }
  })

  test('parliament --help fits on a screen, and says where the other commands are', async () => {
    const { stdout } = await terminal.run(['--help'])
    expect(stdout.trimEnd().split('\n').length).toBeLessThanOrEqual(42)
    expect(stdout).toMatch(/parliament get .*parliament serve .*"parliament --help --all"/s)
    expect(stdout).not.toContain('inquire')
  })

  test.each([
    ['inquire', 'get'],
    ['chamber', 'console'],
    ['decree cas', 'cas'],
    ['url', 'account url'],
    ['lock', 'locks'],
    ['god', 'serve'],
    ['priest', 'serve'],
  ])('the help of %s names the usual form, %s', async (double, usual) => {
    const { stdout } = await terminal.run([...wordsOf(double), '--help'])
    expect(stdout.replaceAll(/\s+/g, ' ')).toContain(`usual form is "parliament ${usual}"`)
  })

  test('parliament --help --all lists each command once, the everyday ones first, without colours where there is no terminal', async () => {
    const { stdout } = await terminal.run(['--help', '--all'])
    const listed = [
      ...stdout
        .slice(stdout.indexOf('\nCommands:\n'), stdout.indexOf('\nOptions:'))
        .matchAll(/^ {2}parliament ([a-z]+) {2}/gm),
    ].map(([, name]) => name)
    expect(listed.toSorted()).toEqual(names.toSorted())
    expect(listed.slice(0, 10)).toEqual(expect.arrayContaining(['up', 'get', 'put', 'lock']))
    expect(stdout.split('Examples:\n')[1]).toContain('  parliament up')
    expect(stdout).not.toContain('\u001b')
  })

  test.each([
    ['help status', 'status --help'],
    ['help decree put', 'decree put --help'],
    ['decree help', 'decree --help'],
    ['help', '--help'],
    ['--json help', '--help'],
    ['status help', 'status --help'],
    ['up --priests 5 help', 'up --help'],
    ['completion help', 'completion --help'],
    ['decree put --help', 'decree put -h'],
  ])('parliament %s is parliament %s', async (words, flag) => {
    const shown = await terminal.run(wordsOf(words))
    expect(shown).toEqual(await terminal.run(wordsOf(flag)))
    expect(shown).toMatchObject({ code: 0, stdout: expect.stringMatching(/^parliament /) })
  })

  test('parliament --version, also behind a command, shows the version only', async () => {
    for (const words of ['--version', 'status --version'])
      expect(await terminal.run(wordsOf(words))).toEqual({
        code: 0,
        stdout: expect.stringMatching(/^\d+\.\d+\.\d+\n$/),
        stderr: '',
      })
  })
})

describe('a shell that completes', () => {
  const completions = (...words: readonly string[]) => terminal.run(['--get-yargs-completions', 'parliament', ...words])

  test.each([
    [['st'], ['status', 'up', 'synod', 'completion']],
    [
      ['decree', ''],
      ['put', 'delete', 'cas'],
    ],
    [
      ['status', '--w'],
      ['--watch', '--at', '--secret-file'],
    ],
    [
      ['decree', 'put', '--'],
      ['--at', '--deadline'],
    ],
    [
      ['inquire', 'x', '--level', ''],
      ['linearizable', 'local'],
    ],
    [['status', '-'], ['--watch']],
    [
      ['roll', ''],
      ['add', 'show'],
    ],
    [['account', 'ro'], ['rotate']],
    [['roll', '--'], ['--at']],
  ])('%j is offered %j', async (words, offered) => {
    const { code, stdout } = await completions(...words)
    expect(code).toBe(0)
    expect(stdout.split('\n')).toEqual(expect.arrayContaining(offered))
  })

  test.each([
    'audit',
    'decree put x',
    'logs',
    'status --dir',
    'status --watch --dir',
    '--json ledger',
    '--config',
    '--config a.json decree --at ws://alpha:1 delete',
  ])('"%s" is offered nothing, so that it completes the names of files', async (words) => {
    expect(await completions(...wordsOf(words), '')).toEqual({ code: 0, stdout: '', stderr: '' })
  })

  test.each(['status', 'status --dir .', 'audit --trace .', 'decree put x 3', 'up --messagebook', 'logs -f alpha'])(
    '"%s", where no argument can follow, is offered flags',
    async (words) => {
      const { stdout } = await completions(...wordsOf(words), '')
      expect(stdout.split('\n')).toContain('--json')
    },
  )

  test('as bash does with the script of parliament completion', async () => {
    const { code, stdout } = await terminal.run(['completion'], { env: { SHELL: '/bin/bash' } })
    expect(code).toBe(0)
    const program = terminal.path('parliament')
    writeFileSync(program, `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`)
    chmodSync(program, 0o755)
    const [, complete] = /^complete .* -F (\S+) parliament$/m.exec(stdout) ?? []
    const env = { ...process.env, PATH: `${terminal.folder}:${process.env.PATH}` }
    const completed = async (words: readonly string[]) => {
      const line = `COMP_WORDS=(${words.join(' ')}) COMP_CWORD=${words.length - 1}`
      const script = `${stdout}\n${line}\n${complete}\nprintf '%s\\n' "\${COMPREPLY[@]}"`
      const { stdout: replies } = await promisify(execFile)('bash', ['-c', script], { env })
      return replies.trim().split('\n')
    }
    expect(await completed(['parliament', 'inq'])).toEqual(['inquire'])
    expect(await completed(['parliament', 'decree', 'pu'])).toEqual(['put'])
    expect(await completed(['parliament', 'status', '--wat'])).toEqual(['--watch'])
    expect(await completed(['parliament', 'ledger', 'x', '--format', "''"])).toEqual(['prose', 'csv', 'first'])
    expect(await completed(['parliament', 'audit', "''"])).toEqual([''])
  })
})
