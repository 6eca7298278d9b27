import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { LAST, THIS_BUILD } from '../../../testing/processes/releases.js'
import { SINCE_BACKUPS } from './processes/released.ts'

test('testing/releases has the archives that tests open, and no others, since each clone carries them', () => {
  const archives = readdirSync(join(THIS_BUILD, 'testing/releases')).flatMap(
    (file) => /^.*(?=\.tar\.gz$)/.exec(file) ?? [],
  )
  const data = ['2527c30-islands', ...SINCE_BACKUPS.map(({ release }) => `${release}-data`)]
  expect(archives.sort()).toEqual([...data, `${LAST.release}-package`].sort())
})

test('data of each feature level up to that of the newest version are kept', () => {
  const [, newest] = /^\| \d+\.\d+\.\d+ \| (\d+)/m.exec(readFileSync(join(THIS_BUILD, 'CHANGELOG.md'), 'utf8')) ?? []
  const levels = new Set(SINCE_BACKUPS.map(({ level }) => level))
  expect([...levels]).toEqual(Array.from({ length: Number(newest) - 2 }, (_, at) => at + 3))
})
