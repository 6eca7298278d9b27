import { type Position, whereToMove } from '../../src/connection/moving-nearer.ts'

const busy: Position = {
  load: 'busy',
  url: 'here',
  presidentUrl: 'president',
  homeUrl: 'home',
  missedUrl: null,
  hasJustMoved: false,
  readsPages: false,
  isAtLastResort: false,
}

test.each<[Partial<Position>, string | null]>([
  [{}, 'president'],
  [{ presidentUrl: null }, null],
  [{ url: 'president' }, null],
  [{ missedUrl: 'president' }, null],
  [{ missedUrl: 'home' }, 'president'],
  [{ hasJustMoved: true }, null],
  [{ readsPages: true }, null],
  [{ load: 'was busy' }, null],
  [{ load: 'was busy', isAtLastResort: true }, 'president'],
  [{ load: 'calm', homeUrl: null, isAtLastResort: true }, 'president'],
  [{ load: 'calm', isAtLastResort: true }, 'home'],
  [{ load: 'was busy', isAtLastResort: true, missedUrl: 'president' }, null],
  [{ load: 'calm' }, 'home'],
  [{ load: 'calm', homeUrl: null }, null],
  [{ load: 'calm', url: 'home' }, null],
  [{ load: 'calm', missedUrl: 'home' }, null],
  [{ load: 'calm', readsPages: true }, null],
])('with %j, a client moves to %s', (position, to) => {
  expect(whereToMove({ ...busy, ...position })).toBe(to)
})
