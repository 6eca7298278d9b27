import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { NodeDisk } from '@paxon/ledger'
import type { Network } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { pino } from 'pino'
import { temporaryFolder } from '../../../testing/folder.ts'
import {
  commandGod,
  endIsland,
  type GodCommand,
  hasGod,
  PRESENCE_MS,
  type PresenceOptions,
  setPresence,
} from '../src/index.ts'
import { writeIsland } from '../src/island/island-file.ts'
import { ALPHA, BETA, FakePriest, GOD_URL, settled, World } from './world.ts'

const command = (
  world: World,
  what: GodCommand['command'],
  name?: Name,
  more: Partial<GodCommand> = {},
): Promise<void> =>
  commandGod({
    url: GOD_URL,
    command: what,
    ...(name === undefined ? {} : { name }),
    deadlineMs: 5_000,
    network: world.network(),
    clock: world.clock,
    randomHex: world.randomHex,
    ...more,
  })

/** What a promise has come to: null while it is open, then 'done' or the error. */
function outcomeOf(promise: Promise<void>): () => unknown {
  let outcome: unknown = null
  promise.then(
    () => {
      outcome = 'done'
    },
    (error: unknown) => {
      outcome = error
    },
  )
  return () => outcome
}

describe('a command to god', () => {
  test('makes a priest absent and present, and resolves when it is so', async () => {
    const world = new World()
    await world.enter(world.god([ALPHA, BETA]))
    const alpha = new FakePriest(world, ALPHA)
    await alpha.dial()
    for (const what of ['absent', 'present'] as const) {
      const done = command(world, what, ALPHA)
      await world.pass(0)
      await done
      expect(alpha.heard.at(-1)).toEqual({ type: what })
    }
  })

  test('rejects when the priest is not connected, does not answer, or disconnects', async () => {
    const world = new World()
    await world.enter(world.god([ALPHA, BETA]))
    const alpha = new FakePriest(world, ALPHA)
    alpha.answersPresence = false
    await alpha.dial()
    const unknown = outcomeOf(command(world, 'absent', BETA))
    await world.pass(0)
    expect(unknown()).toMatchObject({ code: 'BAD_REQUEST', message: expect.stringContaining('beta') })
    const silent = outcomeOf(command(world, 'absent', ALPHA))
    await world.pass(PRESENCE_MS)
    await world.pass(0)
    expect(silent()).toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      message: expect.stringMatching(`alpha .* ${PRESENCE_MS} ms`),
    })
    const lost = outcomeOf(command(world, 'absent', ALPHA))
    await world.pass(0)
    await alpha.hangUp()
    expect(lost()).toMatchObject({ code: 'OUTCOME_UNKNOWN', message: expect.stringMatching(/^alpha /) })
  })

  test('for a priest that is not connected is logged as such', async () => {
    const world = new World()
    const logged: { readonly event?: string; readonly priest?: string; readonly msg?: string }[] = []
    const logger = pino({}, { write: (line) => void logged.push(JSON.parse(line)) })
    await world.enter(world.god([ALPHA, BETA], world.network('god'), { logger }))
    const outcome = outcomeOf(command(world, 'absent', BETA))
    await world.pass(0)
    expect(outcome()).toMatchObject({ code: 'BAD_REQUEST' })
    expect(logged.filter(({ event }) => event === 'command')).toMatchObject([
      { priest: 'beta', msg: expect.stringContaining('not connected') },
    ])
  })

  test('down waits until all have left', async () => {
    const world = new World()
    const god = world.god([ALPHA, BETA])
    await world.enter(god)
    const alpha = new FakePriest(world, ALPHA)
    await alpha.dial()
    let allLeft = () => {}
    world.down = () => {
      god.tellAllToLeave()
      return new Promise((resolve) => {
        allLeft = resolve
      })
    }
    const outcome = outcomeOf(command(world, 'down'))
    await world.pass(1_000)
    expect(alpha.heard.at(-1)).toEqual({ type: 'leave', all: true })
    expect(outcome()).toBeNull()
    allLeft()
    await world.pass(0)
    expect(outcome()).toBe('done')
  })

  test('rejects when there is no god, when god does not answer, and when it closes', async () => {
    const world = new World()
    const god = world.god([ALPHA])
    const none = outcomeOf(command(world, 'down'))
    await world.pass(5_000)
    expect(none()).toMatchObject({ code: 'UNREACHABLE', outcome: 'none' })
    await world.enter(god)
    world.down = () => new Promise(() => {})
    const late = outcomeOf(command(world, 'down'))
    await world.pass(0)
    await world.pass(5_000)
    expect(late()).toMatchObject({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' })
    const gone = outcomeOf(command(world, 'down'))
    await world.pass(0)
    const closed = god.close()
    await world.pass(0)
    await closed
    expect(gone()).toMatchObject({ code: 'OUTCOME_UNKNOWN' })
  })
})

