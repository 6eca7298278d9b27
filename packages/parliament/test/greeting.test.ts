import { greet } from '../src/commands/greeting.ts'

const HEALTHY = { health: 'healthy', president: 'delta' } as const

async function greeted(options: Partial<Parameters<typeof greet>[0]>) {
  const info = jest.fn()
  const { signal } = new AbortController()
  await greet(
    { areAllHere: () => true, check: async () => HEALTHY, log: { info }, isJson: true, signal, ...options },
    0,
  )
  return info.mock.calls
}

test('once the parliament is healthy, one record says how to write, what to kill, and how to get the tour', async () => {
  const check = jest
    .fn()
    .mockRejectedValueOnce(new Error('no priest answers'))
    .mockResolvedValueOnce({ health: 'unavailable', president: 'alpha' })
    .mockResolvedValueOnce({ health: 'degraded', president: 'beta' })
    .mockResolvedValue(HEALTHY)
  const text = expect.stringMatching(/parliament put .*compose kill delta.*cp tour\.env \.env/)
  expect(await greeted({ check })).toEqual([[{ event: 'works', president: 'delta' }, text]])
})

test('in the tour it does not advise the tour', async () => {
  expect(await greeted({ isJson: false })).toEqual([[expect.anything(), expect.not.stringContaining('tour.env')]])
})

test('it passes no decree while priests are missing, and only so many if the parliament stays degraded', async () => {
  let looks = 0
  const check = jest.fn(async () => (looks > 3 ? ({ ...HEALTHY, health: 'degraded' } as const) : HEALTHY))
  expect(await greeted({ areAllHere: () => ++looks > 3, check })).toEqual([])
  expect(check).toHaveBeenCalledTimes(300)
})

test('a god that has ended logs nothing', async () => {
  const ending = new AbortController()
  const check = jest.fn(async () => {
    ending.abort()
    return HEALTHY
  })
  expect(await greeted({ check, signal: ending.signal })).toEqual([])
  expect(check).toHaveBeenCalledTimes(1)
})
