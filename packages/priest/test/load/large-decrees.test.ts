import { DISK_RESERVE_BYTES } from '@paxon/ledger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import type { HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** How many bytes a ledger keeps while far fewer decrees pass than the 2α that it keeps of small ones. */

const MIB = 2 ** 20
/** Four of them nearly fill a page. */
const VALUE = 'x'.repeat(500_000)
const OFTEN: HostOptions = { snapshotIntervals: { bytes: 2 * MIB }, history: 0, pageBytes: 2 * MIB }

async function setUp(options: HostOptions, capacityBytes = Number.POSITIVE_INFINITY) {
  const island = await Island.foundedWith({ ...OFTEN, ...options }, 'alpha')
  const alpha = island.host('alpha')
  alpha.disk.capacityBytes = capacityBytes
  const citizen = citizenOf(island, ['alpha'])
  const write = async (mebibytes: number) => {
    for (let i = 0; i < 2 * mebibytes; i++) {
      await settled(island, citizen.put('state', VALUE))
      await island.pass(50)
    }
  }
  return { island, alpha, citizen, write }
}

test('of large decrees a ledger keeps 64 MiB, also without a history', async () => {
  const { alpha, write } = await setUp({})
  await write(100)
  expect(alpha.disk.usedBytes).toBeGreaterThan(64 * MIB)
  expect(alpha.disk.usedBytes).toBeLessThan(80 * MIB)
})

test('it keeps fewer where room is short, and writes go on', async () => {
  const { alpha, write } = await setUp({}, 2 * DISK_RESERVE_BYTES + 16 * MIB)
  await write(40)
  expect(alpha.disk.usedBytes).toBeLessThan(32 * MIB)
})

test.each([30, 4])('a priest that starts with %d MiB free cuts its ledger, and takes writes again', async (free) => {
  const { island, alpha, write } = await setUp({ history: 'all', pageBytes: 8 * MIB })
  await write(70)
  alpha.kill()
  alpha.disk.capacityBytes = alpha.disk.usedBytes + free * MIB
  void alpha.start({ ...OFTEN, history: 64 * MIB, pageBytes: 8 * MIB })
  await island.until(() => alpha.log.some((line) => line.startsWith('disk has room')))
  await write(1)
})

test('a slow backup does not fill the disk with the decrees after it, and is whole', async () => {
  const { island, alpha, citizen, write } = await setUp({}, 2 * DISK_RESERVE_BYTES + 16 * MIB)
  await write(1)
  const pieces = citizen.backup()
  await settled(island, pieces.next())
  await write(40)
  expect(alpha.disk.usedBytes).toBeLessThan(32 * MIB)
  let bytes = 0
  for (let next = await settled(island, pieces.next()); !next.done; next = await settled(island, pieces.next()))
    bytes += next.value.length
  expect(bytes).toBeGreaterThan(VALUE.length)
})

test('what is held for it goes before any history does', async () => {
  const { island, alpha, citizen, write } = await setUp({ history: 32 * MIB }, 2 * DISK_RESERVE_BYTES + 90 * MIB)
  await settled(island, citizen.backup().next())
  const decrees: number[] = []
  for (let round = 0; round < 100; round++) {
    await write(1)
    decrees.push(alpha.status.passed)
    expect(alpha.status.historyFrom).toBeLessThanOrEqual((decrees.at(-16) ?? 0) + 1)
  }
  expect(alpha.disk.usedBytes).toBeLessThan(85 * MIB)
})
