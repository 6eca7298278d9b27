import { getQuestion, type KeyValueLaw } from '@paxon/law'
import type { Verdict } from '../outcome.ts'
import { bodyOf, readJson } from '../world/law.ts'

/** Which of a run's two parliaments: the first, or the one that was restored or founded in its place. */
export type Which = 'former' | 'new'

/** Two keys that are only written together, with equal values. */
export const PAIR = ['left', 'right'] as const
/** A key that is only written by `update`. */
export const CHAIN = 'chain'
/** A key that is only written under `LOCK`. */
export const FENCED = 'fenced'
export const LOCK = 'job'
export const KEYS = [...PAIR, CHAIN, FENCED] as const

/**
 * A value has the unique tag of its write, and then what the write rests on: the tag of the value that it replaces, or
 * the tag of the lock request under which it was made.
 */
export const valueFrom = (tag: string, basis: string | null): string => `${tag} ${tagOf(basis)}`
const tagOf = (value: string | null): string => value?.split(' ')[0] ?? 'nothing'
const basisOf = (value: string): string => value.split(' ')[1] ?? ''

interface Holder {
  readonly token: number
  readonly value: string
}

/**
 * Checks that nothing from a former parliament decides a call in the one that has replaced it. It observes the priests'
 * laws, since a restored parliament has no decrees from number 1 on that could be replayed.
 */
export class SwitchChecker {
  private readonly verdict: Verdict
  /** The parliament in which each value was written. */
  private readonly written = new Map<string, Which>()
  /** The grants of `LOCK` in each parliament, as their tokens and the tags of their requests. */
  private readonly grants = { former: new Set<string>(), new: new Set<string>() }
  private readonly requests = { former: new Set<string>(), new: new Set<string>() }

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  /** Checks each write that this law of a priest applies from now on. */
  observe(law: KeyValueLaw, which: Which): void {
    const apply = law.apply.bind(law)
    const values = () => KEYS.map((key) => readJson<{ value: string | null }>(law.query(getQuestion(key))).value)
    law.apply = (decree, number, ...rest) => {
      const before = values()
      const answer = apply(decree, number, ...rest)
      // A waiting request may have got the lock by an expiry, which is not applied here.
      this.noteHolders(law, which)
      for (const [i, value] of values().entries())
        if (value !== null && value !== before[i]) this.checkWrite(which, KEYS[i] ?? '', before[i] ?? null, value)
      return answer
    }
    const expire = law.expire.bind(law)
    law.expire = (...given) => {
      const ended = expire(...given)
      this.noteHolders(law, which)
      return ended
    }
  }

  /** The parliament that has applied the write of `value`, if any. */
  writerOf(value: string): Which | undefined {
    return this.written.get(value)
  }

  /** The parliament that has granted this token to the request with this tag. Fails the run if neither has. */
  granterOf(tag: string, token: number): Which {
    const grant = `${token} ${tag}`
    if (this.grants.former.has(grant)) return 'former'
    if (!this.grants.new.has(grant)) this.verdict.wrong(`${tag} got a lock with token ${token}, which was not its own`)
    return 'new'
  }

  /** Checks what one `atomically` has read from both keys of `PAIR`. */
  pairRead(who: string, [left, right]: readonly (string | null)[]): void {
    if (left !== right) this.verdict.wrong(`${who} has read ${left} and ${right}, which were never true together`)
  }

  private noteHolders(law: KeyValueLaw, which: Which): void {
    const { holders } = readJson<{ holders: readonly Holder[] }>(law.query(bodyOf({ lock: LOCK })))
    for (const { token, value } of holders) {
      // A restored parliament begins with the holders of the backup, which it has not granted.
      if (which === 'new' && this.grants.former.has(`${token} ${value}`)) continue
      this.grants[which].add(`${token} ${value}`)
      this.requests[which].add(value)
    }
  }

  private checkWrite(which: Which, key: string, before: string | null, value: string): void {
    const wrong = (why: string) => this.verdict.wrong(`the ${which} parliament has written ${value} to ${key}, ${why}`)
    if ((this.written.get(value) ?? which) !== which) return wrong('and so has the other one')
    this.written.set(value, which)
    if (key !== FENCED && basisOf(value) !== tagOf(before)) wrong(`which had the value ${before}`)
    if (key === FENCED && !this.requests[which].has(basisOf(value))) wrong('under a lock that it has not granted')
  }
}