describe('the deadline of a command to god', () => {
  /** A network on which each connection takes `ms` to make. */
  const slow = (world: World, inner: Network, ms: number): Network => ({
    listen: (options, done) => inner.listen(options, done),
    dial: (options, done) =>
      inner.dial(options, (connection, failure) => {
        world.clock.after(ms, () => (connection === null ? done(null, failure) : done(connection, null)))
      }),
  })

  test('includes the time that it takes to reach god', async () => {
    const world = new World()
    await world.enter(world.god([ALPHA]))
    world.down = () => new Promise(() => {})
    const outcome = outcomeOf(command(world, 'down', undefined, { network: slow(world, world.network(), 2_000) }))
    await world.pass(2_000)
    await world.pass(2_900)
    expect(outcome()).toBeNull()
    await world.pass(100)
    expect(outcome()).toMatchObject({ code: 'OUTCOME_UNKNOWN', message: expect.stringContaining('5000 ms') })
  })

  test('can have a shorter one for reaching god: then certainly nothing was done', async () => {
    const world = new World()
    world.network('god')
    world.hub.cut('shell', 'god')
    const outcome = outcomeOf(command(world, 'down', undefined, { network: world.network('shell'), reachMs: 1_000 }))
    await world.pass(900)
    expect(outcome()).toBeNull()
    await world.pass(100)
    expect(outcome()).toMatchObject({ code: 'UNREACHABLE', outcome: 'none' })
  })
})

test('endIsland rejects with OUTCOME_UNKNOWN when a priest has not ended by the deadline', async () => {
  const dir = temporaryFolder()
  const disk = new NodeDisk()
  const world = new World()
  const priests = [{ name: ALPHA, url: null, pid: null }]
  writeIsland(dir, { parliament: null, god: 'ws://127.0.0.1:4700', pid: null, priests })
  // The lock shows that alpha runs, and nothing shows which process it is.
  mkdirSync(join(dir, 'alpha'))
  const unlock = disk.lock(join(dir, 'alpha', 'lock'))
  const { clock, randomHex } = world
  const silent = pino({ level: 'silent' })
  const environment = { disk, clock, randomHex, network: world.network(), chance: () => 0, logger: silent }
  const { ms, error } = await settled(world, endIsland({ ...environment, dir, deadlineMs: 1_000 }))
  expect(error).toMatchObject({ code: 'OUTCOME_UNKNOWN', message: expect.stringContaining('1000 ms') })
  expect(ms).toBeLessThan(1_100)
  while (hasGod(disk, dir)) await world.pass(10)
  unlock?.()
})

describe('the secret of a command to god', () => {
  const SECRET = 'open sesame, please'
  const WRONG = 'the two sides have different secrets: compare their secret files'
  const ASKED = 'a secret is required here: pass it with --secret-file FILE'
  const NOT_ASKED = 'the listening side has no secret: pass the same --secret-file FILE to both sides, or to neither'

  /** A god with a secret, and the reasons for which it logged that somebody was turned away. */
  async function godWith(secret?: string): Promise<{ world: World; logged: () => string[] }> {
    const world = new World()
    const lines: string[] = []
    const logger = pino({ base: null }, { write: (line) => void lines.push(line) })
    const options = { logger, randomHex: world.randomHex, ...(secret === undefined ? {} : { secret }) }
    await world.enter(world.god([ALPHA], world.network('god'), options))
    const logged = () => {
      expect(lines.join('')).not.toContain('sesame')
      return lines
        .map((line) => JSON.parse(line))
        .flatMap(({ event, reason }) => (event === 'turned away' ? [reason] : []))
    }
    return { world, logged }
  }

  async function down(world: World, secret?: string): Promise<unknown> {
    const network = world.network('shell')
    const outcome = outcomeOf(
      command(world, 'down', undefined, { network, ...(secret === undefined ? {} : { secret }) }),
    )
    await world.pass(0)
    return outcome()
  }

  const wrongSecret = (why: string) => ({
    code: 'WRONG_SECRET',
    outcome: 'none',
    message: expect.stringContaining(why),
  })

  test('must be the same: else the command is refused at once, and god logs it once', async () => {
    const { world, logged } = await godWith(SECRET)
    const downs = jest.fn(() => Promise.resolve())
    world.down = downs
    for (let at = 0; at < 3; at++) expect(await down(world, 'shut sesame, please')).toMatchObject(wrongSecret(WRONG))
    expect(logged()).toEqual([WRONG])
    expect(await down(world)).toMatchObject(wrongSecret(ASKED))
    expect(downs).not.toHaveBeenCalled()
    expect(await down(world, SECRET)).toBe('done')
    expect(downs).toHaveBeenCalledTimes(1)
  })

  test('must not be given where god has none', async () => {
    const { world, logged } = await godWith()
    expect(await down(world, SECRET)).toMatchObject(wrongSecret(NOT_ASKED))
    expect(logged()).toEqual([NOT_ASKED])
    expect(await down(world)).toBe('done')
  })
})

test.each<[unknown, RegExp]>([
  [undefined, /options .*undefined/],
  [{ god: 'http://127.0.0.1:4700' }, /^god .*http/],
  [{ god: ['ws://127.0.0.1:4700'] }, /^god .*list/],
  [{ name: undefined }, /^name .*undefined/],
  [{ name: 'Beta' }, /^name .*"Beta"/],
  [{ present: 'false' }, /^present .*"false"/],
  [{ deadlineMs: '5000' }, /^deadlineMs .*"5000"/],
  [{ reachMs: Number.POSITIVE_INFINITY }, /^reachMs .*Infinity/],
  [{ deadline: 5_000 }, /"deadline".*deadlineMs/],
])('setPresence refuses the options %j before it connects', async (wrong, named) => {
  const right = { god: 'ws://127.0.0.1:4700', name: 'beta', present: true }
  const options = (wrong === undefined ? wrong : { ...right, ...(wrong as object) }) as PresenceOptions
  const error = { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringMatching(named) }
  await expect(setPresence(options)).rejects.toMatchObject(error)
})
