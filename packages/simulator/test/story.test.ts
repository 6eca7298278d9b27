import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { storyText } from '../src/index.ts'
import { countEvents, SEVEN, textOf, told } from './told-story.ts'

/**
 * To update the file after a change of a text: `node bin/paxon.js synod --present 0.4 --seed 7
 * > packages/simulator/test/stories/seed-7.txt`
 */
test('the story of seed 7 is this one, word for word', () => {
  const expected = readFileSync(join(__dirname, 'stories/seed-7.txt'), 'utf8')
  expect(textOf(told(SEVEN).events)).toBe(expected)
})

test('the same seed tells the same story, another seed another', () => {
  expect(told(SEVEN)).toEqual(told(SEVEN))
  expect(told({ ...SEVEN, seed: 8 }).events).not.toEqual(told(SEVEN).events)
})

test('a priest that does not vote has heard a BeginBallot', () => {
  const { events } = told({ ...SEVEN, present: 0.8 })
  const refusals = events.flatMap((event) => (event.event === 'votes no' ? [event] : []))
  expect(refusals).toContainEqual(expect.objectContaining({ priest: 'beta', from: 'gamma' }))
  for (const refusal of refusals) {
    expect(refusal.text).toMatch(/^BeginBallot /)
    expect(storyText(refusal)).toHaveLength(2)
  }
})

test('by unreliable messengers letters are lost, come twice, and come late, and what they say is never changed', () => {
  const { events } = told({ priests: 3, ballots: 20, voteYes: 1, present: 1, unreliable: 0.2, seed: 3 })
  const sent: string[] = []
  let [twice, late] = [0, 0]
  let last = -1
  for (const event of events) {
    if (event.event === 'ballot') {
      sent.length = 0
      last = -1
    }
    if (event.event === 'says') sent.push(...event.to.map((to) => `${event.priest} to ${to}: ${event.text}`))
    if (event.event !== 'hears' || event.from === event.priest) continue
    const index = sent.indexOf(`${event.from} to ${event.priest}: ${event.text}`)
    expect(index).not.toBe(-1)
    if (index === last) twice += 1
    else if (index < last) late += 1
    last = Math.max(last, index)
  }
  expect(countEvents(events, ({ event }) => event === 'loses')).toBeGreaterThan(3)
  expect(twice).toBeGreaterThan(3)
  expect(late).toBeGreaterThan(3)
})

test('where all are present and vote, every ballot succeeds and everyone knows it', () => {
  const { events } = told({ priests: 5, ballots: 6, voteYes: 1, present: 1, unreliable: 0, seed: 1 })
  const ends = events.flatMap((event) => (event.event === 'ended' ? [event] : []))
  expect(ends.map(({ succeeded }) => succeeded)).toEqual([true, true, true, true, true, true])
  const ledgers = Object.values(ends.at(-1)?.ledgers ?? {}).map((lines) => JSON.stringify(lines))
  expect([ledgers.length, new Set(ledgers).size]).toEqual([5, 1])
})

test('where nobody but the president is present, no ballot succeeds, unless it is alone on the roll', () => {
  const ends = (priests: number) =>
    told({ priests, ballots: 3, voteYes: 1, present: 0, unreliable: 0, seed: 1 }).events.flatMap((event) =>
      event.event === 'ended' ? event.succeeded : [],
    )
  expect(ends(3)).toEqual([false, false, false])
  expect(ends(1)).toEqual([true, true, true])
})

test('a priest alone on the roll stands once for each ballot, and answers itself', () => {
  const { events } = told({ priests: 1, ballots: 2, voteYes: 1, present: 1, unreliable: 0, seed: 1 })
  const notices = events.flatMap((event) => (event.event === 'notices' ? [event.text] : []))
  // It stands for president and then presides, in each of two ballots.
  expect(notices.map((text) => /\d+:alpha/.exec(text)?.[0])).toEqual(['1:alpha', '1:alpha', '2:alpha', '2:alpha'])
})
