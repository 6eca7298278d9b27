import fs, { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { eventually } from '../../../testing/eventually.js'
import { Island } from '../../../testing/priest/island.ts'
import { addBackup, makeBackupFolder } from '../src/output/backup-folder.ts'

/** Which files `backup --keep` keeps. */

const PARLIAMENT = 'a'.repeat(32)
/** Backups of ever newer states. */
const states: Buffer[] = []
let folder: string

beforeAll(async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const backup = async () => {
    const pieces: Uint8Array[] = []
    await citizen.put('k', `${states.length}`)
    for await (const piece of citizen.backup()) pieces.push(piece)
    return Buffer.concat(pieces)
  }
  while (states.length < 4) states.push(await settled(island, backup()))
  citizen.close()
})
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'backups-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

async function add(state: number, keep: number): Promise<string> {
  const pieces = (async function* () {
    yield states[state] as Buffer
  })()
  const file = await addBackup({ folder, keep, parliament: PARLIAMENT }, pieces)
  const now = Date.now()
  await eventually('a later name', () => Date.now() > now)
  return file
}

/** The states in the folder, in the order of their names; -1 for a damaged file. */
const kept = () =>
  readdirSync(folder)
    .sort()
    .map((name) => states.findIndex((state) => state.equals(readFileSync(join(folder, name)))))

test('a run that ends late with an older state deletes no newer one', async () => {
  for (const state of [2, 1]) await add(state, 1)
  expect(kept()).toEqual([2, 1])
  await add(3, 1)
  expect(kept()).toEqual([3])
})

test.each<[string, (bytes: Buffer) => Buffer]>([
  ['cut short', (bytes) => bytes.subarray(0, -20)],
  ['changed', (bytes) => bytes.fill(0, bytes.length - 5, bytes.length - 4)],
])('a file that was %s does not count, and goes only when enough whole ones are left', async (_, damage) => {
  await add(0, 2)
  const file = await add(1, 2)
  writeFileSync(file, damage(readFileSync(file)))
  await add(2, 3)
  expect(kept()).toEqual([0, -1, 2])
  await add(3, 3)
  expect(kept()).toEqual([0, 2, 3])
})

test('a file that cannot be read is neither counted nor deleted', async () => {
  const whole = await add(0, 2)
  const unreadable = await add(1, 2)
  rmSync(unreadable)
  mkdirSync(unreadable)
  const newest = await add(2, 2)
  expect(readdirSync(folder).sort()).toEqual([whole, unreadable, newest].map((file) => basename(file)))
})

test('the name of a new folder is synced', async () => {
  const synced: number[] = []
  const spy = jest.spyOn(fs, 'fsyncSync').mockImplementation((fd) => void synced.push(fs.fstatSync(fd).ino))
  await makeBackupFolder(join(folder, 'new')).finally(() => spy.mockRestore())
  expect(synced).toContain(statSync(folder).ino)
})
