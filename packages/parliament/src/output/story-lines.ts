import { type DemoEvent, type StoryEvent, shortStoryText, storyText } from '@paxon/simulator'
import { type Ballot, ballotText, compareBallots, decreeText, lastOf, type Name } from '@paxon/synod'
import { coloured, colouredNames } from './colours.ts'

/**
 * Summarizes a `parliament synod` run in a few lines per ballot. Messages are left out, except for a LastVote (Paxos's
 * promise) that forces the president to propose an earlier decree.
 */
export function shortStory(events: readonly (StoryEvent | DemoEvent)[]): string[] {
  const passed = new Set<number>()
  const forced = forcedDecrees()
  return events.flatMap((event) => {
    if (!('event' in event)) return forced(event)
    // Every priest reports a passed decree, so show only the first report.
    if (event.event === 'passed' && passed.has(event.number)) return []
    if (event.event === 'passed') passed.add(event.number)
    return shortStoryText(event)
  })
}

/**
 * Returns a function that is given each message event. It returns a line when a president must propose a decree again
 * because a priest has reported a vote for it (the paper's rule B3).
 */
function forcedDecrees(): (event: DemoEvent) => string[] {
  /**
   * The earlier votes that priests have reported in their LastVotes, keyed by the new ballot and the decree number.
   * Null once that decree is proposed.
   */
  const reported = new Map<string, { readonly voter: Name; readonly ballot: Ballot }[] | null>()
  return (event) => {
    if (!('letter' in event)) return []
    const { from: sender, message } = event.letter
    if (event.type === 'arrived' && message.type === 'LastVote')
      for (const run of message.votes)
        for (let number = run.from; number <= lastOf(run); number++) {
          const key = `${ballotText(message.ballot)} ${number}`
          reported.getOrInsert(key, [])?.push({ voter: sender, ballot: run.ballot })
        }
    if (event.type !== 'sent' || message.type !== 'BeginBallot') return []
    return message.decrees.flatMap((decree, index) => {
      const number = message.from + index
      const key = `${ballotText(message.ballot)} ${number}`
      const [latest] = (reported.get(key) ?? [])
        .filter(({ voter }) => message.quorum.some(({ name }) => name === voter))
        .sort((a, b) => compareBallots(b.ballot, a.ballot))
      reported.set(key, null)
      if (latest === undefined) return []
      const vote = `${latest.voter}'s LastVote has a vote from ballot ${ballotText(latest.ballot)}`
      return `  ${vote}, so ${sender} must propose decree ${number} again (B3): ${decreeText(decree)}`
    })
  }
}

/** A story as text for a terminal, with an empty line before each step. */
export function spacedStory(events: readonly StoryEvent[]): string[] {
  return events.flatMap((event, index) => {
    const isStep =
      ['hears', 'votes no', 'petition', 'ended'].includes(event.event) || events[index - 1]?.event === 'ballot'
    return isStep ? ['', ...storyText(event)] : storyText(event)
  })
}

/** @returns a function that colours the lines of an audit: the names of the priests, and what holds or does not */
export function colouredAudit(names: readonly string[]): (line: string) => string {
  const named = names.length === 0 ? (line: string) => line : colouredNames(names)
  return (line) =>
    named(line).replace(/^( *)([✓✗])/u, (_, indent, mark) => indent + coloured(mark === '✓' ? 'green' : 'red', mark))
}
