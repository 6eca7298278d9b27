import type { BrokenInvariant } from '@paxon/synod'
import type { SceneEvent } from './events.ts'
import type { Idea } from './ideas.ts'
import { after, emptyScene, type Scene } from './scene.ts'

/** One step on the timeline. */
export interface Frame {
  readonly events: readonly SceneEvent[]
  /** The step's transcript, as `parliament synod` prints it. */
  readonly lines: readonly string[]
  /** A sentence about the step, for when its events explain nothing. */
  readonly happens?: string
  /** The guided tour's caption. Null keeps the previous one, and an empty string clears it once the user intervenes. */
  readonly caption: string | null
  /** The concepts that a guided tour has introduced so far; by default all. */
  readonly ideas?: readonly Idea[]
  /** The invariants (I1 to I7) broken after this step; null if the source lacks the data to check them. */
  readonly broken: readonly BrokenInvariant[] | null
}

const CHECKPOINT_FRAMES = 64

/** An appendable sequence of steps. Scenes are computed on demand from the nearest cached checkpoint. */
export class Recording {
  readonly priests: readonly string[]
  /** Whether the recording has every vote. If not, condition B3 cannot be checked. */
  readonly isComplete: boolean
  readonly frames: Frame[] = []
  /** `kept[i]` is the scene before frame `i * CHECKPOINT_FRAMES`. */
  private readonly kept: Scene[]

  constructor(priests: readonly string[], isComplete = true) {
    this.isComplete = isComplete
    this.priests = priests
    this.kept = [emptyScene(priests)]
  }

  /** The number of frames. */
  get length(): number {
    return this.frames.length
  }

  add(frame: Frame): void {
    this.frames.push(frame)
  }

  /** Returns the scene after frame `index`, or the empty scene for -1. */
  sceneAt(index: number): Scene {
    const last = Math.min(index, this.frames.length - 1)
    let from = Math.min(Math.floor((last + 1) / CHECKPOINT_FRAMES), this.kept.length - 1)
    let scene = this.kept[from] ?? emptyScene(this.priests)
    for (let frame = from * CHECKPOINT_FRAMES; frame <= last; frame++) {
      for (const event of this.frames[frame]?.events ?? []) scene = after(scene, event)
      if ((frame + 1) % CHECKPOINT_FRAMES !== 0) continue
      from += 1
      this.kept[from] = scene
    }
    return scene
  }

  /** Returns the tour's caption in effect at frame `index`, or null. */
  captionAt(index: number): string | null {
    return this.frames.slice(0, index + 1).findLast(({ caption }) => caption !== null)?.caption || null
  }
}
