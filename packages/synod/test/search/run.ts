import { checkProgress } from './progress.ts'
import type { Act, ActKind, LetterType, Schedule, Setup } from './schedule.ts'
import { World } from './world.ts'

/** A schedule that makes a check fail in its last act. */
export interface Failure extends Schedule {
  readonly why: string
}

/** One run of a parliament, which records its acts. It is therefore also the schedule that repeats it. */
export class Run implements Schedule {
  readonly setup: Setup
  readonly acts: Act[] = []
  readonly world: World

  constructor(setup: Setup, tell: World['tell'] = null) {
    this.setup = setup
    this.world = new World(setup, tell)
  }

  act(kind: ActKind, priest: number, peer = priest, how = 0, type?: LetterType): void {
    this.play({ kind, priest, peer, how, type })
  }

  play(act: Act): void {
    const { world } = this
    this.acts.push(act)
    if (act.kind === 'calm') checkProgress(world, act.how === 1 ? world.priest(act.priest) : null)
    else if (act.kind === 'check') world.watcher.checkConditions()
    else world.act(act)
  }

  /** Returns the failure if `play` throws. That includes every exception of the core, such as a broken invariant. */
  failureOf(play: () => void): Failure | null {
    try {
      play()
      return null
    } catch (error) {
      const { message, name, stack } = error as Error
      if (name !== 'Error') this.world.tell?.(stack ?? '')
      return { setup: this.setup, acts: this.acts, why: message }
    }
  }
}

export function replay({ setup, acts }: Schedule, tell: World['tell'] = null): Failure | null {
  const run = new Run(setup, tell)
  return run.failureOf(() => {
    for (const act of acts) run.play(act)
  })
}
