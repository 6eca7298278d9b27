import type { Decree } from '../decree.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { Birth, Identity, Name } from '../names.js'
import type { ReplicaProgress } from '../president/replica-progress.js'

/** What the core has to know of feature levels, which decide on the forms of decrees, messages and records. */
export interface FeatureLevelOptions {
  /** The level as of the last decree that the law has carried out. */
  readonly now: number
  /** The highest level that this program supports. */
  readonly latest: number
  /** Encodes the decree that raises the parliament to a level. */
  readonly encodeRaise: (level: number) => Decree
}

interface Supporter {
  readonly birth: Birth
  readonly level: number
  /** It has answered a beat over the connection on which it named the level. */
  hasAnswered: boolean
}

/**
 * Finds out when the feature level can be raised. Old and new programs may work side by side until every seat supports
 * the next level. A priest counts only once it has answered a beat over a connection on which it named the level: it
 * may have been started again with an older program since it named it the last time.
 */
export class FeatureLevel {
  private readonly context: LegislatorContext
  private readonly options: FeatureLevelOptions | null
  private readonly supporters = new Map<Name, Supporter>()
  private level: number

  /** @param options null where the level never changes */
  constructor(context: LegislatorContext, options: FeatureLevelOptions | null) {
    this.context = context
    this.options = options
    this.level = options?.now ?? 0
  }

  /** The level cannot rise above that of this program. */
  get isLatest(): boolean {
    return this.options === null || this.level >= this.options.latest
  }

  hasReached(level: number): boolean {
    return this.level >= level
  }

  /** The law has reached this level. It is lower again only while the law is rebuilt from its first state. */
  reached(level: number): void {
    this.level = Math.max(this.level, level)
  }

  /** A peer has dialled this priest, and sends all its messages over this connection. */
  peerMet({ name, birth }: Identity, level: number): void {
    const { context, supporters } = this
    // A learner keeps its connection when it gets a seat.
    for (const other of supporters.keys()) if (!context.others().includes(other)) supporters.delete(other)
    supporters.set(name, { birth, level, hasAnswered: false })
  }

  beatAnswered({ name, birth }: Identity): void {
    const supporter = this.supporters.get(name)
    if (supporter?.birth === birth) supporter.hasAnswered = true
  }

  /** The legislators that are not known to support a level, each once. */
  without(level: number): Name[] {
    const { rolls, me } = this.context
    const isWithout = (name: Name) => name !== me.name && (this.supporters.get(name)?.level ?? 0) < level
    return rolls.names().filter(isWithout)
  }

  /** The legislators that are known not to support a level. Of the others some may not have been met yet. */
  olderThan(level: number): Name[] {
    const { rolls, me } = this.context
    const levelOf = (name: Name) => (name === me.name ? this.options?.latest : this.supporters.get(name)?.level)
    return rolls.names().filter((name) => (levelOf(name) ?? level) < level)
  }

  /** The highest level that everybody supports who has a seat or will have one; null where it is no higher than now. */
  next(progress: ReplicaProgress): number | null {
    const { options, context } = this
    if (options === null || this.isLatest) return null
    let next = options.latest
    for (const seat of context.rolls.seats) {
      if (seat.birth === context.me.birth) continue
      const supporter = this.supporters.get(seat.name)
      if (supporter?.birth !== seat.birth || !supporter.hasAnswered || !progress.isPresent(seat)) return null
      next = Math.min(next, supporter.level)
    }
    return next > this.level ? next : null
  }

  encodeRaise(level: number): Decree | null {
    return this.options?.encodeRaise(level) ?? null
  }
}
