import type { Name } from '@paxon/synod'
import { decodeGodMessage, encodeGodMessage, type GodMessage } from '@paxon/wire'
import { CAUTION_MS, God } from '../src/index.ts'
import { ALPHA, BETA, dialGod, FakePriest, GAMMA, World } from './world.ts'

const NAMES = [ALPHA, BETA]

async function scene(more: Parameters<World['god']>[2] = {}) {
  const world = new World()
  const god = world.god(NAMES, undefined, { foundsOnCommand: true, randomHex: world.randomHex, ...more })
  await world.enter(god)
  const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
  const network = world.network('terminal')
  const found = async (names: Name[] = NAMES) => {
    const connection = await dialGod(world, network)
    const answers: GodMessage[] = []
    connection.onFrame = (frame) => answers.push(decodeGodMessage(frame))
    connection.send(encodeGodMessage({ type: 'command', command: 'found', names }))
    await world.pass(0)
    return { connection, answers }
  }
  return { world, god, alpha, beta, found }
}

const DONE = [{ type: 'done', error: null }]
const refused = (words: string, more = {}) => [{ type: 'done', error: expect.stringContaining(words), ...more }]

test('without the command it passes addresses on and founds nothing; with it, it founds once', async () => {
  const { world, alpha, beta, found } = await scene()
  await alpha.dial()
  await beta.dial()
  await world.pass(60_000)
  expect([...alpha.book.keys()]).toEqual(NAMES)
  expect(alpha.durableState.foundingPromise).toBeNull()
  expect((await found()).answers).toEqual(DONE)
  const { founding } = alpha
  expect(founding?.roll.map(({ name }) => name)).toEqual(NAMES)
  expect((await found()).answers).toEqual(DONE)
  expect([alpha.founding, beta.founding]).toEqual([founding, founding])
})

test('a missing founder is named at once, and the command has no effect when that one comes', async () => {
  const { world, alpha, beta, found } = await scene()
  await alpha.dial()
  expect((await found()).answers).toEqual(refused('beta', { isEarly: true }))
  await beta.dial()
  await world.pass(10_000)
  expect(alpha.durableState.foundingPromise).toBeNull()
})

test('it founds only while a command is connected, and any one of two is enough', async () => {
  const { world, alpha, beta, found } = await scene({ isCautious: true })
  await alpha.dial()
  await beta.dial()
  ;(await found()).connection.terminate()
  await world.pass(2 * CAUTION_MS)
  expect(alpha.durableState.foundingPromise).toBeNull()

  const other = await scene({ isCautious: true })
  await other.alpha.dial()
  await other.beta.dial()
  const [first, second, third] = [await other.found(), await other.found(), await other.found()]
  first.connection.terminate()
  await other.world.pass(2 * CAUTION_MS)
  expect([second.answers, third.answers]).toEqual([DONE, DONE])
})

test('the next command finishes a founding that was interrupted, as the same parliament', async () => {
  const { world, alpha, beta, found } = await scene()
  await alpha.dial()
  await beta.dial()
  beta.onFoundingMessage = (type) => type === 'NextFounding' && void beta.hangUp()
  expect((await found()).answers).toEqual(refused('beta', { isDoubtful: true }))
  const voted = alpha.durableState.foundingVote?.founding
  expect(voted).toBeDefined()
  beta.onFoundingMessage = () => {}
  await beta.dial()
  await world.pass(10_000)
  expect(alpha.founding).toBeNull()
  const { answers } = await found()
  await world.pass(1_000)
  expect(answers).toEqual(DONE)
  expect([alpha.founding, beta.founding]).toEqual([voted, voted])
})

test('a folder that is not empty stops one command, and not the god', async () => {
  const { alpha, beta, found } = await scene()
  await alpha.dial({ empty: false })
  await beta.dial()
  expect((await found()).answers).toEqual(refused("alpha's folder"))
  expect(beta.durableState.foundingPromise).toBeNull()
  await alpha.dial()
  expect((await found()).answers).toEqual(DONE)
})

test('it founds nothing once it has met a parliament, even one that has none of its names', async () => {
  const { world, alpha, beta, found } = await scene()
  const gamma = new FakePriest(world, GAMMA)
  const roll = [{ ...gamma.me, weight: 1 }]
  await gamma.dial({ founding: { parliament: 'f'.repeat(32), roll, alpha: 8, law: gamma.hello().law, format: 1 } })
  await alpha.dial()
  await beta.dial()
  await found()
  await world.pass(10_000)
  expect(alpha.durableState.foundingPromise).toBeNull()
})

test('the command is refused for other founders, and by a god that does not found on command', async () => {
  expect((await (await scene()).found([ALPHA])).answers).toEqual(refused('alpha, beta'))
  expect((await (await scene({ foundsOnCommand: false })).found()).answers).toEqual(refused('parliament serve'))
})

test('a god needs no option', async () => {
  const god = new God({})
  await god.enter()
  expect(god.port).toBeGreaterThan(0)
  await god.close()
})
