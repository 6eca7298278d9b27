import { Citizen } from '@paxon/citizen'
import type { HttpHost } from '@paxon/priest'
import { eventually } from '../../../testing/eventually.js'
import { HttpIsland, linesOf } from '../../../testing/http/http-island.ts'

interface Inside extends Pick<HttpHost, 'peersFor'> {
  readonly law: { entries: { get(key: string): { value: string } } }
  readonly member: {
    store: { history: { agreedTo: number }; applied(decree: number): void }
    lawKeeper: { stateDiffers(why: string): void }
  }
  readonly parts: { ledger: { read(): void } }
}

let island: HttpIsland
afterEach(() => {
  jest.restoreAllMocks()
  return island.stop()
})

/** Opens a stream at a priest that then sends 51 in place of 11. */
async function wrongStream(prepare: (priest: Inside) => void) {
  island = await HttpIsland.start({ priests: 3, limits: { outOfTouchMs: 1_000 } })
  const priest = island.priest as unknown as Inside
  await island.citizen().put('epoch', '10')
  await island.inStep()
  const lines = linesOf(await island.open('/v1/watch?key=epoch'))
  expect((await lines.next()).value).toMatchObject({ entries: [{ value: '10' }] })
  prepare(priest)
  priest.law.entries.get('epoch').value = '50'
  void island
    .citizen(island.priests[1])
    .increment('epoch')
    .catch(() => {})
  for (;;) {
    const { value } = await lines.next()
    if (value.kind === 'seen') continue
    expect(value).toMatchObject({ changes: [{ value: '51' }] })
    return { lines, cursor: value.cursor }
  }
}

test('the state that corrects a stream is not taken for a gap in the history', async () => {
  const { lines } = await wrongStream((priest) => {
    const { history } = priest.member.store
    // As if the history had been cut after the stream's last line.
    Object.assign(history, { lacksAfter: () => true })
    expect(priest.peersFor(0)).not.toBeNull()
  })
  await eventually('a rebuild', () => island.logged.some(({ event }) => event === 'law rebuilt'))
  await island.citizen().put('epoch', '12')
  for await (const line of lines) if (line.kind !== 'seen') return expect(line).toMatchObject({ kind: 'state' })
  throw new Error('the stream has ended')
})

test('a stream that ends during the rebuild leaves a cursor that gets the state elsewhere', async () => {
  let { lines, cursor } = await wrongStream((priest) => {
    priest.parts.ledger.read = () => {}
  })
  for await (const line of lines) cursor = line.cursor ?? cursor
  const other = island.citizen(island.priests[1]).watch({ key: 'epoch' }, { after: cursor })
  expect((await other.next()).value).toMatchObject({ kind: 'state', entries: [{ value: '11' }] })
})

test('a quiet stream gets no wrong event from the iteration in which its priest finds the fault', async () => {
  const options = { priests: 3, limits: { outOfTouchMs: 1_000 }, priest: { snapshotIntervals: { decrees: 10 } } }
  island = await HttpIsland.start(options)
  const [priest, writer] = [island.priest as unknown as Inside, island.citizen(island.priests[1])]
  const { store, lawKeeper } = priest.member
  await writer.put('epoch', '10')
  await island.inStep()
  const lines = linesOf(await island.open('/v1/watch?key=epoch'))
  let last = (await lines.next()).value
  // The next periodic `seen` is seconds away. Until then the stream stays before the agreed snapshot.
  while (last.kind !== 'seen') last = (await lines.next()).value
  for (let i = 0; i < 15; i++) await writer.put('other', '')
  await eventually('an agreed snapshot', () => store.history.agreedTo >= last.decree)
  await island.inStep()
  priest.parts.ledger.read = () => {}
  priest.law.entries.get('epoch').value = '50'
  // As when a lagging priest applies a wrong decree, and in the same iteration one whose digest it compares.
  const applied = store.applied.bind(store)
  store.applied = (decree) => {
    applied(decree)
    if (priest.law.entries.get('epoch').value === '51') lawKeeper.stateDiffers('its digest differs')
  }
  void writer.increment('epoch').catch(() => {})
  const rest = []
  for await (const line of lines) if (line.kind !== 'seen') rest.push(line)
  expect(rest).toMatchObject([{ kind: 'error' }])
})

test('a long state gets no page that was read just before its priest found the fault', async () => {
  island = await HttpIsland.start({ priests: 3 })
  const [priest, writer] = [island.priest as unknown as Inside, island.citizen(island.priests[1])]
  await writer.put('epoch', '10')
  for (const key of ['w', 'x', 'y', 'z']) await writer.put(key, 'v'.repeat(400_000))
  await island.inStep()
  priest.law.entries.get('epoch').value = '50'
  const { page } = Citizen.prototype
  jest.spyOn(Citizen.prototype, 'page').mockImplementation(async function (this: Citizen, what, options) {
    const result = await page.call(this, what, options)
    // The read that precedes the stream has a limit.
    if (options?.limit === undefined) priest.member.lawKeeper.stateDiffers('its digest differs')
    return result
  })
  const { value } = await linesOf(await island.open('/v1/watch?prefix=')).next()
  expect([value.first, value.more, value.entries[0].value]).toEqual([true, true, '10'])
})
