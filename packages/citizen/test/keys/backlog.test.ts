import { Turns } from '../../src/keys/turns.js'

test('the backlog of a key follows the pace of its turns, ignores one stall, and ends with its last call', () => {
  let now = 500
  const era = { isOver: false }
  const turns = new Turns({ now: () => now, after: () => () => {} })
  const queue = Array.from({ length: 6 }, () => turns.enter(['k'], era))
  const afterTurnOf = (ms: number) => {
    now += ms
    queue.shift()?.leave()
    return turns.backlog.othersMs('k', 7)
  }
  expect([10, 900, 30, 20, 20, 20].map(afterTurnOf)).toEqual([4 * 7, 3 * 10, 2 * 20, 20, 0, 0])
  turns.enter(['k'], era)
  turns.enter(['k'], era)
  expect(turns.backlog.othersMs('k', 7)).toBe(7)
})
