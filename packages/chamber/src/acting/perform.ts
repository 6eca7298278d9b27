import {
  type DemoEvent,
  type DemoParliament,
  Story,
  type StoryEvent,
  type StoryOptions,
  storyText,
} from '@paxon/simulator'
import { type BrokenInvariant, brokenInvariants, type Chronicle, ISLAND_NAMES, isName, type Name } from '@paxon/synod'
import type { SceneEvent } from '../scene/events.ts'
import { IDEAS, type Idea, ideasUpTo } from '../scene/ideas.ts'
import { Recording } from '../scene/recording.ts'
import type { Act } from './acts.ts'
import { fromChamber } from './from-chamber.ts'
import { Stage } from './stage.ts'
import { TOURS, type TourName } from './tours.ts'

/** A scenario for {@link perform} to simulate. */
export type Play =
  /** The random run of `parliament synod` with these options. */
  | ({ readonly kind: 'story' } & Omit<StoryOptions, 'tell' | 'watch'>)
  | { readonly kind: 'tour'; readonly tour: TourName }
  /** A manual run, in which only the user's interventions make anything happen. */
  | { readonly kind: 'stage'; readonly priests: number; readonly quorum: number | null }

const NONE: readonly BrokenInvariant[] = []

/** The most steps that are recorded. A longer simulation is cut off. */
const FRAMES_MAX = 5_000

/**
 * Simulates a scenario to its end and returns the recording. The same `play` and `acts` (user interventions) always
 * give the same result. So to intervene at an earlier step, call this again with one more act.
 */
export function perform(play: Play, acts: readonly Act[] = []): Recording {
  return new Performance(play, acts).record()
}

class Performance {
  private readonly acts: Act[]
  private readonly recording: Recording
  private readonly events: SceneEvent[] = []
  private readonly lines: string[] = []
  private caption: string | null = null
  private ideas: readonly Idea[] = IDEAS
  /** The broken invariants, by decree number. */
  private readonly judged = new Map<number, readonly BrokenInvariant[]>()
  private readonly chamber: DemoParliament
  private readonly chronicle: Chronicle
  private readonly stage: Stage | null
  private steps: Iterator<void, unknown>

  constructor(play: Play, acts: readonly Act[]) {
    this.acts = [...acts].sort((a, b) => a.at - b.at)
    const tell = (event: StoryEvent) => void this.lines.push(...storyText(event))
    const watch = (event: DemoEvent) => void this.events.push(...fromChamber(event))
    if (play.kind === 'story') {
      const { kind: _, ...options } = play
      const story = new Story({ ...options, tell, watch })
      this.stage = null
      this.chamber = story.chamber
      this.chronicle = story.chronicle
      this.steps = story.steps()
    } else {
      const tour = play.kind === 'tour' ? TOURS[play.tour] : null
      const { priests, quorum } = play.kind === 'tour' ? TOURS[play.tour] : play
      const say = (caption: string, idea?: Idea) => {
        if (idea !== undefined) this.ideas = ideasUpTo(idea)
        this.caption = caption
      }
      const onCut = (side: readonly Name[]) => void this.events.push({ type: 'cut', side })
      const stage = new Stage({ priests, quorum, tell, watch, onCut })
      stage.open()
      this.stage = stage
      this.chamber = stage.chamber
      this.chronicle = stage.chronicle
      this.steps = tour === null ? opened() : tour.play(stage, say)
    }
    this.recording = new Recording([...this.chamber.priests.keys()])
  }

  record(): Recording {
    for (let isOver = false; this.recording.length < FRAMES_MAX;) {
      const act = this.acts[0]
      if (act !== undefined && act.at <= this.recording.length) {
        this.acts.shift()
        this.act(act)
        this.ideas = IDEAS
        // If the user's intervention had an effect, clear the caption: a guided tour's script does not continue after
        // one. Only a random run does.
        if (this.events.length > 0) this.caption = ''
        this.closeFrame()
        if (this.stage !== null || isOver) this.steps = this.stage?.deliverAll() ?? this.chamber.deliverAll()
        isOver = false
      } else if (isOver) break
      else {
        isOver = this.steps.next().done === true
        this.closeFrame()
      }
    }
    return this.recording
  }

  /** Records the current step as a frame, unless nothing happened. */
  private closeFrame(): void {
    if (this.events.length === 0 && this.lines.length === 0 && this.caption === null) return
    const { caption, ideas } = this
    const broken = this.brokenInvariants()
    this.recording.add({ events: this.events.splice(0), lines: this.lines.splice(0), caption, ideas, broken })
    this.caption = null
  }

  /**
   * Returns the violations of the paper's invariants I1 to I7. Only the decree numbers that this step touched are
   * rechecked, plus the last two, since every new promise affects those.
   */
  private brokenInvariants(): readonly BrokenInvariant[] {
    const { numbers } = this.chronicle
    const told = this.events.flatMap((event) => {
      if (event.type === 'passed') return event.number
      return event.type === 'voted' || event.type === 'begun' ? event.decrees.map((_, place) => event.from + place) : []
    })
    for (const number of new Set([...told, ...numbers.slice(-2)]))
      this.judged.set(number, brokenInvariants(this.chronicle.asOf(number)))
    const broken = numbers.flatMap((number) => this.judged.get(number) ?? [])
    return broken.length === 0 ? NONE : broken
  }

  private act(act: Act): void {
    const { chamber, stage } = this
    if (act.do === 'wait') return stage?.wait()
    if ('letter' in act) return chamber[act.do](act.letter)
    const priest = this.nameOf(act.priest)
    if (priest === null) return
    if (act.do === 'leave') return chamber.leave(priest)
    if (act.do === 'ask') return stage?.ask(priest, act.decree)
    return stage?.[act.do](priest)
  }

  /** Returns null if `text`, which comes from the URL, names no priest in the play. */
  private nameOf(text: string): Name | null {
    return isName(text) && ISLAND_NAMES.includes(text) && this.chamber.priests.has(text) ? text : null
  }
}

function* opened(): Generator<void> {}
