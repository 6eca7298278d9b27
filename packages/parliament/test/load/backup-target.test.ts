import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { ParliamentError } from '@paxon/wire'
import { backupOf, LargeBackup, temporaryPaths } from '../../../../testing/god/backups.ts'
import { writeBackupFile } from '../../src/output/backup-target.ts'

const at = temporaryPaths()
const BACKUP = backupOf()

async function* piecesOf(bytes: Uint8Array, end?: Error): AsyncGenerator<Uint8Array> {
  yield bytes
  if (end !== undefined) throw end
}

test('a new file is for its owner alone, and one that ends in .gz is compressed', async () => {
  await writeBackupFile(at('new.gz'), piecesOf(BACKUP))
  expect(gunzipSync(readFileSync(at('new.gz')))).toEqual(BACKUP)
  expect(statSync(at('new.gz')).mode & 0o777).toBe(0o600)
})

test('a link stays, and the file behind it keeps its mode', async () => {
  symlinkSync('behind', at('link'))
  await writeBackupFile(at('link'), piecesOf(backupOf({ alpha: 7 })))
  chmodSync(at('behind'), 0o640)
  await writeBackupFile(at('link'), piecesOf(BACKUP))
  expect(lstatSync(at('link')).isSymbolicLink()).toBe(true)
  expect([readFileSync(at('behind')), statSync(at('behind')).mode & 0o777]).toEqual([BACKUP, 0o640])
})

test.each(['last', 'last.gz'])('%s stays if the next backup breaks off or is read back wrongly', async (name) => {
  const folder = at(`of-${name}`)
  const file = join(folder, name)
  mkdirSync(folder)
  writeFileSync(file, 'the last one')
  const lost = new ParliamentError('UNREACHABLE', 'no priest answers')
  await expect(writeBackupFile(file, piecesOf(BACKUP, lost))).rejects.toBe(lost)
  await expect(writeBackupFile(file, piecesOf(BACKUP.subarray(0, -1)))).rejects.toMatchObject({ code: 'LEDGER_FAILED' })
  expect([readdirSync(folder), readFileSync(file, 'utf8')]).toEqual([[name], 'the last one'])
})

test.each(['.', 'nowhere/backup', 'folder/'])('%s is wrong use, before the parliament is asked', async (name) => {
  const pieces = piecesOf(BACKUP)
  await expect(writeBackupFile(at(name), pieces)).rejects.toMatchObject({ code: 'USAGE' })
  expect(await pieces.next()).toMatchObject({ done: false })
})

test('only a small part of a backup is in memory at a time', async () => {
  const backup = new LargeBackup()
  await writeBackupFile(at('large'), backup)
  expect(backup.grownBytes).toBeLessThan(12 * 2 ** 20)
}, 60_000)
