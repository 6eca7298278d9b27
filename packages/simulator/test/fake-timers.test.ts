import { TestParliament } from '../src/index.ts'

afterEach(() => jest.useRealTimers())

test('fake timers neither stall a TestParliament and its citizen, nor cost a lock when they jump', async () => {
  jest.useFakeTimers()
  const parliament = await TestParliament.start()
  try {
    const citizen = await parliament.connect()
    const held = await citizen.acquire('job', { ttlMs: 600_000 })
    jest.advanceTimersByTime(3_600_000)
    await parliament.kill(parliament.president)
    await Promise.all([citizen.increment('count'), citizen.increment('count')])
    expect((await citizen.get('count')).value).toBe('2')
    expect(held.signal.aborted).toBe(false)
    expect(await held.release()).toBe(true)
  } finally {
    await parliament.stop()
  }
})

test('it starts although `now` of the real `performance` stands still too, as under the fake timers of Sinon', async () => {
  const now = jest.spyOn(performance, 'now').mockReturnValue(0)
  jest.useFakeTimers()
  try {
    const parliament = await TestParliament.start()
    expect(parliament.president).toEqual(expect.any(String))
    await parliament.stop()
  } finally {
    now.mockRestore()
  }
})

test('with fake timers that advance by themselves, a test can skip to the deadline of a call', async () => {
  jest.useFakeTimers({ advanceTimers: true })
  const parliament = await TestParliament.start({ priests: 1 })
  try {
    const citizen = await parliament.connect()
    await parliament.kill('alpha')
    const failed = citizen.get('count', { deadlineMs: 60_000 }).catch((error) => error)
    jest.advanceTimersByTime(61_000)
    expect(await failed).toMatchObject({ outcome: 'none' })
  } finally {
    await parliament.stop()
  }
})
