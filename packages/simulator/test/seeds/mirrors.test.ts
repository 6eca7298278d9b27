import { Touch } from '../../../../testing/internals.ts'
import { simulateMirrors } from '../../src/index.ts'

jest.setTimeout(300_000)

afterEach(() => jest.restoreAllMocks())

const SEEDS = [3, 4, 5, 7]

test.each(SEEDS)('seed %d is clean', async (seed) => {
  expect((await simulateMirrors({ seed })).why).toBeNull()
})

test('the run finds a client that takes a push for half a second newer than it is', async () => {
  const { pushed } = Touch.prototype
  jest.spyOn(Touch.prototype, 'pushed').mockImplementation(function (this: Touch, push) {
    const confirmation = pushed.call(this, push)
    if (confirmation === null) return null
    const { now, wall } = confirmation.asOf
    return { ...confirmation, asOf: { now: now + 500, wall: wall + 500 } }
  })
  let why: string | null = null
  for (const seed of SEEDS) why ??= (await simulateMirrors({ seed })).why
  expect(why).toMatch(/is in touch, and has lacked decree/)
})
