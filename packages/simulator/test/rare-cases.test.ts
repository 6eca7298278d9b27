import { OfficeCases, type RareCase } from '../src/rare-cases.ts'

test.each([
  ['stood, takes over, presides, resigned, stood', true, []],
  ['stood, presides, takes over', false, ['B3 applies after a change of the roll']],
  ['stood, presides, stood, takes over', true, ['a president stands again with writes in flight']],
  ['stood, presides, stood', false, []],
  ['stood, presides, entered, stood', true, []],
])('the events "%s", with writes in flight: %s, show the rare cases %j', (events, hasWrites, cases) => {
  const reached = new Set<RareCase>()
  const office = new OfficeCases(reached, () => hasWrites)
  for (const event of events.split(', ')) office.logged({ event })
  expect([...reached]).toEqual(cases)
})
