import fs, { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DISK_WARN_BYTES } from '@paxon/wire'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

const folder = mkdtempSync(join(tmpdir(), 'paxon-book-'))
afterAll(() => rmSync(folder, { recursive: true }))

test('a messagebook ends before its disk is nearly full, says so, and lets go of its file', async () => {
  const book = join(folder, 'messagebook.jsonl')
  const island = new Island('alpha')
  island.god()
  const host = island.host('alpha')
  const freeBytes = () => 322 * 2 ** 20 - (statSync(book, { throwIfNoEntry: false })?.size ?? 0)
  Object.assign(host.disk, { freeBytes, absolute: (path: string) => (path.endsWith('.jsonl') ? book : path) })
  const closeSync = jest.spyOn(fs, 'closeSync')
  void host.start({ messagebook: 'whole' })
  await island.until(() => host.get('/ready')?.status === 200)
  const citizen = citizenOf(island, ['alpha'])
  for (let n = 0; n < 20; n++) await settled(island, citizen.put('key', 'v'.repeat(100_000)))
  expect(host.log.filter((line) => line.startsWith('messagebook failed'))).toEqual([
    expect.stringMatching(/messagebook\.jsonl, .*320 MiB .* kept for the ledger/),
  ])
  expect(closeSync).toHaveBeenCalledTimes(1)
  expect(freeBytes()).toBeGreaterThanOrEqual(Math.max(320 * 2 ** 20, DISK_WARN_BYTES))
  // It ends within a line, so that an audit does not take it for complete.
  expect(readFileSync(book, 'utf8').slice(-100)).toMatch(/vvv[^\n]*$/)
})
