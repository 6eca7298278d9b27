import type { ParliamentError } from '@paxon/wire'

/** A citizen's request. `token` is unique to the call: it is the value written, or identifies an addition. */
export type Wish =
  | { readonly kind: 'put'; readonly key: string; readonly token: string }
  /** `expected` is the value that the register must have, null if it must be absent. */
  | {
      readonly kind: 'cas'
      readonly key: string
      readonly token: string
      readonly expected: string | null
      readonly ifVersion: number | null
    }
  | { readonly kind: 'delete'; readonly key: string }
  | { readonly kind: 'get'; readonly key: string; readonly level: 'linearizable' | 'decree' | 'local' }
  | { readonly kind: 'add'; readonly key: string; readonly amount: number; readonly token: string }
  | { readonly kind: 'total'; readonly key: string; readonly level: 'linearizable' | 'decree' | 'local' }

/** The answer to a call. `decree` is a write's decree number, or the last decree that a read reflects. */
export interface Reply {
  readonly decree: number
  /** The value of the register or counter after the call. Replies to put and delete do not contain it. */
  readonly value?: string | number | null
  readonly version?: number | null
  /** Whether a cas or a delete changed anything. */
  readonly changed?: boolean
}

export type Ended =
  | { readonly kind: 'answered'; readonly reply: Reply }
  /** The call failed and certainly had no effect. */
  | { readonly kind: 'none'; readonly error: ParliamentError }
  /** The call may have taken effect, or may still do so. */
  | { readonly kind: 'unknown'; readonly error: ParliamentError }

/**
 * One call by a citizen. `began` and `ended.at` are logical times, shared by all calls: a call precedes another if its
 * `ended.at` is below the other's `began`.
 */
export interface Call {
  readonly wish: Wish
  readonly by: string
  readonly began: number
  /** The largest decree number in any answer that the citizen had received when the call began. */
  readonly seen: number
  ended: { readonly at: number; readonly how: Ended } | null
}

/** All calls of a run in the order in which they began. */
export class History {
  readonly calls: Call[] = []
  private moment = 0

  begin(by: string, wish: Wish, seen: number): Call {
    this.moment += 1
    const call: Call = { wish, by, began: this.moment, seen, ended: null }
    this.calls.push(call)
    return call
  }

  end(call: Call, how: Ended): void {
    this.moment += 1
    call.ended = { at: this.moment, how }
  }

  count(kind: Ended['kind']): number {
    return this.calls.filter(({ ended }) => ended?.how.kind === kind).length
  }
}

export function wishText(wish: Wish): string {
  switch (wish.kind) {
    case 'put':
      return `put ${wish.key} ${wish.token}`
    case 'cas':
      return `cas ${wish.key} ${wish.expected ?? '(absent)'} ${wish.token}`
    case 'delete':
      return `delete ${wish.key}`
    case 'add':
      return `add ${wish.key} ${wish.amount} ${wish.token}`
    case 'get':
    case 'total':
      return `${wish.kind} ${wish.key} (${wish.level})`
  }
}

/**
 * Formats a call as one line. The line goes into the hash that identifies a run, so rewording it changes every seed's
 * hash.
 */
export function callText(call: Call): string {
  const { wish, by, began, ended } = call
  const how = ended?.how
  const said =
    how === undefined
      ? 'no answer yet'
      : how.kind === 'answered'
        ? JSON.stringify(how.reply)
        : `${how.kind}: ${how.error.code}`
  return `${by} [${began}, ${ended?.at ?? '-'}] ${wishText(wish)} → ${said}`
}
