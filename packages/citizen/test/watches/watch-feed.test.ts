import { CLOSE } from '@paxon/wire'
import {
  FakeParliament,
  FakePriest,
  forwardsTo,
  type Script,
  serving,
} from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'
import type { Citizen } from '../../src/index.ts'

const key = { key: 'a' }

function setUp(names: readonly string[], script: Script) {
  const world = new World()
  const parliament = new FakeParliament()
  parliament.pass()
  const priests = names.map((name) => new FakePriest(world, name, parliament, { script }))
  return { world, parliament, priests, citizen: world.citizen({ at: priests.map(({ url }) => url), chance: () => 0 }) }
}
const next = (citizen: Citizen) => citizen.watch(key).next()

test('UNREACHABLE if no priest serves the watch before the deadline; after that it outlasts any interruption', async () => {
  const { world, priests, citizen } = setUp(['alpha'], serving)
  const [alpha] = priests
  alpha?.kill()
  expect(await failure(world, citizen.watch(key, { deadlineMs: 3_000 }).next())).toEqual({
    code: 'UNREACHABLE',
    outcome: 'none',
  })
  expect(world.now()).toBe(3_000)
  alpha?.restart()
  const events = citizen.watch(key, { deadlineMs: 3_000 })
  await world.until(events.next())
  alpha?.kill()
  const later = events.next()
  await world.pass(60_000)
  alpha?.restart()
  expect((await world.until(later)).value).toMatchObject({ kind: 'state', first: true })
  expect(alpha?.asked('watch').at(-1)).toMatchObject({ after: 1 })
})

test('a priest that tells nothing but its status is left for another', async () => {
  const { world, priests, citizen } = setUp(['alpha', 'beta'], serving)
  const events = citizen.watch(key)
  await world.until(events.next())
  const later = events.next()
  const [alpha] = priests as [FakePriest]
  alpha.script = (request) => (request.type === 'status' ? alpha.answer(request) : null)
  await world.pass(3_400)
  expect(priests[1]?.asked('watch')).toEqual([])
  await world.pass(200)
  expect(priests[1]?.asked('watch')[0]).toMatchObject({ after: 1 })
  await world.until(later)
})

test('a busy citizen takes its watches along to the president', async () => {
  const { world, priests, citizen } = setUp(['alpha', 'beta'], serving)
  const [alpha, beta] = priests as [FakePriest, FakePriest]
  Object.assign(alpha, { president: 'beta', priests: { alpha: alpha.url, beta: beta.url } })
  await world.until(citizen.watchLock('jobs').next())
  forwardsTo(alpha, beta)
  await world.keepBusy(citizen)
  expect([alpha.connections.size, beta.asked('watch').length]).toEqual([0, 1])
  citizen.close()
  beta.kill()
  const other = world.citizen({ at: alpha.url })
  expect((await world.until(other.watchLock('jobs').next())).value).toEqual({ decree: 1, holders: [] })
  other.close()
  await world.pass(1_000)
  expect(world.pending).toBe(0)
})

test('a watch is refused at once by a citizen that was closed, and leaves no timer', async () => {
  const { world, citizen } = setUp(['alpha'], serving)
  const [early, never] = [citizen.watch(key), citizen.watch(key)]
  await world.until(early.next())
  const waiting = early.next()
  citizen.close()
  expect(await world.until(waiting)).toEqual({ done: true, value: undefined })
  const before = world.now()
  for (const events of [never, citizen.watch(key, { after: 1 }), citizen.leaders('jobs')])
    expect(await failure(world, events.next())).toEqual({ code: 'CLOSED', outcome: 'none' })
  expect(world.now()).toBe(before)
  await world.pass(100)
  expect(world.pending).toBe(0)
})

test('a watch that was served goes on although one priest refuses the secret, while the others cannot be reached', async () => {
  const { world, priests, citizen } = setUp(['alpha', 'beta'], serving)
  const [alpha, beta] = priests as [FakePriest, FakePriest]
  beta.script = (_request, _priest, connection) => {
    connection.close(CLOSE.UNPROVED, 'another secret')
    return null
  }
  const events = citizen.watch(key)
  await world.until(events.next())
  alpha.kill()
  const later = events.next()
  await world.pass(2_000)
  alpha.restart()
  expect((await world.until(later)).value).toMatchObject({ kind: 'state' })
  alpha.kill()
  expect(await failure(world, next(world.citizen({ at: [alpha.url, beta.url] })))).toMatchObject({
    code: 'WRONG_SECRET',
  })
})

test('the first call of a citizen shows no earlier state than what it was told by a watch', async () => {
  const { world, priests, citizen } = setUp(['alpha'], (request, priest, connection) =>
    request.type === 'watch'
      ? { type: 'state', id: request.id, decree: 10, body: Buffer.from('{"value":"v","version":10}') }
      : serving(request, priest, connection),
  )
  await world.until(citizen.watch(key).next())
  const got = citizen.get('a', { level: 'local' })
  got.catch(() => {})
  await world.pass(10)
  expect(priests[0]?.asked('inquiry').at(-1)).toMatchObject({ seen: 10, hasSeen: true })
  citizen.close()
})

test('a change that comes twice is not given, and the watch starts over with a warning', async () => {
  const { world, priests, citizen } = setUp(['alpha'], serving)
  const [alpha] = priests as [FakePriest]
  const events = citizen.watch(key)
  await world.until(events.next())
  const change = { type: 'event', id: alpha.asked('watch')[0]?.id ?? 0, decree: 2, body: Buffer.from('[]') } as const
  for (const kind of ['change', 'state']) {
    alpha.say(change)
    expect((await world.until(events.next())).value).toMatchObject({ kind })
  }
  expect(expectWarnings('PAXON_LINK_RESET')[0]).toContain('following')
})

test('a watch that catches up tells how far it has got', async () => {
  const { world, citizen } = setUp(['alpha'], (request, ...rest) =>
    request.type === 'watch' ? { type: 'watching', id: request.id, decree: 1 } : serving(request, ...rest),
  )
  expect((await world.until(citizen.watch(key, { after: 0 }).next())).value).toMatchObject({ kind: 'seen', decree: 1 })
})
