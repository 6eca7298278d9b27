import { ParliamentError } from '@paxon/wire'
import type { Call, Ended, Reply, Wish } from '../../src/world/history.ts'

/** Draws integers from 0 to below a limit. The sequence depends only on the seed. */
export function drawn(seed: number): (below: number) => number {
  let random = seed
  return (below) => {
    random = (random * 48271) % 2147483647
    return random % below
  }
}

export const outcomeUnknown: Ended = {
  kind: 'unknown',
  error: new ParliamentError('OUTCOME_UNKNOWN', 'no answer came'),
}

interface HistoryOptions {
  readonly calls: number
  readonly citizens: number
  /** The share of petitions with an unknown outcome, 0 to 1. */
  readonly unknown: number
}

/**
 * The history of a correct register that several citizens use at the same time. Each call takes effect between its
 * beginning and its end. A call with an unknown outcome takes effect in that time, later, or never.
 */
export function registerHistory(draw: (below: number) => number, { calls, citizens, unknown }: HistoryOptions): Call[] {
  const history: Call[] = []
  /** Petitions with an unknown outcome that may still take effect. */
  const pending: Wish[] = []
  const open: { call: Call; reply: Reply | null }[] = []
  let state: string | null = null
  let lastRead: string | null = null
  let moment = 0
  while (history.length < calls || open.length > 0) {
    moment += 1
    const chosen = open[draw(citizens)]
    const late = pending.length > 0 && draw(10) === 0 ? pending.splice(draw(pending.length), 1)[0] : undefined
    if (late !== undefined) [state] = execute(late, state)
    if (chosen === undefined) {
      if (history.length === calls) continue
      const wish = drawWish(draw, history.length, lastRead)
      const call: Call = { wish, by: 'c', began: moment, seen: 0, ended: null }
      history.push(call)
      open.push({ call, reply: null })
    } else if (chosen.reply === null) {
      const { wish } = chosen.call
      if (wish.kind !== 'get' && draw(1_000) < unknown * 1_000) {
        pending.push(wish)
        chosen.call.ended = { at: moment, how: outcomeUnknown }
        open.splice(open.indexOf(chosen), 1)
      } else {
        const [after, reply]: [string | null, Reply] = execute(wish, state)
        state = after
        chosen.reply = reply
      }
    } else {
      chosen.call.ended = { at: moment, how: { kind: 'answered', reply: chosen.reply } }
      open.splice(open.indexOf(chosen), 1)
      if (typeof chosen.reply.value === 'string') lastRead = chosen.reply.value
    }
  }
  return history
}

function drawWish(draw: (below: number) => number, index: number, lastRead: string | null): Wish {
  const kind = (['put', 'cas', 'cas', 'delete', 'get', 'get'] as const)[draw(6)] ?? 'get'
  const token = `v${index}`
  if (kind === 'put') return { kind, key: 'k', token }
  if (kind === 'delete') return { kind, key: 'k' }
  if (kind === 'get') return { kind, key: 'k', level: 'linearizable' }
  return { kind, key: 'k', token, expected: draw(4) === 0 ? null : lastRead, ifVersion: null }
}

function execute(wish: Wish, state: string | null): [string | null, Reply] {
  switch (wish.kind) {
    case 'put':
      return [wish.token, { decree: 0 }]
    case 'delete':
      return [null, { decree: 0, changed: state !== null }]
    case 'cas': {
      const changed = state === wish.expected
      const after = changed ? wish.token : state
      return [after, { decree: 0, changed, value: after }]
    }
    default:
      return [state, { decree: 0, value: state }]
  }
}
