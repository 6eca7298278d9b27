import {
  errorReply,
  FakeParliament,
  FakePriest,
  type Script,
  serving,
} from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'

const key = { key: 'a' }

function setUp(script: Script = serving) {
  const world = new World()
  const parliament = new FakeParliament()
  parliament.pass()
  const alpha = new FakePriest(world, 'alpha', parliament, { script })
  return { world, alpha, citizen: world.citizen({ at: alpha.url }) }
}

test('a priest that reaches the president and is behind does not keep it in touch', async () => {
  const { world, alpha, citizen } = setUp()
  const mirror = citizen.mirror(key)
  await world.until(mirror.ready)
  const president = new FakePriest(world, 'beta', alpha.parliament)
  alpha.parliament.pass()
  alpha.script = (request, ...rest) => {
    if (request.type !== 'inquiry') return serving(request, ...rest)
    return request.level === 'linearizable' ? president.answer(request) : null
  }
  await world.pass(4_999)
  expect(mirror.inTouch).toBe(true)
  await world.pass(1)
  expect(mirror.inTouch).toBe(false)
  expect(alpha.asked('inquiry')).toContainEqual(expect.objectContaining({ level: 'at-least', seen: 2 }))
})

test('it is out of touch at once after its machine has slept', async () => {
  const { world, citizen } = setUp()
  const mirror = citizen.mirror(key)
  await world.until(mirror.ready)
  world.sleep(60_000)
  expect(mirror.inTouch).toBe(false)
  await world.pass(1_000)
  expect(mirror.inTouch).toBe(true)
})

test('a thousand mirrors share one read each 2.5 s, and leave no timer', async () => {
  const { world, alpha, citizen } = setUp()
  const mirrors = Array.from({ length: 1_000 }, () => citizen.mirror(key))
  await world.until(Promise.all(mirrors.map(({ ready }) => ready)))
  await world.pass(7_500)
  expect(alpha.asked('inquiry')).toHaveLength(4)
  for (const mirror of mirrors) mirror.close()
  await world.pass(11_000)
  expect([alpha.asked('inquiry').length, world.pending]).toEqual([4, 0])
})

test('a priest that needs 3 s for each answer gets more time', async () => {
  const { world, citizen } = setUp((request, priest, connection) => {
    const reply = serving(request, priest, connection)
    if (request.type !== 'inquiry' || reply === null) return reply
    world.after(3_000, () => priest.say(reply))
    return null
  })
  await expect(world.until(citizen.mirror(key).ready)).resolves.toBeUndefined()
})

test.each([
  [
    'another parliament is there',
    ({ world, alpha }) => [alpha.kill(), new FakePriest(world, 'alpha', new FakeParliament('f'.repeat(32)))],
  ],
  [
    'its parliament has gone back',
    ({ alpha }) => {
      alpha.script = (request, ...rest) =>
        request.type === 'inquiry' ? errorReply(request.id, 'WRONG_PARLIAMENT') : serving(request, ...rest)
    },
  ],
] satisfies [string, (setting: ReturnType<typeof setUp>) => unknown][])('it ends when %s', async (_when, happen) => {
  const setting = setUp()
  const { world, citizen } = setting
  const mirror = citizen.mirror(key)
  const touches: boolean[] = []
  mirror.onTouch((inTouch) => touches.push(inTouch))
  await world.until(mirror.ready)
  happen(setting)
  expect(await failure(world, mirror.done)).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
  expect([mirror.inTouch, touches]).toEqual([false, [true, false]])
})

test('it ends with what a listener throws, and a listener that was removed is not called', async () => {
  const { world, citizen } = setUp()
  const mirror = citizen.mirror(key)
  const removed = jest.fn()
  mirror.onChange(removed)()
  const thrown = new Error('the listener is broken')
  mirror.onChange(() => {
    throw thrown
  })
  await expect(world.until(mirror.done)).rejects.toBe(thrown)
  expect([mirror.inTouch, removed.mock.calls]).toEqual([false, []])
})

test('ready says why it has ended before', async () => {
  const { world, alpha, citizen } = setUp()
  alpha.kill()
  const abort = new AbortController()
  const closed = citizen.mirror(key)
  const aborted = citizen.mirror(key, { signal: abort.signal })
  closed.close()
  abort.abort()
  expect(await failure(world, closed.ready)).toEqual({ code: 'CLOSED', outcome: 'none' })
  expect(await failure(world, aborted.ready)).toEqual({ code: 'ABORTED', outcome: 'none' })
  await world.until(Promise.all([closed.done, aborted.done]))
  const late = citizen.mirror(key, { deadlineMs: 3_000 })
  expect(await failure(world, late.ready)).toEqual({ code: 'UNREACHABLE', outcome: 'none' })
  expect([world.now(), await failure(world, late.done)]).toEqual([3_000, { code: 'UNREACHABLE', outcome: 'none' }])
})

test('wrong arguments are refused at once', () => {
  const { citizen } = setUp()
  const wrongs = [
    () => citizen.mirror('config/' as never),
    () => citizen.mirror({ prefx: 'a' } as never),
    () => citizen.mirror(key, { deadline: 5 } as never),
    () => citizen.mirror(key).onChange('log' as never),
  ]
  for (const wrong of wrongs) expect(wrong).toThrow(expect.objectContaining({ code: 'BAD_REQUEST' }))
  citizen.close()
})

test('while a long state comes anew it shows the old one, and is out of touch', async () => {
  const { world, alpha, citizen } = setUp((request, ...rest) => {
    // The rest of a state never comes.
    if (request.type === 'inquiry' && request.copy !== undefined) return null
    if (request.type !== 'watch') return serving(request, ...rest)
    return { type: 'state', id: request.id, decree: 1, body: Buffer.from('{"entries":[["a","old",1]],"next":null}') }
  })
  const mirror = citizen.mirror({ prefix: '' })
  await world.until(mirror.ready)
  alpha.say({ type: 'state', id: 1, decree: 1, body: Buffer.from('{"entries":[["a","new",1]],"next":"a"}') })
  await world.pass(1_200)
  expect([mirror.get('a'), mirror.inTouch]).toEqual(['old', false])
})
