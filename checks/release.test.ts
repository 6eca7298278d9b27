import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LATEST_LEVEL } from '@paxon/law'
import { CITIZEN_VERSIONS, VERSIONS } from '@paxon/wire'

const root = join(__dirname, '..')
const read = (path: string, folder = root) => readFileSync(join(folder, path), 'utf8')
const { version, engines, files } = JSON.parse(read('package.json'))

describe('scripts/set-version.ts', () => {
  const paths = [
    ...['scripts/set-version.ts', 'package.json', 'package-lock.json', 'packages/wire/src/release.ts'],
    'README.md',
    ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).flatMap((name) =>
      name.endsWith('.md') ? [`docs/${name}`] : [],
    ),
  ]
  let copy: string

  beforeEach(() => {
    copy = mkdtempSync(join(tmpdir(), 'set-version-'))
    for (const path of paths) cpSync(join(root, path), join(copy, path))
  })
  afterEach(() => rmSync(copy, { recursive: true, force: true }))

  const setVersion = (...args: string[]) => spawnSync(process.execPath, [join(copy, 'scripts/set-version.ts'), ...args])
  const changedPaths = () => paths.filter((path) => read(path, copy) !== read(path))

  test('sets the version everywhere, leaves those of other packages, and can set it back', () => {
    const page = (shown: string) => `paxon-${shown}.tgz --version → ${shown}; since 0.0.1\n`
    writeFileSync(join(copy, 'docs/new.md'), page('0.0.1'))
    expect(setVersion('99.88.77').status).toBe(0)
    const lock = JSON.parse(read('package-lock.json', copy))
    const versions = [lock.version, lock.packages[''].version, JSON.parse(read('package.json', copy)).version]
    expect(versions).toEqual(Array(3).fill('99.88.77'))
    expect(read('package-lock.json', copy).split('99.88.77')).toHaveLength(3)
    expect(read('docs/new.md', copy)).toBe(page('99.88.77'))

    // This also shows that all files of the repository have the same version.
    expect(setVersion(version).status).toBe(0)
    expect(changedPaths()).toEqual([])
  })

  test('refuses what is not one version, and changes nothing', () => {
    for (const args of [[], ['1.2'], ['1.02.3'], ['1.2.3', '1.2.4']]) expect(setVersion(...args).status).toBe(2)
    expect(changedPaths()).toEqual([])
  })
})

test('CHANGELOG.md has a section for each version in its table, and this version comes first', () => {
  const changelog = read('CHANGELOG.md')
  const versionsAfter = (start: string) =>
    [...changelog.matchAll(new RegExp(`^${start} (\\d+\\.\\d+\\.\\d+)`, 'gm'))].map(([, each]) => each)
  expect(versionsAfter('##')).toEqual(versionsAfter('\\|'))
  expect(versionsAfter('##')[0]).toBe(version)
})

test('the table in CHANGELOG.md has the feature level and the formats of this build', () => {
  const range = ([lowest, highest]: readonly number[]) => (lowest === highest ? lowest : `${lowest} to ${highest}`)
  const changelog = read('CHANGELOG.md')
  // Between releases, formats that no version has yet stand in a row of their own.
  const row = changelog.includes('\n| unreleased |') ? 'unreleased' : version
  const cells = [row, LATEST_LEVEL, range([1, LATEST_LEVEL]), range(CITIZEN_VERSIONS), range(VERSIONS)]
  expect(changelog).toContain(`\n| ${cells.join(' | ')} |`)
})

test('the manual, to which messages point, is packed', () => {
  expect(files).toContain('docs')
})

test('the commands for three machines in the README are among those of DEPLOYMENT, which are run on three hosts', () => {
  const commands = [...read('README.md').matchAll(/^npx --no-install (parliament (?:init|serve|found) .*)$/gm)]
  expect(commands).toHaveLength(3)
  for (const [, command] of commands) expect(read('docs/operations/DEPLOYMENT.md')).toContain(`\n${command}  `)
})

test('the workflow runs on the oldest Node that package.json allows', () => {
  const [oldest] = /\d+\.\d+\.\d+/.exec(engines.node) ?? []
  expect(read('.github/workflows/ci.yml')).toContain(`node-version: "${oldest}"`)
})

test.each(['README.md', 'docs/operations/CONTAINERS.md'])(
  'an interactive zsh, which takes # as a word, can run the lines of %s',
  (page) => {
    const lines = [...read(page).matchAll(/^```(?:ba)?sh\n([^`]*)^```/gm)].flatMap(([, block = '']) =>
      block.split('\n'),
    )
    expect(lines.length).toBeGreaterThan(10)
    expect(lines.filter((line) => /(?:^|\s)#/.test(line))).toEqual([])
  },
)
