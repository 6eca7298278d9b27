import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import config from '../jest.config.js'

const ROOT = join(__dirname, '..')
const TOOLS = ['bash', 'cat', 'dirname', 'grep', 'head', 'mktemp', 'nice', 'rm', 'tail', 'tee']
const PROGRAMS = [
  'cc',
  'chromium',
  'curl',
  'docker',
  'ip',
  'micromamba',
  'mkfs.ext4',
  'mkfs.xfs',
  'nft',
  'nginx',
  'openssl',
  'prometheus',
  'python3',
  'unshare',
]

/** Runs a copy of `.ci/run` among stand-ins for all scripts and programs. Its `apt-get` installs nothing. */
function runCi({ lacking = '', user = 0, failing = '', code = 1, hash = 'abcdef0', flags = [] as string[] } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'ci-'))
  const standIn = (path: string, text: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  }
  try {
    cpSync(join(ROOT, '.ci'), join(folder, 'clone/.ci'), { recursive: true })
    for (const name of readdirSync(join(ROOT, 'scripts')))
      standIn(`clone/scripts/${name}`, `[ "${name} $1" != "${failing}" ] || { echo its reason; exit ${code}; }`)
    for (const name of [...PROGRAMS, 'apt-get']) if (name !== lacking) standIn(`bin/${name}`, '')
    standIn('bin/id', `echo ${user}`)
    standIn('bin/git', `echo ${hash}`)
    const count = '[ "$1" != .ci/count.js ] || echo $(($2 == 0)) $(($2 != 0))'
    standIn('bin/node', `${count}\n[ "$2" != "${failing || 'nothing'}" ] || { echo its reason; exit ${code}; }`)
    const paths = execFileSync('bash', ['-c', 'type -P "$@"', '', ...TOOLS], { encoding: 'utf8' }).split('\n')
    for (const [i, name] of TOOLS.entries()) symlinkSync(paths[i] ?? '', join(folder, 'bin', name))
    const env = { PATH: join(folder, 'bin'), CI: 'true' }
    return spawnSync('bash', [join(folder, 'clone/.ci/run'), ...flags], { env, encoding: 'utf8' })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

test.each([[[]], [['--all']]])('with the flags %j it runs each suite and each script that HACKING lists', (flags) => {
  const { status, stdout } = runCi({ flags })
  const suites = (config.projects as { displayName: string }[]).map(({ displayName }) => displayName).slice(1)
  for (const suite of suites) expect(stdout).toMatch(new RegExp(`^\\$ ./scripts/test-suite [a-z ]*\\b${suite} `, 'm'))
  const listed =
    readFileSync(join(ROOT, 'docs/internals/HACKING.md'), 'utf8').match(/(?<=^\| `)\.\/scripts\/[^`]+/gm) ?? []
  expect(listed.length).toBeGreaterThan(5)
  for (const command of listed) if (!command.includes('test-suite')) expect(stdout).toContain(`$ ${command} `)
  expect([status, stdout]).toEqual([0, expect.stringMatching(/\n\d+ passed, 0 failed\n$/)])
  expect(stdout).not.toContain('skipped')
})

test('with names of parts it runs only those, and refuses an unknown name', () => {
  const commandsOf = (...flags: string[]) => runCi({ flags }).stdout.match(/(?<=^\$ ).*?(?= +#)/gm)
  expect(commandsOf('load', 'quick')).toEqual(['./scripts/test', './scripts/test-suite load'])
  expect(commandsOf('containers', 'simulate')).toEqual([
    expect.stringContaining('simulate --seed'),
    'result_of_image',
    './scripts/test-system containers --built',
  ])
  expect(commandsOf('bench')).toEqual(['./scripts/test-system bench'])
  expect(runCi({ flags: ['quick', 'lod'] })).toMatchObject({ status: 2, stdout: '' })
})

test('a part that fails makes the run fail, and the later parts still run', () => {
  const { status, stdout } = runCi({ failing: 'test-suite packed' })
  expect([status, stdout]).toEqual([1, expect.stringMatching(/containers.* 1 failed\n$/s)])
})

test('seeds that fail beside the suites make the run fail, and say why', () => {
  const { status, stdout } = runCi({ failing: 'simulate' })
  expect([status, stdout]).toEqual([1, expect.stringMatching(/--seeds 100.*\nits reason\n.* 1 failed\n$/s)])
})

test('an image that cannot be built in the background makes the run fail, and no older one is tested', () => {
  const { status, stdout } = runCi({ failing: 'test-system containers' })
  expect([status, stdout]).toEqual([1, expect.stringMatching(/\nits reason\n.* 1 failed\n$/s)])
  expect(stdout).not.toContain('--built')
})

test('a script that cannot run here is named as skipped', () => {
  const { status, stdout } = runCi({ failing: 'test-system power', code: 77 })
  expect([status, stdout]).toEqual([0, expect.stringContaining('\nskipped  its reason\n')])
})

test('the seeds follow from the commit', () => {
  const seedsOf = (hash: string) => /simulate --seed \d+ --seeds 100/.exec(runCi({ hash }).stdout)?.[0]
  expect(seedsOf('0000010')).toBe('simulate --seed 100000016 --seeds 100')
  expect(seedsOf('fffffff')).toBe('simulate --seed 368435455 --seeds 100')
})

test.each([
  { lacking: 'chromium', user: 0, verdict: 'failed' },
  { lacking: 'nginx', user: 0, verdict: 'failed' },
  { lacking: 'nginx', user: 1000, verdict: 'skipped' },
  { lacking: 'nft', user: 0, verdict: 'failed' },
  { lacking: 'micromamba', user: 0, verdict: 'skipped' },
  { lacking: 'docker', user: 0, verdict: 'skipped' },
])('without $lacking, as user $user, its tests are named as $verdict', ({ lacking, user, verdict }) => {
  const { status, stdout } = runCi({ lacking, user })
  expect(stdout).toMatch(new RegExp(`${verdict}  the .*, for lack of ${lacking}\n`))
  expect(status).toBe(verdict === 'failed' ? 1 : 0)
})
