/**
 * The entry point for browsers (the `browser` condition in package.json). It exports the step-by-step Synod demo, and
 * must not import any Node module.
 */
export { type DemoEvent, type DemoOptions, DemoParliament, type Letter, StoryPriest } from './story/demo-parliament.ts'
export { type LedgerLine, type StoryEvent, shortStoryText, storyText } from './story/events.ts'
export { Story, type StoryOptions, tellStory } from './story/story.ts'
export { Chance } from './world/chance.ts'
