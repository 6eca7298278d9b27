import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TestParliament } from '../src/entries/testing.ts'
import { writeBackupFile } from '../src/output/backup-target.ts'

test('a backup replaces one of its own parliament, and not that of an unrelated one', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'backup-target-'))
  await using first = await TestParliament.start()
  await using second = await TestParliament.start()
  const [own, unrelated] = [await first.connect(), await second.connect()]
  const file = join(folder.path, 'paxon.backup')
  await writeBackupFile(file, own.backup())
  await own.put('colour', 'green')
  await writeBackupFile(file, own.backup())
  const before = readFileSync(file)
  expect(before.includes('green')).toBe(true)

  await expect(writeBackupFile(file, unrelated.backup())).rejects.toMatchObject({ code: 'USAGE' })
  expect([readFileSync(file), readdirSync(folder.path)]).toEqual([before, ['paxon.backup']])
})
