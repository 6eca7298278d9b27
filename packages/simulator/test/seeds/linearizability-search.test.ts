import { keyIsLinearizable, linearizable } from '../../src/checkers/linearizability.ts'
import type { Call, Wish } from '../../src/world/history.ts'
import { drawn, outcomeUnknown, registerHistory } from './register-history.ts'

describe('the search for a linear order', () => {
  it('agrees with trying all orders', () => {
    const draw = drawn(7)
    const wrong = Array.from({ length: 400 }, () => {
      const calls = Array.from({ length: 5 }, (_, place) => {
        const began = draw(8)
        const writes = draw(2) === 0
        const value = writes ? draw(3) : draw(5)
        return {
          began,
          ended: draw(3) === 0 ? Number.POSITIVE_INFINITY : began + 1 + draw(4),
          position: draw(9),
          kind: writes ? `write ${value}` : `read ${value} ${place}`,
          isReadOnly: !writes,
          isTooLate: () => false,
          apply: (state: number) => (writes ? value : state === value ? state : undefined),
        }
      })
      const naive = someOrder(calls, 0)
      expect(linearizable(calls, 0)).toBe(naive ? 'yes' : 'no')
      return naive ? [] : [1]
    }).flat()
    expect(wrong.length).toBeGreaterThan(50)
    expect(wrong.length).toBeLessThan(350)
  })

  it('agrees with trying all orders for registers with cas, deletes and unknown outcomes', () => {
    const draw = drawn(11)
    let wrong = 0
    for (let round = 0; round < 1_000; round++) {
      const history = registerHistory(draw, { calls: 6, citizens: 3, unknown: 0.4 })
      const calls =
        round % 2 === 0 ? history : history.map((call) => (draw(3) === 0 ? withWrongAnswer(call, draw) : call))
      const naive = someRegister(calls, null)
      if (round % 2 === 0) expect(naive).toBe(true)
      expect(keyIsLinearizable(calls, new Map())).toBe(naive ? 'yes' : 'no')
      if (!naive) wrong += 1
    }
    expect(wrong).toBeGreaterThan(150)
  })

  it('agrees with trying all orders for counters with unknown outcomes', () => {
    const draw = drawn(13)
    const found = { yes: 0, no: 0 }
    for (let round = 0; round < 1_000; round++) {
      // In every fourth round the counter may also fall, so that it can return to an earlier total.
      const lowest = round % 4 === 0 ? -2 : 1
      const calls = Array.from({ length: 6 }, (_, place): Call => {
        const began = draw(10)
        const adds = draw(4) > 0
        const wish: Wish = adds
          ? { kind: 'add', key: 'n', amount: lowest + draw(4), token: `${place}` }
          : { kind: 'total', key: 'n', level: 'linearizable' }
        const isKnown = !adds || draw(5) === 0
        const reply = { decree: draw(9), value: draw(5) }
        const ended = { at: began + 1 + draw(6), how: isKnown ? { kind: 'answered' as const, reply } : outcomeUnknown }
        return { wish, by: 'c', began, seen: 0, ended }
      })
      const answer = someCounter(calls, 0) ? 'yes' : 'no'
      expect(keyIsLinearizable(calls, new Map(calls.map((_, place) => [`${place}`, draw(9)])))).toBe(answer)
      found[answer] += 1
    }
    expect(Math.min(found.yes, found.no)).toBeGreaterThan(100)
  })

  it('is undecided after a short time if a counter has too many possible sums', () => {
    const amounts = Array.from({ length: 200 }, (_, place) => 1 + ((place * 37) % 211))
    const lost = amounts.map((amount, place): Call => {
      const wish: Wish = { kind: 'add', key: 'n', amount, token: `${place}` }
      return { wish, by: 'c', began: place, seen: 0, ended: { at: place + 0.5, how: outcomeUnknown } }
    })
    const totals = [5_000, 10_000, 9_999].map((value, place): Call => {
      const wish: Wish = { kind: 'total', key: 'n', level: 'linearizable' }
      const at = 300 + 2 * place
      return {
        wish,
        by: 'c',
        began: at,
        seen: 0,
        ended: { at: at + 1, how: { kind: 'answered', reply: { decree: 0, value } } },
      }
    })
    expect(keyIsLinearizable([...lost, ...totals], new Map())).toBe('undecided')
  })

  it('is undecided once it reaches its limit', () => {
    const writes = Array.from({ length: 40 }, (_, place) => ({
      began: 0,
      ended: Number.POSITIVE_INFINITY,
      position: place,
      kind: `${place}`,
      isReadOnly: false,
      apply: () => place,
      isTooLate: () => false,
    }))
    const reads = Array.from({ length: 40 }, (_, place) => ({
      ...{ began: 1, ended: 2, position: place, kind: '', isReadOnly: true },
      apply: (state: number) => (state === place ? state : undefined),
      isTooLate: () => false,
    }))
    const impossible = {
      began: 1,
      ended: 2,
      position: 99,
      kind: '',
      isReadOnly: true,
      apply: () => undefined,
      isTooLate: () => false,
    }
    expect(linearizable([...writes, ...reads, impossible], 99, 5_000)).toBe('undecided')
  })

  describe('for 24,000 calls on 20 keys, with 5 % unknown outcomes', () => {
    const draw = drawn(23)
    const histories = Array.from({ length: 20 }, () =>
      registerHistory(draw, { calls: 1_200, citizens: 8, unknown: 0.05 }),
    )

    it('finds an order without knowing the order of the decrees', () => {
      for (const history of histories) expect(keyIsLinearizable(history, new Map())).toBe('yes')
      expect(histories.flat().filter(({ ended }) => ended?.how.kind === 'unknown').length).toBeGreaterThan(600)
    })

    it('finds that there is no order if one answer is wrong', () => {
      for (const history of histories.slice(0, 8)) {
        const stale = history.findLastIndex(
          ({ wish, ended }) => wish.kind === 'get' && ended?.how.kind === 'answered' && ended.how.reply.value !== null,
        )
        const first = history.find(({ wish, ended }) => wish.kind === 'put' && ended?.how.kind === 'answered')
        const value = first?.wish.kind === 'put' ? first.wish.token : ''
        const lie = history.map((call, place) => (place === stale ? answeredWith(call, value) : call))
        expect(keyIsLinearizable(lie, new Map())).toBe('no')
      }
    })
  })
})

