import { RollIsland } from '../../../testing/priest/roll-island.ts'
import { Member } from '../src/member.ts'

afterEach(() => jest.restoreAllMocks())

async function setUp(names = ['alpha', 'beta', 'gamma']) {
  const island = await RollIsland.of(names)
  const writer = island.client('alpha')
  const [beta, gamma] = [island.host('beta'), island.host('gamma')]
  const put = (value: string) => island.done(writer.put('order', value))
  await put('new')
  await island.pass(1_500)
  const copyBeta = () => {
    const [copy, { batch }] = [beta.disk.copyOf('island/beta'), island.core('beta')]
    /** Lets gamma run beside beta, and then meet the copy. */
    return async () => {
      await island.pass(5_000)
      expect(island.core('beta').batch).toBeGreaterThan(batch)
      for (const name of names) if (island.host(name).isUp) island.host(name).kill()
      beta.disk.putBack('island/beta', copy)
      for (const host of [beta, gamma]) void host.start()
      await island.pass(2_000)
      const { role, incarnation } = beta.status
      return { role, incarnation }
    }
  }
  return { island, gamma, put, copyBeta }
}

const EXPOSED = { role: 'learner', incarnation: 2 }

test('an old copy is exposed by a report that arrived while the witness replayed its ledger', async () => {
  const { island, gamma, put, copyBeta } = await setUp()
  const enter = Member.enter.bind(Member)
  const replay = jest.spyOn(Member, 'enter').mockImplementationOnce(() => {})
  gamma.kill()
  void gamma.start()
  await island.pass(1_500)
  const putBack = copyBeta()
  await put('open')
  await island.pass(1_000)
  expect(replay).toHaveBeenCalledTimes(1)
  for (const given of replay.mock.calls) enter(...given)
  replay.mockRestore()
  expect(await putBack()).toEqual(EXPOSED)
})

test('an old copy is exposed after a handover without a write', async () => {
  const { island, copyBeta } = await setUp(['alpha', 'beta', 'gamma', 'delta'])
  const putBack = copyBeta()
  await island.done(island.client('alpha').preside('delta'))
  expect(await putBack()).toEqual(EXPOSED)
})
