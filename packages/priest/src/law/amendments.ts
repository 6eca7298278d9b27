import {
  type AmendEnvelope,
  isCallOf,
  isNotInForce,
  type LawExecutor,
  notInForce,
  sealOf,
  TERMS_LEVEL,
} from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import type { Birth } from '@paxon/synod'
import { ParliamentError, type PeerHello } from '@paxon/wire'
import type { OwnDecrees } from '../own-decrees.js'
import type { AgreedPast } from './agreed-past.js'
import type { LawKeeper } from './law-keeper.js'

export interface AmendmentsOptions {
  readonly me: Birth
  readonly executor: LawExecutor
  readonly keeper: Pick<LawKeeper, 'state' | 'number'>
  readonly past: Pick<AgreedPast, 'base' | 'replayedTo'>
  /** As this priest says it in its hellos. */
  readonly loadedAt: number
  readonly own: OwnDecrees
  readonly clock: Clock
  /** Those of the peers that are connected. */
  readonly hellos: () => readonly PeerHello[]
}

type Mode = AmendEnvelope['mode']
export type Waiting = Iterable<{ readonly message: { readonly type: string; readonly body?: Uint8Array } }>

/** If its priests still run after this time, `up` was killed before it could end them, ms. */
const BRIEF_MS = 30_000

/** Decides which terms a president proposes for a law of the user's own, from what the priests say of their laws. */
export class Amendments {
  private readonly options: AmendmentsOptions
  private readonly commands: readonly string[] | null
  /** The number of the last decree that was proposed here. */
  private proposedAs = 0
  private brief = { amendedAt: 0, until: 0 }
  /** The commands of this law that are not in force, as of a decree. */
  private unused = { amendedAt: 0, commands: [] as { name: string; isCall: (body: Uint8Array) => boolean }[] }

  constructor(options: AmendmentsOptions) {
    this.options = options
    this.commands = options.executor.defined?.commands ?? null
  }

  get isPaused(): boolean {
    return this.options.executor.terms.mode !== 'running'
  }

  /** As president, proposes the terms that are due. @returns whether the waiting requests may be proposed */
  prepare(waiting: Waiting): boolean {
    const { executor, keeper, own } = this.options
    if (executor.level < TERMS_LEVEL) return true
    // Without terms, a call could reach a law that lacks its command.
    if (keeper.state !== 'good') return this.commands === null || executor.terms.commands !== null
    if (this.proposedAs > keeper.number) return false
    const due = this.dueFor(waiting)
    if (due !== null && own.hasRoom) own.propose(this, due)
    return due === null
  }

  proposed(number: number): void {
    this.proposedAs = number
  }

  failed(): void {
    this.proposedAs = 0
  }

  private dueFor(waiting: Waiting): AmendEnvelope | null {
    const { executor } = this.options
    const { mode, commands, amendedAt } = executor.terms
    if (mode === 'paused briefly' && this.isBriefPauseOver(amendedAt)) return this.decreeFor('running')
    if (mode !== 'running' || this.commands === null) return null
    if (commands === null) return this.decreeFor('running')
    if (this.unused.amendedAt !== amendedAt) {
      const names = this.commands.filter((name) => !commands.includes(name))
      this.unused = { amendedAt, commands: names.map((name) => ({ name, isCall: isCallOf(name) })) }
    }
    if (this.unused.commands.length === 0) return null
    const bodies = [...waiting].flatMap(({ message: { type, body } }) => (type === 'petition' && body ? [body] : []))
    const called = this.unused.commands.filter(({ isCall }) => bodies.some(isCall)).map(({ name }) => name)
    const added = called.filter((name) => this.lacking(name).length + this.absent.length === 0)
    return added.length === 0 ? null : { kind: 'amend', after: amendedAt, mode, commands: [...commands, ...added] }
  }

  /** A priest that was running when the pause passed still has the old law, and is about to be ended. */
  private isBriefPauseOver(amendedAt: number): boolean {
    const { past, clock } = this.options
    if (this.brief.amendedAt !== amendedAt) this.brief = { amendedAt, until: clock.now() + BRIEF_MS }
    return amendedAt <= past.replayedTo || clock.now() >= this.brief.until
  }

  /** The decree that pauses or resumes the law. It changes nothing for a law that runs already. */
  decreeFor(mode: Mode): AmendEnvelope {
    const { executor } = this.options
    const { amendedAt: after, commands } = executor.terms
    if (mode !== 'running') return { kind: 'amend', after, mode, commands: this.commands && [] }
    const shared = this.commands?.filter((name) => this.lacking(name).length === 0) ?? null
    if (executor.terms.mode === 'paused')
      return { kind: 'amend', after, mode, commands: shared, witnesses: this.witnesses }
    return { kind: 'amend', after, mode, commands: this.isPaused ? shared : (commands ?? shared) }
  }

  /**
   * The connected priests that were restarted during the pause. If the change is called off, it is the witnesses of the
   * last one that were not.
   */
  private get witnesses(): string[] {
    const { me, executor, past, loadedAt, hellos } = this.options
    const { pausedAt, witnesses: before } = executor.terms
    const isCalledOff = past.base < pausedAt
    const isWitness = (birth: string, at: number) =>
      isCalledOff ? at < pausedAt && before?.includes(birth) !== false : at >= pausedAt
    return [{ birth: me, ownLaw: { loadedAt } }, ...hellos()]
      .filter(({ birth, ownLaw }) => ownLaw !== undefined && isWitness(birth, ownLaw.loadedAt))
      .map(({ birth }) => birth)
  }

  /** Why a paused law must not be resumed yet; null if it may. */
  get objectionToResuming(): ParliamentError | null {
    const { pausedAt } = this.options.executor.terms
    const present = this.seats.filter(({ law }) => law !== undefined)
    const old = present.filter(({ law }) => (law?.base ?? 0) < pausedAt).map(({ name }) => name)
    if (!this.isPaused || old.length === 0 || old.length === present.length) return null
    const why = 'only some priests were restarted during the pause, so they may have different laws'
    return new ParliamentError('BAD_REQUEST', `${why}: restart ${old.join(', ')} too, and wait until all are ready`)
  }

  /** Adds who lacks a command to the answer that refuses its call, which is the same on all priests. */
  explained(answer: Uint8Array, call: Uint8Array): Uint8Array {
    if (this.commands === null || !isNotInForce(answer)) return answer
    return notInForce(call, (name) => [
      ...this.lacking(name).map((priest) => `${priest} lacks it`),
      ...this.absent.map((priest) => `${priest} is absent and may lack it`),
    ])
  }

  private lacking(command: string): string[] {
    const seal = sealOf(command)
    return this.seats.filter(({ law }) => law?.seals?.includes(seal) === false).map(({ name }) => name)
  }

  private get absent(): string[] {
    return this.seats.filter(({ law }) => law === undefined).map(({ name }) => name)
  }

  /** Each seat, also of a roll that is not in force yet, with what its priest says if it is connected. */
  private get seats() {
    const { me, executor, past, hellos } = this.options
    const names = new Map(executor.rolls.flatMap(({ seats }) => seats.map(({ birth, name }) => [birth, name] as const)))
    const own = { base: past.base, seals: executor.defined?.seals }
    const told = new Map<string, PeerHello['ownLaw']>(hellos().map(({ birth, ownLaw }) => [birth, ownLaw]))
    return [...names].map(([birth, name]) => ({ name, law: birth === me ? own : told.get(birth) }))
  }
}
