import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import config from '../jest.config.ts'
import { repositoryFiles } from '../testing/repository-files.js'

const ROOT = join(__dirname, '..')
const TOOLS = ['bash', 'cat', 'chmod', 'dirname', 'head', 'ln', 'mkdir', 'mktemp', 'rm', 'tail', 'tee']
const PROGRAMS = [
  'cc',
  'chromium',
  'curl',
  'jq',
  'docker',
  'firefox-esr',
  'ip',
  'micromamba',
  'mkfs.ext4',
  'mkfs.xfs',
  'mmdebstrap',
  'nft',
  'nginx',
  'openssl',
  'prometheus',
  'python3',
  'qemu-system-x86_64',
  'unshare',
]

/** Runs a copy of `.ci/run` among stand-ins for all scripts and programs. Its `apt-get` installs nothing. */
function runCi({ lacking = '', user = 0, failing = '', code = 1, flags = [] as string[] } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'ci-'))
  const standIn = (path: string, text: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  }
  const failIf = (words: string) => `[ "${words}" != "${failing || 'nothing'}" ] || { echo its reason; exit ${code}; }`
  try {
    cpSync(join(ROOT, '.ci'), join(folder, 'clone/.ci'), { recursive: true })
    for (const name of readdirSync(join(ROOT, 'scripts')))
      standIn(`clone/scripts/${name}`, `echo "TIMED=$TIMED"\n${failIf(`${name} $1`)}`)
    standIn('clone/node_modules/.bin/biome', failIf('biome'))
    for (const name of [...PROGRAMS, 'apt-get']) if (name !== lacking) standIn(`bin/${name}`, '')
    standIn('bin/npm', failIf('$3'))
    standIn('bin/id', `echo ${user}`)
    standIn('bin/uname', 'echo Linux x86_64')
    const count = '[ "$1" != .ci/count.js ] || echo $(($2 == 0)) $(($2 != 0))'
    standIn('bin/node', count)
    const paths = execFileSync('bash', ['-c', 'type -P "$@"', '', ...TOOLS], { encoding: 'utf8' }).split('\n')
    for (const [i, name] of TOOLS.entries()) symlinkSync(paths[i] ?? '', join(folder, 'bin', name))
    const env = { PATH: join(folder, 'bin'), CI: 'true', SYSTEM_PYTHON: 'python3' }
    return spawnSync('bash', [join(folder, 'clone/.ci/run'), ...flags], { env, encoding: 'utf8' })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const commandsIn = ({ stdout }: { stdout: string }): string[] => stdout.match(/(?<=^\$ ).*?(?= +#)/gm) ?? []
const gate = runCi()
const all = runCi({ flags: ['--all'] })

test.each([
  ['the gate', gate],
  ['--all', all],
])('%s passes, and skips nothing, if all its commands do', (_, { status, stdout, stderr }) => {
  expect([status, stdout, stderr]).toEqual([0, expect.stringMatching(/\n\d+ passed, 0 failed\n$/), ''])
  expect(stdout).not.toContain('skipped')
})

test('each test file is in a suite, and --all runs each suite and each script of chaos/ and mutations/', () => {
  const linesOf = (program: string, ...words: string[]) =>
    execFileSync(program, words, { cwd: ROOT, encoding: 'utf8' }).trim().split('\n')
  const files = repositoryFiles(ROOT)
  const inSuites = linesOf(process.execPath, 'node_modules/jest/bin/jest.js', '--listTests')
  const tests = files.filter((path) => /\.(?:test|spec)\.\w+$/.test(path))
  expect(tests.length).toBeGreaterThan(100)
  expect(tests.filter((path) => !inSuites.includes(join(ROOT, path)))).toEqual([])

  const suites = (config.projects as { displayName: string }[]).map(({ displayName }) => displayName)
  const commands = commandsIn(all)
  const whole = commands.map((command) => command.replace(' --maxWorkers=1', ''))
  for (const name of suites) expect(whole).toContain(`./scripts/test${name === 'quick' ? '' : `-suite ${name}`}`)
  const scripts = commands.map((command) => /test-system (\S+)/.exec(command)?.[1])
  for (const path of files)
    for (const name of path.match(/(?<=^(?:chaos|mutations)\/test-).*(?=\.js$)/) ?? []) expect(scripts).toContain(name)
})

test('the table of HACKING has each part with its run, and the gate names those that it leaves', () => {
  const page = readFileSync(join(ROOT, 'docs/internals/HACKING.md'), 'utf8')
  const rows = [...page.matchAll(/^\| `([a-z-]+)` \| (gate|`--all`) \|/gm)]
  const parts = /the parts are: (.*)/.exec(runCi({ flags: ['--help'] }).stderr)?.[1]
  expect(rows.map(([, name]) => name).join(' ')).toBe(parts)
  const left = rows.filter(([, , run]) => run !== 'gate').map(([, name]) => name)
  expect(gate.stdout).toContain(`\nLeft to --all: ${left.join(' ')}\n`)
  expect(all.stdout).not.toContain('Left to')
})

test('the gate has the same seeds in each run and wide bounds, and --all has fresh seeds and tight bounds', () => {
  expect(commandsIn(runCi())).toEqual(commandsIn(gate))
  for (const command of commandsIn(gate).filter((each) => each.includes('test-system')))
    expect(command).toMatch(/ --seed 1\b|console --short$/)
  expect(gate.stdout).not.toContain('TIMED=1')
  expect(all.stdout).not.toMatch(/ --seed 1\b|TIMED=\n/)
  const simulation = commandsIn(runCi({ flags: ['long'] })).find((command) => command.includes('simulate -- --seed'))
  expect([typeof simulation, commandsIn(all).includes(`${simulation}`)]).toEqual(['string', false])
})

test('with names of parts it runs only those, and refuses an unknown name', () => {
  const commandsOf = (...flags: string[]) => commandsIn(runCi({ flags }))
  expect(commandsOf('heavy', 'quick')).toEqual([
    expect.stringContaining('biome check'),
    'npm run --silent types',
    './scripts/test',
    './scripts/test-suite heavy',
  ])
  expect(commandsOf('outages').slice(-2)).toEqual([
    'result_of_image',
    expect.stringContaining('./scripts/test-system containers --built'),
  ])
  expect(commandsOf('--all', 'heavy')).toEqual(['./scripts/test-suite heavy'])
  expect(runCi({ flags: ['quick', 'lod'] })).toMatchObject({ status: 2, stdout: '' })
})

test('a part that fails makes the run fail, and the later parts still run', () => {
  const { status, stdout } = runCi({ failing: 'test-suite heavy' })
  expect([status, stdout]).toEqual([1, expect.stringMatching(/containers.* 1 failed\n$/s)])
})

test.each([
  ['long', 'simulate'],
  ['quick', 'biome'],
])('in the part %s, %s makes the run fail, and says why', (part, failing) => {
  const { status, stdout } = runCi({ failing, flags: [part] })
  expect([status, stdout]).toEqual([1, expect.stringMatching(/\nits reason\n.* 1 failed\n$/s)])
})

test('an image that cannot be built in the background makes the run fail, and no older one is tested', () => {
  const { status, stdout } = runCi({ failing: 'test-system containers' })
  expect([status, stdout]).toEqual([1, expect.stringMatching(/\nits reason\n.* 1 failed\n$/s)])
  expect(stdout).not.toContain('--built')
})

test.each([
  { lacking: '', user: 1000, verdict: 'skipped' },
  { lacking: 'mmdebstrap', user: 0, verdict: 'failed' },
])('the tests under systemd are named as $verdict if user $user cannot run them', ({ lacking, user, verdict }) => {
  const { stdout } = runCi({ lacking, user, flags: ['installs'] })
  expect(stdout).toContain(`${verdict}  the tests under systemd`)
  expect(stdout).toContain('--testPathIgnorePatterns=/systemd.test')
})

test('a script that cannot run here is named as skipped', () => {
  const { status, stdout } = runCi({ failing: 'test-system power', code: 77 })
  expect([status, stdout]).toEqual([0, expect.stringContaining('\nskipped  its reason\n')])
})

test.each([
  { lacking: 'chromium', user: 0, verdict: 'failed' },
  { lacking: 'nginx', user: 0, verdict: 'failed' },
  { lacking: 'nginx', user: 1000, verdict: 'skipped' },
  { lacking: 'nft', user: 0, verdict: 'failed' },
  { lacking: 'micromamba', user: 0, verdict: 'skipped' },
  { lacking: 'docker', user: 0, verdict: 'skipped' },
])('without $lacking, as user $user, its tests are named as $verdict', ({ lacking, user, verdict }) => {
  const { status, stdout } = runCi({ lacking, user, flags: ['--all'] })
  expect(stdout).toMatch(new RegExp(`${verdict}  the .*, for lack of ${lacking}\n`))
  expect(status).toBe(verdict === 'failed' ? 1 : 0)
})
