import type { BrokenInvariant } from '@paxon/synod'
import type { SceneEvent } from './events.js'
import type { Idea } from './ideas.js'
import { after, emptyScene, type Scene } from './scene.js'

/** One step on the timeline. */
export interface Frame {
  readonly events: readonly SceneEvent[]
  /** What happened in it, as `synod` prints it. */
  readonly lines: readonly string[]
  /** What a guided tour says about it; null for what it said before. It is empty once somebody goes on by hand. */
  readonly caption: string | null
  /** What a guided tour has brought in so far; by default everything. */
  readonly ideas?: readonly Idea[]
  /** Which of I1 to I7 do not hold after it; null where the source does not tell enough to judge them. */
  readonly broken: readonly BrokenInvariant[] | null
}

const CHECKPOINT_FRAMES = 64

/**
 * The steps that a source has told so far. More may be added at the end. Scenes are made when they are looked at, from
 * the nearest one that is kept.
 */
export class Recording {
  readonly priests: readonly string[]
  /** Whether every vote is told. If not, B3 cannot be judged. */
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

  /** The scene after this frame; before the first one it is empty. */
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

  /** What the tour says at this frame; null where there is none. */
  captionAt(index: number): string | null {
    return this.frames.slice(0, index + 1).findLast(({ caption }) => caption !== null)?.caption || null
  }
}
