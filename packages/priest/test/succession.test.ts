import { MemoryNetwork, type PriestAnswer } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { Island } from '../../../testing/priest/island.ts'
import { cloneStop, replacedStop, stopInForce } from '../src/data-folder/stops.ts'
import { REPLACED, Succession, type SuccessionOptions, successorIn } from '../src/data-folder/succession.ts'

/** What counts as the proof for a stop, and what ends one, when an answer or the disk fails. */

const [OLD, NEW] = ['a'.repeat(32), 'b'.repeat(32)]
const [ME, FOLDER, SEAT] = [nameOf('alpha'), 'island/alpha', 'wss://beta:4701']

test.each([
  ['beta', [OLD], NEW],
  [null, [OLD], null],
  ['beta', ['c'.repeat(32)], null],
  ['beta', undefined, null],
])('a status with the president %s and the predecessors %j shows the successor %s', (president, predecessors, id) => {
  const answer = { welcome: { parliament: NEW }, reply: { type: 'status', status: { president, predecessors } } }
  expect(successorIn(answer as PriestAnswer, OLD)).toBe(id)
})

test.each([
  ['stops the priest', [], 1],
  ['may be the one whose stop was lifted', [NEW], 0],
])('a successor that has not told its id %s', (_, lift, stops) => {
  const { disk } = new Island('alpha').host('alpha')
  const onReplaced = jest.fn()
  const facts = { parliament: () => OLD, witnesses: () => [SEAT] }
  new Succession({ me: ME, disk, folder: FOLDER, lift, onReplaced, ...facts } as SuccessionOptions).met(SEAT, null)
  expect(onReplaced).toHaveBeenCalledTimes(stops)
})

test.each([
  ['serves no client', [], [true, false]],
  ['goes on serving if it may be one whose stop was lifted', [NEW], [false, false]],
])('while it asks a successor for its id, a priest %s', async (_, lift, expected) => {
  const island = new Island('alpha')
  const { disk } = island.host('alpha')
  const asker = { clock: island.clock, network: new MemoryNetwork(island.hub, 'alpha') }
  const seen: boolean[] = []
  const facts = { parliament: () => OLD, witnesses: () => ['ws://beta:4701'], asker, askMs: 500, onReplaced() {} }
  const succession = new Succession({
    me: ME,
    disk,
    folder: FOLDER,
    lift,
    ...facts,
    onAsking: () => seen.push(succession.isDoomed),
  })
  succession.rejected('ws://beta:4701', REPLACED)
  await island.pass(1_000)
  expect(seen).toEqual(expected)
})

test('a priest refuses clients from the rejection on, and serves again if its own parliament answers there', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = citizenOf(island, ['alpha'], { learn: false })
  await settled(island, citizen.put('k', 'v'))
  const { priest } = island.host('alpha')
  expect(priest.door.citizens.size).toBe(1)
  priest.succession.rejected(priest.witnesses()[0], REPLACED)
  expect(priest.door.citizens.size).toBe(0)
  expect((await settled(island, citizen.get('k'))).value).toBe('v')
  citizen.close()
})

async function stoppedPriest() {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  await island.pass(1_000)
  alpha.kill()
  return { island, alpha, disk: alpha.disk }
}

const ioError = () => {
  throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })
}

test.each(['list', 'read'] as const)("a clone's stop holds while the disk fails to %s its ledger", async (call) => {
  const { disk } = await stoppedPriest()
  const stop = cloneStop(ME, SEAT, disk, FOLDER)
  jest.spyOn(disk, call).mockImplementation(ioError)
  expect(stopInForce(stop, {}, disk, FOLDER)).toEqual(stop)
})

test("a clone's stop is void after a newer copy, and not after an older one", async () => {
  const { island, alpha, disk } = await stoppedPriest()
  const [older, olderStop] = [disk.copyOf(FOLDER), cloneStop(ME, SEAT, disk, FOLDER)]
  void alpha.start()
  await island.pass(1_000)
  alpha.kill()
  const stop = cloneStop(ME, SEAT, disk, FOLDER)
  expect(stopInForce(olderStop, {}, disk, FOLDER)).toBeNull()
  disk.putBack(FOLDER, older)
  expect(stopInForce(stop, {}, disk, FOLDER)).toEqual(stop)
  disk.wipe(FOLDER)
  expect(stopInForce(stop, {}, disk, FOLDER)).toBeNull()
})

test('a stop stays in the folder until its lift is stored', async () => {
  const { island, alpha, disk } = await stoppedPriest()
  const stop = replacedStop(ME, OLD, NEW, SEAT)
  alpha.note.leave(stop)
  const noteAfterLift = async () => {
    void alpha.start({ lift: [NEW] })
    await island.until(() => alpha.status.president !== null)
    alpha.kill()
    return alpha.note.stopped
  }
  const create = disk.create.bind(disk)
  const failing = jest
    .spyOn(disk, 'create')
    .mockImplementation((at) => (at.includes('lifted') ? ioError() : create(at)))
  expect(await noteAfterLift()).toEqual(stop)
  failing.mockRestore()
  expect(await noteAfterLift()).toBeNull()
})
