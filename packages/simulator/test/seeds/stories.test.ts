import { LegislatorCore, type Notice, noticeText, type ResignReason } from '@paxon/synod'
import type { StoryEvent } from '../../src/index.ts'
import { countEvents, SEVEN, told } from '../told-story.ts'

afterEach(() => jest.restoreAllMocks())

test('200 seeds: I1 to I7 hold, ledgers agree, and everything that a story is to show happens in some', () => {
  const all: StoryEvent[] = []
  const noticesByText = new Map<string, Notice>()
  let lastVotesWithVotes = 0
  const { step } = LegislatorCore.prototype
  jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (this: LegislatorCore, event, now) {
    const effects = step.call(this, event, now)
    for (const notice of effects.notices) noticesByText.set(noticeText(notice), notice)
    if (event.type === 'Received' && event.message.type === 'LastVote' && event.message.votes.length > 0)
      lastVotesWithVotes += 1
    return effects
  })
  for (let seed = 1; seed <= 200; seed++) {
    const { events, holds } = told({
      priests: 1 + (seed % 7),
      ballots: 4,
      voteYes: 0.7,
      present: 0.3 + (seed % 5) / 6,
      unreliable: (seed % 3) / 10,
      seed,
    })
    const last = events.at(-1)
    expect({ seed, holds, broken: last?.event === 'closes' ? last.broken : null }).toEqual({
      seed,
      holds: true,
      broken: [],
    })
    expectOneDecreeANumber(events, seed)
    all.push(...events)
  }
  const noticesTold = all.flatMap((event) => (event.event === 'notices' ? (noticesByText.get(event.text) ?? []) : []))
  const count = (kind: Notice['event']) => noticesTold.filter(({ event }) => event === kind).length
  const countResigned = (why: ResignReason) =>
    noticesTold.filter((notice) => notice.event === 'resigned' && notice.why === why).length
  expect(countEvents(all, (event) => event.event === 'ended' && event.succeeded)).toBeGreaterThan(50)
  expect(countEvents(all, (event) => event.event === 'ended' && !event.succeeded)).toBeGreaterThan(50)
  expect(countEvents(all, (event) => event.event === 'votes no')).toBeGreaterThan(10)
  expect(countEvents(all, (event) => event.event === 'loses')).toBeGreaterThan(100)
  expect(count('refused')).toBeGreaterThan(10)
  expect(count('caught up')).toBeGreaterThan(10)
  expect(countResigned('its ballot was not answered')).toBeGreaterThan(10)
  expect(countResigned('decrees are under way and none passes')).toBeGreaterThan(10)
  // A new ballot has to continue what an earlier one left, by B3.
  expect(lastVotesWithVotes).toBeGreaterThan(10)
})

test('where a majority is present and votes, every ballot succeeds, though its president may have to catch up first', () => {
  let caughtUp = 0
  for (let seed = 1; seed <= 20; seed++) {
    const { events } = told({ priests: 3, ballots: 15, voteYes: 1, present: 0.6, unreliable: 0, seed })
    let mayFail = false
    for (const event of events) {
      if (event.event === 'ballot') mayFail = event.present.length < 2
      if (event.event === 'hears' && event.type === 'Page') caughtUp += 1
      if (event.event === 'ended')
        expect({ seed, ...event }).toMatchObject(mayFail ? {} : { succeeded: true, why: null })
    }
  }
  expect(caughtUp).toBeGreaterThan(10)
})

test('the reason of a failed ballot says whether its president was ever ready for a petition', () => {
  let hadBegun = 0
  for (let seed = 1; seed <= 50; seed++) {
    let [hasBegun, hasPetition] = [false, false]
    for (const event of told({ ...SEVEN, present: 0.8, unreliable: 0.2, seed }).events) {
      if (event.event === 'ballot') [hasBegun, hasPetition] = [false, false]
      if (event.event === 'says' && event.text.startsWith('BeginBallot ')) hasBegun = true
      if (event.event === 'petition') hasPetition = true
      if (event.event !== 'ended' || event.succeeded) continue
      // Only a ballot with a petition names the decree that lacks votes.
      expect({ seed, why: event.why }).toEqual({
        seed,
        why: hasPetition ? expect.stringMatching(/decree \d+/) : expect.not.stringMatching(/decree \d+/),
      })
      if (hasBegun && !hasPetition) hadBegun += 1
    }
  }
  expect(hadBegun).toBeGreaterThan(0)
})

/** Checks everything that a priest took as passed, and all ledgers after each ballot. */
function expectOneDecreeANumber(events: readonly StoryEvent[], seed: number): void {
  const decrees = new Map<number, string>()
  const see = (number: number, decree: string) => {
    const before = decrees.get(number) ?? decree
    decrees.set(number, before)
    expect({ seed, number, decree }).toEqual({ seed, number, decree: before })
  }
  for (const event of events) {
    if (event.event === 'passed') see(event.number, event.decree)
    if (event.event !== 'ended') continue
    for (const lines of Object.values(event.ledgers)) for (const [number, decree] of lines) see(number, decree)
  }
}
