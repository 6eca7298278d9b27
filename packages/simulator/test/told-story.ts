import { type StoryEvent, type StoryOptions, storyText, tellStory } from '../src/index.ts'

type Settings = Omit<StoryOptions, 'tell'>

/** The settings of `parliament synod --present 0.4 --seed 7`. */
export const SEVEN: Settings = { priests: 3, ballots: 5, voteYes: 0.8, present: 0.4, unreliable: 0, seed: 7 }

/** Tells a story. `holds` is whether I1 to I7 held. */
export function told(settings: Settings): { readonly events: readonly StoryEvent[]; readonly holds: boolean } {
  const events: StoryEvent[] = []
  const holds = tellStory({ ...settings, tell: (event) => events.push(event) })
  return { events, holds }
}

export const textOf = (events: readonly StoryEvent[]): string => `${events.flatMap(storyText).join('\n')}\n`

export const countEvents = (events: readonly StoryEvent[], matches: (event: StoryEvent) => boolean): number =>
  events.filter(matches).length
