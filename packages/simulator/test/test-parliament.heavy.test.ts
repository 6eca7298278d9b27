import { afterEach, expect, jest, test } from '@jest/globals'
import { systemClock } from '@paxon/messenger'
import { TestParliament, type TestParliamentOptions } from '@paxon/simulator'

let parliament: TestParliament | null = null

afterEach(async () => {
  await parliament?.stop()
  parliament = null
  jest.restoreAllMocks()
})

test('a program goes on when the president is killed, and the priest comes back with its ledger', async () => {
  parliament = await TestParliament.start()
  const citizen = await parliament.connect()
  await citizen.put('colour', 'green')
  const { president } = parliament
  if (president === null) throw new Error('nobody presides')
  await parliament.kill(president)
  expect(parliament.status(president)).toBeNull()
  expect(parliament.president).not.toBe(president)
  await citizen.put('shape', 'round')
  await parliament.restart(president)
  expect(parliament.status(president)).toMatchObject({ role: 'legislator', incarnation: 1 })
  await expect(citizen.get('colour')).resolves.toMatchObject({ value: 'green' })
  await expect(citizen.get('shape')).resolves.toMatchObject({ value: 'round' })
})

test('priests are added and removed, until a client has outlived the only one that it was given', async () => {
  parliament = await TestParliament.start({ priests: 1 })
  const citizen = await parliament.connect()
  await citizen.put('colour', 'green')
  await parliament.add('beta', 'gamma')
  expect(parliament.status('gamma')).toMatchObject({ role: 'legislator' })
  await parliament.remove('alpha')
  expect(parliament.names).toEqual(['beta', 'gamma'])
  await expect(citizen.get('colour')).resolves.toMatchObject({ value: 'green' })
  await expect(parliament.remove(...parliament.names)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await expect(parliament.add('Delta')).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(parliament.names).toEqual(['beta', 'gamma'])
})

test('a frozen president is replaced, and is one among others once it goes on', async () => {
  parliament = await TestParliament.start({ priests: ['ada', 'bob', 'cem'] })
  const citizen = await parliament.connect()
  await citizen.put('colour', 'green')
  const { president } = parliament
  if (president === null) throw new Error('nobody presides')
  parliament.pause(president)
  const { decree } = await citizen.put('colour', 'red')
  parliament.resume(president)
  const other = await parliament.connect()
  await expect(other.get('colour', { atLeast: decree })).resolves.toMatchObject({ value: 'red' })
})

test('a priest that is cut off from the others answers only what it has itself', async () => {
  parliament = await TestParliament.start()
  const citizen = await parliament.connect()
  const { decree } = await citizen.put('colour', 'green')
  const { president } = parliament
  const mend = parliament.cut(president)
  await expect(citizen.put('colour', 'red')).resolves.toMatchObject({ version: expect.any(Number) })
  expect(parliament.status(String(president))?.passed).toBe(decree)
  mend()
  await expect(citizen.get('colour')).resolves.toMatchObject({ value: 'red' })
})

test('no timer of a stopped parliament keeps the program from ending', async () => {
  // The timers of the whole process cannot be counted: each socket that is closing has one, also those of other tests.
  const timers = new Set<object>()
  const { after } = systemClock
  jest.spyOn(systemClock, 'after').mockImplementation((ms, call) => {
    const timer = { ms }
    timers.add(timer)
    const ending = (act: () => void) => () => {
      timers.delete(timer)
      act()
    }
    return ending(after(ms, ending(call)))
  })
  parliament = await TestParliament.start()
  const citizen = await parliament.connect()
  parliament.cut(parliament.president)
  await citizen.put('colour', 'green')
  expect(timers.size).toBeGreaterThan(0)
  await parliament.stop()
  expect([...timers]).toEqual([])
})

test('a wrong option or name is refused with a sentence that names it', async () => {
  const wrong = [0, '3', null, [], ['ada', 'ada'], ['Ada'], [5]].map((priests) => ['priests', { priests }] as const)
  for (const [name, options] of [...wrong, ['law', { law: {} }] as const])
    await expect(TestParliament.start(options as TestParliamentOptions)).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringContaining(name),
    })
  parliament = await TestParliament.start({ priests: 1 })
  await expect(parliament.kill('zoe')).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining('alpha'),
  })
})

test('errors of its priests have their messages', async () => {
  parliament = await TestParliament.start({ priests: 1 })
  const citizen = await parliament.connect()
  await expect(citizen.page({}, { after: 'alpha/417/a' })).rejects.toMatchObject({
    code: 'STATE_GONE',
    message: expect.stringMatching(/alpha.*417/),
  })
})
