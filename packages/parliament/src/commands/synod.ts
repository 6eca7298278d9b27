import { ISLAND_NAMES } from '@paxon/god'
import { jsonLine } from '@paxon/law'
import { type DemoEvent, type StoryEvent, storyText, tellStory } from '@paxon/simulator'
import { command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { probability, wholeNumber } from '../input/value-parsers.ts'
import { colouredNames } from '../output/colours.ts'
import { EXIT, printLines, wantsColours } from '../output/print-and-exit-codes.ts'
import { shortStory, spacedStory } from '../output/story-lines.ts'

const BALLOTS_MAX = 1_000

const settings = {
  priests: value('how many priests', wholeNumber(1, ISLAND_NAMES.length), { defaultText: '3', default: 3 }),
  ballots: value('how many ballots they act out', wholeNumber(1, BALLOTS_MAX), { defaultText: '5', default: 5 }),
  'vote-yes': value('how likely a priest is to vote in a ballot, 0 to 1', probability, {
    defaultText: '0.8',
    default: 0.8,
  }),
  present: value('how likely a priest is to be present at a ballot, 0 to 1', probability, {
    defaultText: '0.8',
    default: 0.8,
  }),
  unreliable: value('how likely a messenger is to lose, repeat or delay a letter, 0 to 1', probability, {
    defaultText: '0',
    default: 0,
  }),
  seed: value('another seed tells another story', wholeNumber(0, Number.MAX_SAFE_INTEGER), {
    defaultText: '1',
    default: 1,
  }),
  short: flag('tell only who presides, which LastVote forces a decree, what passes and how each ballot ends'),
} satisfies Settings

export const synod = command({
  usage: 'synod',
  describe: "act out the paper's Synod step by step: presidents by lot, absent priests, priests that do not vote",
  settings,
  examples: [
    ['synod --ballots 2 --seed 17 --short', 'a ballot fails, and a LastVote forces its decree on the next'],
    ['synod', 'three priests and five ballots, with every letter'],
    ['synod --priests 3 --ballots 5 --vote-yes 0.8 --present 0.4 --seed 7', 'a story in which ballots fail'],
    ['synod --unreliable 0.2', 'by messengers that lose, repeat and delay'],
    ['synod --seed 7 --json', 'one event a line'],
  ],
  run: async ({ values: { priests, ballots, 'vote-yes': voteYes, present, unreliable, seed, short }, json }) => {
    const all: (StoryEvent | DemoEvent)[] = []
    const holds = tellStory({
      priests,
      ballots,
      voteYes,
      present,
      unreliable,
      seed,
      tell: (event) => all.push(event),
      ...(short ? { watch: (event) => all.push(event) } : {}),
    })
    const events = all.filter((event) => 'event' in event)
    const isForPeople = process.stdout.isTTY && !json
    const linesOf = () => {
      if (json) return events.map((event) => jsonLine(event))
      if (short) return shortStory(all)
      return isForPeople ? spacedStory(events) : events.flatMap(storyText)
    }
    const exit = holds ? EXIT.DONE : EXIT.NOT_DONE
    const names = ISLAND_NAMES.slice(0, priests)
    await printLines(linesOf(), exit, isForPeople && wantsColours(process.stdout) ? colouredNames(names) : undefined)
    return exit
  },
})
