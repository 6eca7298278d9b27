/**
 * The entry point for browsers (the `browser` condition in package.json). It exports the step-by-step Synod demo, and
 * must not import any Node module.
 */
export { Chamber, type ChamberEvent, type ChamberOptions, type Letter, StoryPriest } from './story/chamber.js'
export { type LedgerLine, type StoryEvent, shortStoryText, storyText } from './story/events.js'
export { Story, type StoryOptions, tellStory } from './story/story.js'
export { Chance } from './world/chance.js'
