import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type DemoEvent, type StoryEvent, storyText, tellStory } from '@paxon/simulator'
import { ballotText, decreeText } from '@paxon/synod'
import { colouredNames } from '../src/output/colours.ts'
import { isDetail } from '../src/output/log-format.ts'
import { prettyLines } from '../src/output/logger.ts'
import { colouredAudit, shortStory, spacedStory } from '../src/output/story-lines.ts'

const events: StoryEvent[] = []
tellStory({
  priests: 3,
  ballots: 2,
  voteYes: 1,
  present: 1,
  unreliable: 0,
  seed: 7,
  tell: (event) => events.push(event),
})

test('on a terminal a story has the same lines, with an empty one before each step', () => {
  const lines = spacedStory(events)
  const isText = (line: string) => line !== ''
  expect(lines.filter(isText)).toEqual(events.flatMap(storyText).filter(isText))
  const steps = lines.flatMap((line, index) => (/^ {2}\w+ hears/.test(line) ? [lines[index - 1]] : []))
  expect(new Set(steps)).toEqual(new Set(['']))
})

test('each name has a colour of its own, also in a ballot number, and no other text has', () => {
  const colour = colouredNames(['alpha', 'beta'])
  expect(colour('alpha hears beta: 1:beta, alphabet, alpha-2')).toBe(
    '\u001b[36malpha\u001b[39m hears \u001b[33mbeta\u001b[39m: 1:\u001b[33mbeta\u001b[39m, alphabet, alpha-2',
  )
})

test('an audit shows at a glance what holds, and which priest is which', () => {
  const colour = colouredAudit(['alpha'])
  expect(colour('  ✓ B1: alpha')).toBe('  \u001b[32m✓\u001b[39m B1: \u001b[36malpha\u001b[39m')
  expect(colour('  ✗ B2')).toBe('  \u001b[31m✗\u001b[39m B2')
  expect(colouredAudit([])('no ledger ✓')).toBe('no ledger ✓')
})

describe('a log line', () => {
  const line = (priest: string, msg: string) => JSON.stringify({ level: 30, time: 1_790_000_000_000, priest, msg })
  const textOf = (pretty: string) => pretty.slice(pretty.indexOf(': ') + 2, -1)

  test('has the colours of the priests, and its text has none', async () => {
    const pretty = await prettyLines(true)
    expect(textOf(pretty(line('alpha', 'follows beta in ballot 3:beta')))).toBe(
      '\u001b[0m\u001b[36malpha\u001b[39m follows \u001b[33mbeta\u001b[39m in ballot 3:\u001b[33mbeta\u001b[39m\u001b[0m',
    )
    expect((await prettyLines(false))(line('alpha', 'follows beta'))).toMatch(
      /^\[[\d:.]+\] INFO: alpha follows beta\n$/,
    )
  })

  test('of a priest with a name of its own gives that name a colour, if it is a name', async () => {
    const pretty = await prettyLines(true)
    expect(textOf(pretty(line('ada', 'is here')))).toContain('\u001b[36mada\u001b[39m is here')
    expect(textOf(pretty(line('bob', 'follows ada')))).toContain('mbob\u001b[39m follows \u001b[36mada')
    expect(textOf(pretty(line('(', 'is no name \u001b[2J')))).toBe('\u001b[0m( is no name \\u001b[2J\u001b[0m')
    const known = await prettyLines(true, ['bob', 'ada'])
    expect(textOf(known(line('ada', 'is here')))).toContain('\u001b[33mada\u001b[39m')
  })
})

test("the format brief has the candidate's steps of an election, without each priest's answers", () => {
  const election = ['hears none', 'stood', 'promises', 'quorum', 'takes over', 'presides', 'hears']
  expect(election.filter((event) => !isDetail({ event }))).toEqual(['stood', 'quorum', 'takes over', 'presides'])
})

test('the format brief skips all decrees of locks and leases', () => {
  const kinds = ['lease', 'end', 'expire', 'lock', 'share', 'steal', 'unlock', 'free', 'put']
  expect(kinds.filter((kind) => !isDetail({ event: 'decree passed', kind }))).toEqual(['put'])
})

describe('a short story', () => {
  function story(options: object) {
    const all: (StoryEvent | DemoEvent)[] = []
    const note = (event: StoryEvent | DemoEvent) => all.push(event)
    const usual = { priests: 3, ballots: 2, voteYes: 0.8, present: 0.8, unreliable: 0, seed: 17 }
    tellStory({ ...usual, ...options, tell: note, watch: note })
    return { all, lines: shortStory(all) }
  }

  test('of the guides has an absent priest, a failed ballot and the LastVote that CONCEPTS shows', () => {
    const { lines } = story({})
    expect(lines.length).toBeLessThan(48)
    expect(lines.join('\n')).toMatch(/absent: gamma[\s\S]*Ballot 1 failed[\s\S]*B3[\s\S]*Ballot 2 succeeded/)
    const page = readFileSync(join(__dirname, '../../../docs/CONCEPTS.md'), 'utf8')
    const [, shown] = /--ballots 2 --seed 17 --short[\s\S]*?```text\n(.*)/.exec(page) ?? []
    expect(lines.filter((line) => line.trim() === shown)).toHaveLength(1)
  })

  test('names only votes that were cast for the decree which they are said to force', () => {
    let count = 0
    for (let seed = 1; seed <= 12; seed++) {
      const { all, lines } = story({ seed, priests: 5, ballots: 8, voteYes: 0.35, present: 0.7, unreliable: 0.05 })
      const votes = all.flatMap((event) => {
        if (!('letter' in event) || event.letter.message.type !== 'LastVote') return []
        return event.letter.message.votes.flatMap(({ ballot, from, decrees }) =>
          decrees.map(
            (decree, index) => `${event.letter.from} ${ballotText(ballot)} ${from + index} ${decreeText(decree)}`,
          ),
        )
      })
      for (const [, ...vote] of lines
        .join('\n')
        .matchAll(/(\w+)'s LastVote.* ballot (\S+), .* decree (\d+) .*\(B3\): (.*)/g)) {
        expect(votes).toContain(vote.join(' '))
        count += 1
      }
    }
    expect(count).toBeGreaterThan(20)
  })
})
