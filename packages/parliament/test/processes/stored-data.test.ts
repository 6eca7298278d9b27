import { readFileSync, renameSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { LATEST_LEVEL } from '@paxon/law'
import { NodeDisk, readLedger } from '@paxon/ledger'
import { run } from '../../../../testing/processes/command.js'
import { Island } from '../../../../testing/processes/island.js'
import { unpack } from './released.js'

/** What release 1718b970 has stored opens whole: ledgers of the formats 2 and 3, snapshots, and a backup. */

interface Stored {
  readonly keys: Readonly<Record<string, { readonly value: string | null; readonly version: number | null }>>
  /** Of the locks that are held. */
  readonly tokens: Readonly<Record<string, number>>
}

let island: Island
let folder: string
beforeEach(() => {
  island = new Island()
  folder = dirname(island.dir)
  unpack('1718b970-data.tar.gz', folder)
})
afterEach(() => island.remove())

/** Starts the island. Each priest must have all that was stored, and versions must go on rising. */
async function expectWhole(name: string): Promise<void> {
  const { keys, tokens }: Stored = JSON.parse(readFileSync(join(folder, 'expected.json'), 'utf8'))[name]
  const { priests } = await island.raise()
  for (const { name: priest } of priests) {
    await island.becomes(priest, 'has the latest level', ({ level }) => level === LATEST_LEVEL)
    const citizen = island.citizen(priest)
    try {
      const { version } = await citizen.put('written', priest)
      expect(version).toBeGreaterThan(Math.max(...Object.values(keys).map((entry) => entry.version ?? 0)))
      for (const [key, entry] of Object.entries(keys))
        expect(await citizen.get(key, { level: 'at-least', atLeast: version })).toMatchObject({ ...entry, by: priest })
      for (const [lock, token] of Object.entries(tokens))
        expect((await citizen.lockStatus(lock)).holders).toMatchObject([{ token, value: 'ada' }])
    } finally {
      citizen.close()
    }
  }
}

test.each([2, 3])('an island of level %d is audited, and goes on', async (level) => {
  renameSync(join(folder, `level-${level}`), island.dir)
  const ledger = readLedger(new NodeDisk(), join(island.dir, 'alpha'))
  const isCut = (ledger?.keptFrom ?? 1) > 1 && ledger?.snapshots.length !== 0
  expect([ledger?.durableState.founding?.format, isCut]).toEqual([level, level === 3])
  expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
  await expectWhole(`level-${level}`)
})

test('a backup is restored', async () => {
  expect(await run('restore', join(folder, 'level-3.backup'), '--dir', island.dir)).toMatchObject({
    code: 0,
    said: [{ leases: { count: { holders: 1, keys: 1 } } }],
  })
  await expectWhole('level-3.backup')
})
