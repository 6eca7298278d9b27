import { SimulatedDisk } from '@paxon/ledger'
import { LiveDamage, SECTOR_BYTES } from '../src/faults/live-damage.ts'

const FOLDER = 'ledger'
const PAGE = '1.page'

/** A file whose sectors are filled with these bytes. */
const sectors = (...bytes: number[]) => Buffer.concat(bytes.map((byte) => Buffer.alloc(SECTOR_BYTES, byte)))

function ledger() {
  const disk = new SimulatedDisk({ random: () => 0, later: () => {} })
  const store = (...bytes: number[]) => disk.putBack(FOLDER, new Map([[PAGE, sectors(...bytes)]]))
  store(1, 2, 3)
  const live = new LiveDamage(disk, FOLDER)
  const undone = () => Buffer.from(live.undone().copyOf(FOLDER).get(PAGE) ?? [])
  return { disk, store, live, undone }
}

test('the checkers see a ledger without its damage, but with what its priest has written since', () => {
  const { store, live, undone } = ledger()
  live.change(PAGE, () => store(0, 0, 3))
  store(0, 4, 5, 6)
  expect(undone()).toEqual(sectors(1, 4, 5, 6))
})

test('the checkers see a page that was damaged and then deleted', () => {
  const { disk, store, live, undone } = ledger()
  live.change(PAGE, () => store(1, 0))
  live.lose(PAGE)
  expect(disk.list(FOLDER)).toEqual([])
  expect(undone()).toEqual(sectors(1, 2, 3))
})
