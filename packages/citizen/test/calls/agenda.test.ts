import { NumberMap } from '@paxon/synod'
import { Agenda } from '../../src/calls/agenda.ts'

test('a call is found at once if its time was brought forward by a note that names no call', () => {
  let dueAt = 5_000
  const call = { id: 1, nextCheckAt: () => dueAt }
  const agenda = new Agenda(new NumberMap([[call.id, call]]))
  expect([...agenda.soonAfter(0)]).toEqual([])
  dueAt = 10
  agenda.note(Number.NEGATIVE_INFINITY)
  expect([...agenda.soonAfter(10)]).toEqual([call])
  expect(agenda.nextAfter(10)).toBe(10)
})
