import type { HeldLock } from '@paxon/citizen'
import { aborted, twoPrograms } from '../../../../testing/citizen/two-programs.ts'

const ttlMs = 1_000

let warn: jest.SpyInstance
const warnings = () => warn.mock.calls.map(([message, { code }]) => `${code} ${message}`)
beforeEach(() => {
  warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
})
afterEach(() => warn.mockRestore())

test.each(['register', 'lead'])('%s warns at its first failure, and once in each outage', async (call) => {
  const { island, ada, cut, mend } = await twoPrograms()
  const unreachable = () => warnings().filter((text) => /^PAXON_RETRYING .*"mine".*No answer in 10000 ms/.test(text))
  cut('ada')
  void (call === 'lead' ? ada.lead('mine', aborted) : ada.register('mine', ''))
  await island.pass(10_100)
  expect(unreachable()).toHaveLength(1)
  await island.pass(100_000)
  expect(warnings()).toHaveLength(1)
  mend('ada')
  await island.pass(100_000)
  cut('ada')
  await island.pass(20_000)
  expect(unreachable()).toHaveLength(2)
})

test('lead reports a loss once, while its work still runs', async () => {
  const { island, ada, bob, soon, pause, holders } = await twoPrograms()
  const onError = jest.fn()
  void ada.lead('l', (lock) => pause(10_000).then(() => lock.signal.throwIfAborted()), { ttlMs, onError })
  await island.pass(100)
  for (const { token } of await holders('l')) await soon(bob.freeLock('l', { token }))
  await island.pass(ttlMs)
  const reports = [[{ code: 'LEASE_ENDED', message: expect.stringMatching(/"l".*freed/) }]]
  expect(onError.mock.calls).toMatchObject(reports)
  await island.pass(10_000)
  expect([onError.mock.calls, warnings()]).toMatchObject([reports, []])
})

test.each(['signal', 'close', 'dispose'])('the end of lead and register by %s is no trouble', async (how) => {
  const { island, ada, soon } = await twoPrograms()
  const stop = new AbortController()
  const leading = ada.lead('l', aborted, { signal: stop.signal })
  const { done } = await soon(ada.register('a', '', { signal: stop.signal }))
  await island.pass(100)
  if (how === 'signal') stop.abort()
  else if (how === 'close') ada.close()
  else void ada[Symbol.asyncDispose]()
  await soon(Promise.all([leading, done]))
  expect(warnings()).toEqual([])
})

test('register reports a lost lease once, although a write of it has no answer yet', async () => {
  const { island, ada, soon, cut } = await twoPrograms()
  const onError = jest.fn()
  const registration = await soon(ada.register('a', '1', { ttlMs, onError }))
  cut('ada')
  void registration.set('2')
  await island.pass(ttlMs)
  expect(onError.mock.calls).toMatchObject([
    [{ code: 'LEASE_ENDED', message: expect.stringMatching(/did not answer/) }],
  ])
  await island.pass(30_000)
  expect(onError.mock.calls.filter(([{ code }]) => code === 'LEASE_ENDED')).toHaveLength(1)
})

test('register warns when a write without a lease displaces it', async () => {
  const { island, ada, bob, soon } = await twoPrograms()
  await soon(ada.register('a', '1'))
  await soon(bob.put('a', '2'))
  await island.pass(100)
  expect(warnings()).toEqual([expect.stringMatching(/"a".*no lease.*delete/)])
})

test.each([['l'], [['k', 'l']]])('work under %j that runs past holdMs is told so', async (name) => {
  const { ada, soon } = await twoPrograms()
  const work = (lock: HeldLock) => aborted(lock).then(() => Promise.reject(new Error('stopped')))
  await expect(soon(ada.lock(name as string, work, { holdMs: 500 }))).rejects.toMatchObject({
    code: 'LEASE_ENDED',
    message: expect.stringContaining('holdMs of 500 ms'),
    cause: { message: 'stopped' },
  })
})
