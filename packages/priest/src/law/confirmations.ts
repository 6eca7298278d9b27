import type { LawExecutor } from '@paxon/law'
import type { Messenger } from '@paxon/messenger'
import type { Birth, Identity, LegislatorCore, Name } from '@paxon/synod'
import { BadFrame } from '@paxon/wire'
import { CONFIRMATIONS } from '../carrier.ts'
import type { PriestLoop } from '../loop.ts'
import type { AgreedPast } from './agreed-past.ts'
import { decodeDigests, encodeDigests } from './digest-comparison.ts'
import type { LawKeeper } from './law-keeper.ts'
import { tally } from './tally.ts'

export interface ConfirmationsOptions {
  readonly me: Birth
  readonly executor: Pick<LawExecutor, 'number'>
  readonly keeper: Pick<LawKeeper, 'verdict'>
  readonly past: Pick<AgreedPast, 'boundTo' | 'digestAt' | 'owesAnswers'>
  readonly core: Pick<LegislatorCore, 'roll'>
  readonly loop: Pick<PriestLoop, 'schedule'>
  readonly messenger: Pick<Messenger, 'forward' | 'isConnected'>
}

/** The second byte of a message: request or reply. One digest follows. */
const ASKS = 0
const TELLS = 1

/**
 * Asks the peers whether their laws gave the same answers as ours, up to a given decree. A priest whose law may be
 * wrong delays its replies until a majority says yes. Asking takes one round trip, whereas the periodic comparison of
 * checksums takes up to a second.
 */
export class Confirmations {
  private readonly options: ConfirmationsOptions
  /** For each member, the decree up to which its answers are known to match ours. */
  private readonly sameTo = new Map<Birth, number>()
  /** The peers that have asked for our checksum as of decree `number`, and are still waiting for it. */
  private readonly askers = new Map<Name, { readonly number: number; toldTo: number }>()
  private askedTo = 0

  constructor(options: ConfirmationsOptions) {
    this.options = options
  }

  /** Whether a peer is waiting for this law to apply more decrees. */
  get isAwaited(): boolean {
    return this.askers.size > 0
  }

  /** Whether a majority has given the same answers as this law up to decree `number`. */
  covers(number: number): boolean {
    const { me, keeper, past, core } = this.options
    if (!keeper.verdict.mayRead) return false
    if (past.owesAnswers) return number <= past.boundTo
    const told = (birth: Birth) => (birth === me || (this.sameTo.get(birth) ?? 0) >= number ? 'same' : undefined)
    return number <= past.boundTo || tally(core.roll, 'same', told).kind === 'agreed'
  }

  /** The last decree that `covers` holds for. */
  get coveredTo(): number {
    const { executor, past } = this.options
    return Math.max(past.boundTo, ...[executor.number, ...this.sameTo.values()].filter((number) => this.covers(number)))
  }

  ask(number: number): void {
    if (number <= this.askedTo) return
    this.askedTo = number
    for (const { name } of this.options.core.roll) this.send(name, ASKS, number)
  }

  /** @throws BadFrame */
  received(from: Identity, part: Uint8Array): void {
    const { past, core, loop } = this.options
    const [theirs] = decodeDigests(part.subarray(2))
    if (theirs === undefined) throw new BadFrame('a confirmation has no digest')
    const { number, decrees, answers } = theirs
    const own = past.digestAt(number)
    if (part[1] === ASKS) this.askers.set(from.name, { number, toldTo: 0 })
    else if (own?.decrees === decrees && own.answers === answers && core.roll.some(({ birth }) => birth === from.birth))
      this.sameTo.set(from.birth, number)
    loop.schedule()
  }

  /**
   * Sends our digest (checksum of answers) to the peers that asked for it. A peer that asked about a decree we have not
   * applied yet gets our latest digest meanwhile. Otherwise a busy peer, which keeps asking about newer decrees, might
   * never get a reply.
   */
  iterationEnds(): void {
    for (const [name, asker] of this.askers) {
      const number = Math.min(asker.number, this.options.executor.number)
      if (number > asker.toldTo) this.send(name, TELLS, number)
      asker.toldTo = number
      if (number === asker.number) this.askers.delete(name)
    }
  }

  /** Allows `ask` to repeat its last request, since messages may be lost. */
  tick(): void {
    this.askedTo = 0
  }

  /** Discards all confirmations, since a rebuilt law may give different answers. */
  forget(): void {
    this.sameTo.clear()
  }

  private send(to: Name, kind: number, number: number): void {
    const { keeper, past, messenger } = this.options
    const digest = keeper.verdict.mayRead && messenger.isConnected(to) ? past.digestAt(number) : null
    if (digest !== null) messenger.forward(to, Uint8Array.of(CONFIRMATIONS, kind, ...encodeDigests([digest])))
  }
}
