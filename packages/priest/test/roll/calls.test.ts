import { RollIsland, seatsOf, watched } from '../../../../testing/priest/roll-island.ts'

describe('the answer to a wish is lost, and the citizen sends it again', () => {
  async function lostAnswer(wish: { add?: string[]; remove?: string[] }, before: string[] = []) {
    const island = await RollIsland.of(['alpha'])
    const other = island.client('alpha')
    if (before.length > 0) {
      watched(other.changeRoll({ add: before }))
      await island.pass(50)
    }
    const citizen = island.client('alpha', false, 'unlucky')
    await island.done(citizen.roll())
    island.delayMs = (from) => (from === 'alpha' ? 20 : 0)
    const { passedTo } = island.core('alpha')
    const { call } = watched(citizen.changeRoll(wish, { deadlineMs: 5_000 }))
    await island.until(() => island.core('alpha').passedTo > passedTo)
    island.hub.cut('alpha', 'unlucky')
    island.delayMs = () => 0
    await island.pass(30)
    const sendAgain = () => {
      island.hub.reset('alpha', 'unlucky')
      island.hub.mend('alpha', 'unlucky')
    }
    return { island, other, call, sendAgain }
  }

  test('it does not undo a cancel that came between', async () => {
    const { island, other, call, sendAgain } = await lostAnswer({ add: ['beta'] })
    expect(await island.done(other.cancelRollChange())).toMatchObject({ cancelled: true })
    sendAgain()
    await expect(island.done(call)).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' })
    expect((await island.done(other.roll())).wanted).toEqual(['alpha'])
  })

  test('it is not refused because its first copy has removed the name', async () => {
    const { island, call, sendAgain } = await lostAnswer({ remove: ['beta'] }, ['beta'])
    sendAgain()
    expect(await island.done(call)).toMatchObject({ wanted: ['alpha'], waitsFor: null })
  })

  test('it ends when the change of its first copy is made', async () => {
    const { island, call, sendAgain } = await lostAnswer({ add: ['beta'] })
    await island.start(['beta'])
    sendAgain()
    expect(seatsOf(await island.done(call))).toEqual(['alpha', 'beta'])
  })
})

test('a change of which somebody takes back only a part does not say that it had no effect', async () => {
  const island = await RollIsland.of(['alpha'])
  const both = watched(island.client('alpha').changeRoll({ add: ['beta', 'gamma'] }))
  await island.pass(50)
  watched(island.client('alpha').changeRoll({ remove: ['gamma'] }))
  await expect(island.done(both.call)).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown' })
})

test('changes that two citizens ask for at the same moment are both made', async () => {
  const island = await RollIsland.of(['alpha'])
  await island.start(['beta', 'gamma'])
  const [one, other] = [island.client('alpha'), island.client('alpha')]
  await island.done(Promise.all([one.changeRoll({ add: ['beta'] }), other.changeRoll({ add: ['gamma'] })]))
  expect(seatsOf(await island.done(one.roll())).sort()).toEqual(['alpha', 'beta', 'gamma'])
})
