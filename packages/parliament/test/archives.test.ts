import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isArchived, THIS_BUILD } from '../../../testing/processes/releases.js'
import { repositoryFiles } from '../../../testing/repository-files.js'
import { ALL_RELEASES, RELEASES, WITH_DATA } from './processes/released.js'

/** chaos/released has what its README says that it keeps, and no more, since each clone carries it. */

const namesOf = (rows: typeof ALL_RELEASES) => rows.map(({ release }) => release)
const firstOfLevel = ALL_RELEASES.filter(({ level }, at) => level !== ALL_RELEASES[at - 1]?.level)

test('each archive of a version has its row, without which no test would open it', () => {
  const versions = readdirSync(join(THIS_BUILD, 'chaos/released')).flatMap((file) => /^[\d.]+(?=-)/.exec(file) ?? [])
  expect([...new Set(versions)].sort()).toEqual(namesOf(ALL_RELEASES).sort())
})

test('each row has the feature level that the changelog gives its version', () => {
  const changelog = readFileSync(join(THIS_BUILD, 'CHANGELOG.md'), 'utf8')
  expect(ALL_RELEASES.filter(({ release, level }) => !changelog.includes(`\n| ${release} | ${level} |`))).toEqual([])
})

test('the data of each feature level are kept, and those of each release up to 0.11.0', () => {
  const upTo11 = ALL_RELEASES.slice(0, namesOf(ALL_RELEASES).indexOf('0.11.0') + 1)
  expect(namesOf(WITH_DATA)).toEqual(expect.arrayContaining(namesOf([...firstOfLevel, ...upTo11])))
})

test('the types of each release from 0.7.0 on are kept', () => {
  expect(namesOf(ALL_RELEASES).filter((release) => !isArchived(release, 'types'))).toEqual(['0.4.0', '0.5.0', '0.6.0'])
})

test('the programs are kept of the last release, of the first of each level, and of those that a test runs by name', () => {
  const code = repositoryFiles(THIS_BUILD)
    .filter((path) => /^(?:chaos|checks|packages\/\w+\/test\/(?:processes|upgrades))\/.*\.[jt]s$/.test(path))
    .filter((path) => !path.endsWith('/released.ts') && !path.includes('released-types'))
    .map((path) => readFileSync(join(THIS_BUILD, path), 'utf8'))
    .join()
  const isNeeded = (row: (typeof ALL_RELEASES)[number]) =>
    row === ALL_RELEASES.at(-1) || firstOfLevel.includes(row) || code.includes(`'${row.release}'`)
  expect(namesOf(RELEASES)).toEqual(namesOf(ALL_RELEASES.filter(isNeeded)))
})
