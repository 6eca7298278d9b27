import type { ParliamentError } from '@paxon/wire'
import { Island } from '../../../testing/priest/island.js'

const codeOf = (waiting: Promise<void>): Promise<string> =>
  waiting.then(
    () => 'ready',
    (error: ParliamentError) => error.code,
  )

test('ready resolves once the priest takes part, and tells why not when its time is over', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const [alpha, beta, gamma] = island.names.map((name) => island.host(name))
  if (alpha === undefined || beta === undefined || gamma === undefined) throw new Error('three hosts are needed')
  for (const host of [alpha, beta]) void host.start()
  island.god()
  await island.pass(100)
  const early = codeOf(alpha.priest.ready({ deadlineMs: 500 }))
  await island.pass(600)
  expect(await early).toBe('NO_PRESIDENT')
  let answer: string | null = null
  void codeOf(alpha.priest.ready()).then((code) => {
    answer = code
  })
  void gamma.start()
  await island.until(() => answer !== null)
  expect(answer).toBe('ready')
  expect(alpha.get('/ready')).toMatchObject({ status: 200 })
})

test('ready rejects when the priest leaves meanwhile', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  void alpha.start()
  await island.pass(100)
  const waiting = codeOf(alpha.priest.ready())
  void alpha.priest.leave()
  await island.until(() => alpha.end !== null)
  await island.pass(50)
  expect(await waiting).toBe('CLOSED')
})
