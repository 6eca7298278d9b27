import { buffer } from 'node:stream/consumers'
import { readBack, readLedger } from '@paxon/ledger'
import type { Host } from '../../../../testing/priest/host.ts'
import { logged, RollIsland, seatsOf, watched } from '../../../../testing/priest/roll-island.ts'

const THREE = ['alpha', 'beta', 'gamma']
const VALUE = 'paid-in-full'
const othersThan = (name: string) => THREE.filter((other) => other !== name)

/** Alpha presides. @param laterPuts how many large values follow, so that `VALUE` is in an older page */
async function withValue(laterPuts: number) {
  const island = await RollIsland.of(THREE)
  const citizen = island.client('alpha')
  await island.done(citizen.put('order', VALUE))
  for (let n = 0; n < laterPuts; n++) await island.done(citizen.put('other', 'x'.repeat(40_000)))
  await island.pass(1_000)
  return { island, citizen }
}

/** Flips a bit of `VALUE` in all files with this ending. A page may also have a copy of it behind a seal. */
function damage({ disk }: Host, ending = '.page'): void {
  for (const [path, bytes] of disk.copyOf('island')) {
    const at = Buffer.from(bytes).lastIndexOf(VALUE)
    if (at >= 0 && path.endsWith(ending)) disk.flip(`island/${path}`, at, 1)
  }
}

test.each([
  ['alpha', 0],
  ['alpha', 8],
  ['beta', 0],
  ['beta', 8],
])('%s is not left alone with a damaged ledger, after %d more puts, until it is repaired', async (name, laterPuts) => {
  const { island, citizen } = await withValue(laterPuts)
  damage(island.host(name))
  const change = watched(citizen.changeRoll({ remove: othersThan(name) }, { deadlineMs: 60_000 }))
  await island.pass(3_000)
  await island.done(citizen.put('colour', 'blue'))
  const waiting = await island.done(citizen.roll())
  expect(seatsOf(waiting)).toEqual(THREE)
  expect(waiting.waitsFor).toMatch(new RegExp(`^${name} .*not read back`))
  expect(logged(island.host(name), 'not read back')).toHaveLength(1)

  await island.restart(name)
  expect(seatsOf(await island.done(change.call, 20_000))).toEqual([name])
  for (const other of othersThan(name)) island.host(other).kill()
  await island.restart(name)
  expect((await island.done(island.client(name).get('order'))).value).toBe(VALUE)
})

test('the change goes on without a restart once the files can be read again', async () => {
  const { island, citizen } = await withValue(8)
  const { disk } = island.host('beta')
  const { read } = disk
  disk.read = () => {
    throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', errno: -5, syscall: 'read' })
  }
  const change = watched(citizen.changeRoll({ remove: othersThan('beta') }, { deadlineMs: 60_000 }))
  await island.until(() => logged(island.host('beta'), 'not read back').length > 0)
  disk.read = read
  expect(seatsOf(await island.done(change.call, 20_000))).toEqual(['beta'])
})

test('damage that a start would mend only until the next writes counts too', async () => {
  const { island, citizen } = await withValue(0)
  const beta = island.host('beta')
  await island.done(citizen.put('order', VALUE))
  damage(beta)
  expect(readLedger(beta.disk, 'island/beta')?.doubt).toBeNull()
  const ledger = { heldTo: 0, opened: { me: island.core('beta').me }, snapshots: { all: [] } }
  const reading = readBack(beta.disk, 'island/beta', ledger)
  let step = reading.next()
  while (step.done !== true) step = reading.next()
  expect(step.value).toMatch(/mended/)
})

test('a damaged snapshot keeps the change waiting, which can be cancelled, and other changes do not wait', async () => {
  const { island, citizen } = await withValue(0)
  await island.done(buffer(citizen.backup()))
  await island.until(() => island.host('beta').status.snapshot?.state === 'agreed')
  damage(island.host('beta'), '.snapshot')
  watched(citizen.changeRoll({ remove: othersThan('beta') }))
  await island.until(() => logged(island.host('beta'), 'not read back').length > 0)
  await island.pass(1_000)
  const roll = await island.done(citizen.cancelRollChange())
  expect([roll.cancelled, seatsOf(roll)]).toEqual([true, THREE])
  expect(seatsOf(await island.done(citizen.changeRoll({ remove: ['gamma'] })))).toEqual(['alpha', 'beta'])
})

test('a newcomer that replaces all priests reads its state back too', async () => {
  const { island, citizen } = await withValue(0)
  await island.start(['delta'])
  await island.pass(1_000)
  damage(island.host('delta'))
  const change = watched(citizen.changeRoll({ add: ['delta'], remove: THREE }, { deadlineMs: 60_000 }))
  await island.pass(3_000)
  expect(seatsOf(await island.done(citizen.roll()))).toEqual(THREE)
  await island.restart('delta')
  expect(seatsOf(await island.done(change.call, 20_000))).toEqual(['delta'])
})

test('a priest of a release that does not read back is not waited for', async () => {
  const { island, citizen } = await withValue(0)
  island.filter = (_from, _to, message) => {
    if (message.type !== 'Beat') return message
    const { readBackFor: _unknown, ...known } = message
    return known
  }
  expect(seatsOf(await island.done(citizen.changeRoll({ remove: othersThan('beta') })))).toEqual(['beta'])
})
