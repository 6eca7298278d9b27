import { perform } from '../src/index.ts'
import { parseAddress } from '../src/page/address.ts'
import { verdicts } from '../src/scene/conditions.ts'

function opened(hash: string) {
  const { play, acts, step } = parseAddress(hash)
  const recording = perform(play, acts)
  const frames = recording.frames.slice(step)
  const shown = frames.map(
    ({ ideas }, at) => `${verdicts(recording.sceneAt(step + at), true, ideas).map(({ name }) => name)}`,
  )
  return { recording, step, frames, conditions: [...new Set(shown)] }
}

test('the tours begin with agreement, and bring in one condition after another', () => {
  expect(opened('').conditions).toEqual(['Agreement', 'B1,Agreement'])
  expect(opened('#tour=death').conditions).toEqual(['B1,Agreement', 'B1,B2,Agreement', 'B1,B2,B3,Agreement'])
  const { broken } = opened('#tour=minority').frames.find(({ ideas }) => ideas?.includes('invariants')) ?? {}
  expect(broken?.map(({ invariant }) => invariant)).toContain('I6')
})

test.each(['death', 'rivals'])('the tour %s opens on the first caption after its election', (tour) => {
  const { recording, step } = opened(`#tour=${tour}`)
  expect(recording.frames.findIndex(({ caption }, at) => at > 0 && caption !== null)).toBe(step)
})

test('links that were shared lead to the same steps, also within the election that a tour skips', () => {
  expect(['death', 'rivals'].map((tour) => opened(`#tour=${tour}`).recording.length)).toEqual([36, 49])
  expect(opened('#tour=death&step=8').step).toBe(8)
  expect(opened('#tour=death&act=4.leave.beta').frames[4]?.events).toContainEqual({ type: 'left', priest: 'beta' })
})
