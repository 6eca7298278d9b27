import * as fc from 'fast-check'
import { foundingBallotText, nameOf } from '../../src/index.ts'
import { durableSum, FoundingWorld } from '../support/founding-world.ts'

const NAMES = ['alpha', 'beta', 'gamma']
const OTHER_ROLLS = [NAMES, ['alpha', 'beta'], ['beta', 'gamma'], ['gamma']]

/** How often each kind of event happens. `flow`: the oldest message arrives, and what its receiver wrote is synced. */
const RACES = {
  flow: 30,
  deliver: 8,
  sync: 4,
  repeat: 1,
  lose: 1,
  beat: 4,
  kill: 1,
  start: 1,
  crash: 1,
  part: 1,
  meet: 1,
  tell: 1,
  wipe: 0,
}
type Act = keyof typeof RACES

/** The numbers choose among the gods, priests and messages that there are at that moment. */
interface Step {
  readonly act: Act
  readonly n: number
  readonly other: number
}

function stepsOf(weights: Readonly<Record<Act, number>>): fc.Arbitrary<Step[]> {
  const n = fc.nat(1_000)
  const acts = (Object.keys(RACES) as Act[]).map((act) => ({
    weight: weights[act],
    arbitrary: fc.record({ act: fc.constant(act), n, other: n }),
  }))
  return fc.array(fc.oneof(...acts), { maxLength: 120, size: 'max' })
}

/** Two gods and three priests. A god that is killed may be followed by another one, which may name other priests. */
class Race {
  readonly world = new FoundingWorld(NAMES)
  private readonly rolls: readonly (readonly string[])[]
  private starts = 0

  constructor(rolls: readonly (readonly string[])[]) {
    this.rolls = rolls
    this.start(0)
    this.start(1)
  }

  start(n: number): string {
    const id = `${'xyzab'[this.starts % 5]}${this.starts}`
    this.starts += 1
    this.world.startGod(id, pick(this.rolls, n))
    return id
  }

  run(steps: readonly Step[]): void {
    check(this.world)
    for (const step of steps) {
      this.step(step)
      check(this.world)
    }
  }

  private step({ act, n, other }: Step): void {
    const { world } = this
    const god = world.gods.size === 0 ? this.start(other) : pick([...world.gods.keys()], n)
    const priest = pick([...world.priests.keys()], n)
    const flight = n % Math.max(1, world.flying.length)
    switch (act) {
      case 'flow': {
        const oldest = world.flying[0]
        world.deliver(0)
        return oldest === undefined ? undefined : world.sync(oldest.priest)
      }
      case 'deliver':
      case 'repeat':
        return world.deliver(flight, act === 'repeat')
      case 'lose':
        world.flying.splice(flight, 1)
        return
      case 'sync':
        return world.sync(priest)
      case 'crash':
        return world.crash(priest)
      case 'wipe':
        return world.wipe(priest)
      case 'part':
        return world.part(god, priest)
      case 'meet':
        return world.meet(god, priest)
      case 'beat':
        return world.beat(god)
      case 'kill':
        return world.killGod(god)
      case 'start':
        if (world.gods.size < 2) this.start(other)
        return
      case 'tell':
        return world.tell(priest, pick([...world.priests.keys()], other))
    }
  }
}

function pick<T>(from: readonly T[], n: number): T {
  const picked = from[n % from.length]
  if (picked === undefined) throw new Error('nothing to pick from')
  return picked
}

/** What must hold at every moment, seen from outside. */
function check(world: FoundingWorld): void {
  const wrong: string[] = []
  const passed = world.passed()
  const births = passed.flatMap((founding) => founding.roll.map((seat) => seat.birth))
  if (new Set(births).size !== births.length) wrong.push('a seat belongs to two parliaments')
  const ballots = new Map<string, string>()
  for (const { ballot, founding } of world.votes) {
    const text = foundingBallotText(ballot)
    if ((ballots.get(text) ?? founding.parliament) !== founding.parliament) wrong.push(`${text} has two foundings`)
    ballots.set(text, founding.parliament)
  }
  const texts = passed.map((founding) => JSON.stringify(founding))
  for (const [name, priest] of world.priests) {
    const { founding, doubted } = durableSum(priest)
    if (founding !== null && !texts.includes(JSON.stringify(founding))) wrong.push(`${name}'s founding has not passed`)
    if (doubted !== null) wrong.push(`${name} is in doubt`)
  }
  // This runs after each step, and `expect` takes longer than the step.
  if (wrong.length > 0) throw new Error(wrong.join('; '))
}

/** Once all priests are reachable and no message is lost, one god founds a parliament within a few beats. */
function expectFounded(world: FoundingWorld, god: string): void {
  for (let beats = 0; beats < 3; beats++) {
    world.settle()
    world.beat(god)
  }
  world.settle()
  check(world)
  expect(world.god(god).status.state).toBe('founded')
  expect(world.passed().length).toBe(1)
  for (const name of NAMES) expect(world.founding(name)).toEqual(world.passed()[0])
}

test('gods killed between any two steps never found two parliaments, and the next god founds one', async () => {
  let passedBefore = 0
  let votedBefore = 0
  await fc.assert(
    fc.property(stepsOf(RACES), (steps) => {
      const race = new Race([NAMES])
      race.run(steps)
      expect(race.world.passed().length).toBeLessThanOrEqual(1)
      passedBefore += race.world.passed().length
      votedBefore += race.world.votes.length > 0 ? 1 : 0
      for (const id of race.world.gods.keys()) race.world.killGod(id)
      expectFounded(race.world, race.start(0))
    }),
    { numRuns: 500 },
  )
  // The runs must differ to prove anything: some end before the first vote, some between votes,
  // some after the founding.
  expect(passedBefore).toBeGreaterThan(25)
  expect(votedBefore - passedBefore).toBeGreaterThan(25)
  expect(500 - votedBefore).toBeGreaterThan(5)
})

test('of two gods the one that survives founds the parliament, whatever it has done so far', async () => {
  await fc.assert(
    fc.property(stepsOf({ ...RACES, kill: 0, start: 0 }), fc.boolean(), (steps, first) => {
      const race = new Race([NAMES])
      race.run(steps)
      const [one = '', other = ''] = race.world.gods.keys()
      const alive = first ? one : other
      race.world.killGod(first ? other : one)
      for (const name of NAMES) race.world.meet(alive, nameOf(name))
      expectFounded(race.world, alive)
    }),
    { numRuns: 300 },
  )
})

test('with gods that name different priests, and priests that lose their folders, no two parliaments share a seat', async () => {
  let passed = 0
  await fc.assert(
    fc.property(stepsOf({ ...RACES, wipe: 1 }), (steps) => {
      const race = new Race(OTHER_ROLLS)
      race.run(steps)
      passed += race.world.passed().length
    }),
    { numRuns: 500 },
  )
  expect(passed).toBeGreaterThan(25)
})
