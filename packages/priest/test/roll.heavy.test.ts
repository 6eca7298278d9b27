import { Citizen } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { Host } from '../../../testing/priest/host.ts'
import { Island } from '../../../testing/priest/island.ts'

function citizenOf(island: Island, name: string): Citizen {
  const { clock, chance, hub } = island
  return new Citizen({ at: island.host(name).url, network: new MemoryNetwork(hub, 'citizen'), clock, chance })
}

/** Lets the island's time pass until the call has ended. */
async function done<T>(island: Island, call: Promise<T>, ms = 10_000): Promise<T> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  call.then(settle, settle)
  await island.until(() => isSettled, ms)
  return await call
}

const names = ({ seats }: { seats: readonly { name: string }[] }) => seats.map(({ name }) => name)

test('one priest grows to three and to five, and in the end none of the first is left', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, 'alpha')
  await done(island, citizen.put('colour', 'blue'))
  for (const name of ['beta', 'gamma']) void island.host(name).start()
  expect(names(await done(island, citizen.changeRoll({ add: ['beta', 'gamma'] })))).toEqual(['alpha', 'beta', 'gamma'])
  const five = citizen.changeRoll({ add: ['delta', 'epsilon'] })
  await island.pass(500)
  for (const name of ['epsilon', 'delta']) {
    void island.host(name).start()
    await island.pass(500)
  }
  expect(names(await done(island, five))).toEqual(['alpha', 'beta', 'gamma', 'delta', 'epsilon'])
  void island.host('zeta').start()
  const last = await done(island, citizen.changeRoll({ add: ['zeta'], remove: ['alpha', 'beta', 'gamma'] }))
  expect(last).toMatchObject({ wanted: ['delta', 'epsilon', 'zeta'], leaving: [], waitsFor: null })
  expect(island.host('alpha').status).toMatchObject({ role: 'learner', why: 'it was removed from the roll' })
  for (const name of ['alpha', 'beta', 'gamma', 'delta']) island.host(name).kill()
  await done(island, citizen.put('size', '3'))
  expect((await done(island, citizen.get('colour'))).value).toBe('blue')
  citizen.close()
})

test('a change says who answers at the address that a newcomer advertises', async () => {
  const island = await Island.founded('alpha', 'beta')
  const citizen = citizenOf(island, 'alpha')
  void island.host('gamma').start({ advertise: island.president.url })
  void island.host('delta').start({ advertise: island.follower.url })
  const change = done(island, citizen.changeRoll({ add: ['gamma', 'delta'] }, { deadlineMs: 700 }))
  for (const [name, { url, name: other }] of [
    ['gamma', island.president],
    ['delta', island.follower],
  ] as const)
    await expect(change).rejects.toThrow(
      `${name} cannot be reached (${url}: ${other} answers at the address of ${name})`,
    )
  citizen.close()
})

test.each(['a seat', 'no seat'])(
  'the roll tells of two processes for a name with %s, and not of a restart',
  async (has) => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const citizen = citizenOf(island, island.president.name)
    const host = has === 'a seat' ? island.follower : island.host('delta')
    const doubledAfter = async (ms: number) => {
      await island.pass(ms)
      return (await done(island, citizen.roll())).doubled
    }
    host.kill()
    await island.pass(10)
    void host.start()
    expect(await doubledAfter(300)).toBeUndefined()
    const twin = new Host(island, host.name, 'twin')
    void twin.start()
    expect(await doubledAfter(1_000)).toEqual([host.name])
    twin.kill()
    expect(await doubledAfter(5_100)).toBeUndefined()
    citizen.close()
  },
)

test('a change waits for a newcomer that never comes, says so, holds up no write, and can be cancelled', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = citizenOf(island, 'alpha')
  await expect(done(island, citizen.changeRoll({ add: ['delta'] }, { deadlineMs: 700 }))).rejects.toMatchObject({
    code: 'OUTCOME_UNKNOWN',
    message: expect.stringMatching(/delta has not come.*serve .*--host delta=HOST/),
  })
  await done(island, citizen.put('colour', 'blue'), 100)
  const waiting = citizen.changeRoll({ add: ['delta'] })
  waiting.catch(() => {})
  await island.pass(200)
  expect(await done(island, citizen.cancelRollChange())).toMatchObject({ cancelled: true, waitsFor: null })
  await expect(done(island, waiting)).rejects.toMatchObject({ code: 'ABORTED', outcome: 'none' })
  expect(await done(island, citizen.cancelRollChange())).toMatchObject({ cancelled: false })
  citizen.close()
})

test('a name that returns gets a new birth and a higher incarnation', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = citizenOf(island, 'alpha')
  const { name } = island.president
  await done(island, citizen.changeRoll({ remove: [name] }))
  await done(island, citizen.changeRoll({ remove: [name] }))
  expect((await done(island, citizen.roll())).learners).toEqual([name])
  await done(island, citizen.changeRoll({ add: [name] }))
  await island.until(() => island.host(name).status.state === 'legislator')
  expect(island.host(name).status.incarnation).toBe(2)
  citizen.close()
})

test('the president hands over to the priest that is asked for, and not to one that is absent', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = citizenOf(island, 'alpha')
  for (const name of ['alpha', 'beta']) expect((await done(island, citizen.preside(name), 500)).president).toBe(name)
  island.host('gamma').kill()
  await island.pass(700)
  const toAbsent = citizen.preside('gamma', { deadlineMs: 500 })
  await expect(done(island, toAbsent)).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'none' })
  await expect(done(island, citizen.preside('delta'))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(island.president.name).toBe('beta')
  citizen.close()
})

test.each([
  [{ add: ['Delta'] }, /not a valid priest name/],
  [{ add: 'delta' }, /lists/],
  [{ ad: ['delta'] }, /"ad" is not .* add\b/],
  [{}, /needs a name/],
  [{ add: ['alpha'], remove: ['alpha'] }, /both/],
  [{ remove: ['alpha'] }, /would have 0/],
  [{ remove: ['alfa'] }, /never had a seat/],
  [{ add: Array.from({ length: 31 }, (_, i) => `p${i}`) }, /would have 32/],
])('wrong change %# is refused, and nothing is decreed', async (wish, message) => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, 'alpha')
  const { decree } = await done(island, citizen.roll())
  await expect(done(island, citizen.changeRoll(wish as never))).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    outcome: 'none',
    message: expect.stringMatching(message),
  })
  expect((await done(island, citizen.roll())).decree).toBe(decree)
  citizen.close()
})
