import type { ParliamentError } from '@paxon/wire'
import { Island } from '../../../testing/priest/island.ts'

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

test('a priest that is meant to stay a learner is ready while it keeps up, and warns of nothing', async () => {
  const island = await Island.founded('alpha')
  const [delta, newcomer] = [island.host('delta'), island.host('epsilon')]
  void delta.start({ noSeat: true })
  void newcomer.start()
  await island.until(() => delta.get('/ready')?.status === 200)
  expect(delta.status).toMatchObject({ role: 'learner', applied: island.president.status.applied })
  await island.pass(11_000)
  expect(await codeOf(delta.priest.ready())).toBe('ready')
  expect(newcomer.get('/ready')).toMatchObject({ status: 503 })
  expect(
    [...delta.lines, ...island.president.lines].filter(({ level }) => level !== 'info' && level !== 'debug'),
  ).toEqual([])
  island.president.kill()
  await island.until(() => delta.get('/ready')?.status === 503)
})

test('if its name has a seat all the same, it is ready only with its vote', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { follower } = island
  follower.kill()
  follower.wipe()
  void follower.start({ noSeat: true })
  await island.until(() => follower.get('/ready')?.status === 200)
  expect(follower.status.state).toBe('legislator')
})