const answeredWith = (call: Call, value: string | null): Call => ({
  ...call,
  ended: call.ended && { at: call.ended.at, how: { kind: 'answered', reply: { decree: 0, value } } },
})

/** The same call with another answer. */
function withWrongAnswer(call: Call, draw: (below: number) => number): Call {
  const { wish, ended } = call
  if (ended === null || ended.how.kind !== 'answered') return call
  const { reply } = ended.how
  if (wish.kind === 'get') return answeredWith(call, draw(2) === 0 ? null : `v${draw(6)}`)
  if (reply.changed !== undefined)
    return { ...call, ended: { at: ended.at, how: { kind: 'answered', reply: { ...reply, changed: !reply.changed } } } }
  return { ...call, ended: { at: ended.at, how: outcomeUnknown } }
}

interface Timed {
  readonly began: number
  readonly ended: number
  readonly apply: (state: number) => number | undefined
}

/** Tries all orders of all subsets that contain every call that ended. */
function someOrder(left: readonly Timed[], state: number): boolean {
  if (left.every(({ ended }) => ended === Number.POSITIVE_INFINITY)) return true
  return left.some((call) => {
    const others = left.filter((other) => other !== call)
    if (others.some((other) => other.ended < call.began)) return false
    const after = call.apply(state)
    return after !== undefined && someOrder(others, after)
  })
}

const endOf = ({ ended }: Call): number => (ended?.how.kind === 'answered' ? ended.at : Number.POSITIVE_INFINITY)

/** The same for a register, from the meaning of each call. */
function someRegister(left: readonly Call[], state: string | null): boolean {
  if (left.every((call) => endOf(call) === Number.POSITIVE_INFINITY)) return true
  return left.some((call) => {
    const others = left.filter((other) => other !== call)
    if (others.some((other) => endOf(other) < call.began)) return false
    const after = effectOf(call.wish, state)
    const reply = call.ended?.how.kind === 'answered' ? call.ended.how.reply : null
    if (reply?.value !== undefined && reply.value !== after) return false
    const changed = call.wish.kind === 'cas' ? state === call.wish.expected : state !== null
    if (reply?.changed !== undefined && reply.changed !== changed) return false
    return someRegister(others, after)
  })
}

/** The same for a counter. */
function someCounter(left: readonly Call[], state: number): boolean {
  if (left.every((call) => endOf(call) === Number.POSITIVE_INFINITY)) return true
  return left.some((call) => {
    const others = left.filter((other) => other !== call)
    if (others.some((other) => endOf(other) < call.began)) return false
    const after = call.wish.kind === 'add' ? state + call.wish.amount : state
    const reply = call.ended?.how.kind === 'answered' ? call.ended.how.reply : null
    return (reply === null || reply.value === after) && someCounter(others, after)
  })
}

function effectOf(wish: Wish, state: string | null): string | null {
  if (wish.kind === 'put') return wish.token
  if (wish.kind === 'delete') return null
  return wish.kind === 'cas' && wish.expected === state ? wish.token : state
}
