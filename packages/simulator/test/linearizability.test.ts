import { ParliamentError } from '@paxon/wire'
import { keyIsLinearizable } from '../src/checkers/linearizability.ts'
import type { Call, Ended, Reply, Wish } from '../src/world/history.ts'

const answered = (reply: Omit<Reply, 'decree'>): Ended => ({ kind: 'answered', reply: { decree: 0, ...reply } })
const unknown: Ended = { kind: 'unknown', error: new ParliamentError('OUTCOME_UNKNOWN', 'no answer came') }
const none: Ended = { kind: 'none', error: new ParliamentError('NO_PRESIDENT', 'nothing was proposed') }

const call = (began: number, at: number, wish: Wish, how: Ended): Call => ({
  wish,
  by: 'c1',
  began,
  seen: 0,
  ended: { at, how },
})
const put = (began: number, at: number, token: string, how: Ended = answered({})): Call =>
  call(began, at, { kind: 'put', key: 'k', token }, how)
const get = (began: number, at: number, value: string | null, level: 'linearizable' | 'local' = 'linearizable'): Call =>
  call(began, at, { kind: 'get', key: 'k', level }, answered({ value }))
const cas = (began: number, at: number, expected: string | null, token: string, how: Ended): Call =>
  call(began, at, { kind: 'cas', key: 'k', token, expected, ifVersion: null }, how)
const del = (began: number, at: number, how: Ended): Call => call(began, at, { kind: 'delete', key: 'k' }, how)
const add = (began: number, at: number, amount: number, how: Ended): Call =>
  call(began, at, { kind: 'add', key: 'n', amount, token: `${began}` }, how)
const total = (began: number, at: number, value: number, decree = 0): Call =>
  call(began, at, { kind: 'total', key: 'n', level: 'linearizable' }, { kind: 'answered', reply: { decree, value } })

const check = (...calls: Call[]) => keyIsLinearizable(calls, new Map())

describe('a history of a register is linearizable:', () => {
  it.each<[string, Call[]]>([
    ['no calls', []],
    [
      'calls that do not overlap',
      [put(1, 2, 'a'), get(3, 4, 'a'), del(5, 6, answered({ changed: true })), get(7, 8, null)],
    ],
    ['a get during a put reads the old value', [put(1, 2, 'a'), put(3, 6, 'b'), get(4, 5, 'a')]],
    ['a get during a put reads the new value', [put(1, 2, 'a'), put(3, 6, 'b'), get(4, 5, 'b')]],
    ['a get shows the order of two overlapping puts', [put(1, 4, 'a'), put(2, 3, 'b'), get(5, 6, 'a')]],
    ['an unknown put that took effect', [put(1, 2, 'a', unknown), get(3, 4, 'a')]],
    ['an unknown put that took effect late', [put(1, 2, 'a', unknown), get(3, 4, null), get(5, 6, 'a')]],
    ['an unknown put that never took effect', [put(1, 2, 'a', unknown), get(3, 4, null)]],
    ['an unknown delete', [put(1, 2, 'a'), del(3, 4, unknown), get(5, 6, 'a'), get(7, 8, null)]],
    [
      'unknown puts that nobody read, and as many deletes that found something',
      [
        put(1, 2, 'a', unknown),
        put(3, 4, 'b', unknown),
        del(5, 6, answered({ changed: true })),
        del(7, 8, answered({ changed: true })),
      ],
    ],
    [
      'an unknown cas that took effect, and a cas of its value',
      [
        put(1, 2, 'a'),
        cas(3, 4, 'a', 'b', unknown),
        get(5, 6, 'a'),
        cas(7, 8, 'b', 'c', answered({ changed: true, value: 'c' })),
      ],
    ],
    ['an unknown cas that never matched', [put(1, 2, 'a'), cas(3, 4, 'z', 'b', unknown), get(5, 6, 'a')]],
    ['a cas that matched', [cas(1, 2, null, 'a', answered({ changed: true, value: 'a' })), get(3, 4, 'a')]],
    [
      'a cas that did not match',
      [put(1, 2, 'a'), cas(3, 4, 'z', 'b', answered({ changed: false, value: 'a' })), get(5, 6, 'a')],
    ],
    ['a local get reads an old value', [put(1, 2, 'a'), put(3, 4, 'b'), get(5, 6, 'a', 'local')]],
    ['a put without effect', [put(1, 2, 'a'), put(3, 4, 'b', none), get(5, 6, 'a')]],
    [
      'only an unknown cas shows that an unknown put took effect, and somebody read the value of the cas (seed 5066)',
      [put(1, 2, 'a', unknown), cas(3, 4, 'a', 'b', unknown), get(5, 6, 'b')],
    ],
    [
      'a put that nobody read replaces a value, and a delete follows',
      [put(1, 2, 'a'), put(3, 4, 'b', unknown), del(5, 6, answered({ changed: true })), get(7, 8, null)],
    ],
    [
      'a cas that nobody read writes an absent key, and a delete finds it',
      [cas(1, 2, null, 'a', unknown), get(3, 4, null), del(5, 6, answered({ changed: true }))],
    ],
    [
      'an unknown put shows only through two unknown cas in turn',
      [put(1, 2, 'a', unknown), cas(3, 4, 'b', 'c', unknown), cas(5, 6, 'a', 'b', unknown), get(7, 8, 'c')],
    ],
  ])('%s', (_name, calls) => expect(check(...calls)).toBe('yes'))
})

describe('a history of a register is not linearizable:', () => {
  it.each<[string, Call[]]>([
    ['a stale get', [put(1, 2, 'a'), put(3, 4, 'b'), get(5, 6, 'a')]],
    ['a lost put', [put(1, 2, 'a'), get(3, 4, null)]],
    ['a value that nobody wrote', [get(1, 2, 'a')]],
    ['a value is read before it was written', [get(1, 2, 'a'), put(3, 4, 'a')]],
    [
      'a get reads the new value, and a later one the old value',
      [put(1, 2, 'a'), put(3, 8, 'b'), get(4, 5, 'b'), get(6, 7, 'a')],
    ],
    ['an unknown put is undone', [put(1, 2, 'a'), put(3, 4, 'b', unknown), get(5, 6, 'b'), get(7, 8, 'a')]],
    ['an unknown put took effect before it began', [get(1, 2, 'a'), put(3, 4, 'a', unknown)]],
    ['a put that failed without effect had one', [put(1, 2, 'a', none), get(3, 4, 'a')]],
    [
      'a cas matched a value that was not there',
      [put(1, 2, 'a'), cas(3, 4, 'z', 'b', answered({ changed: true, value: 'b' }))],
    ],
    ['a cas that should have matched', [put(1, 2, 'a'), cas(3, 4, 'a', 'b', answered({ changed: false, value: 'a' }))]],
    [
      'two cas matched the same value',
      [
        put(1, 2, 'a'),
        cas(3, 6, 'a', 'b', answered({ changed: true, value: 'b' })),
        cas(4, 5, 'a', 'c', answered({ changed: true, value: 'c' })),
      ],
    ],
    ['a delete found something where nothing was', [del(1, 2, answered({ changed: true }))]],
    ['a delete is undone', [put(1, 2, 'a'), del(3, 4, answered({ changed: true })), get(5, 6, 'a')]],
    ['a put is executed twice', [put(1, 2, 'a'), put(3, 4, 'b'), get(5, 6, 'b'), get(7, 8, 'a')]],
    [
      'a put is executed again after a delete',
      [put(1, 2, 'a'), del(3, 4, answered({ changed: true })), put(5, 6, 'b'), get(7, 8, 'a')],
    ],
    [
      'one unknown delete took effect twice',
      [put(1, 2, 'a'), del(3, 4, unknown), get(5, 6, null), put(7, 8, 'b'), get(9, 10, null)],
    ],
    [
      'two deletes found something, but only one unknown put came before them',
      [put(1, 2, 'a', unknown), del(3, 4, answered({ changed: true })), del(5, 6, answered({ changed: true }))],
    ],
    [
      'two deletes found something after a put and a cas, but the cas can only have replaced the value',
      [
        put(1, 2, 'a'),
        cas(3, 4, 'a', 'b', unknown),
        del(5, 6, answered({ changed: true })),
        del(7, 8, answered({ changed: true })),
      ],
    ],
    [
      'three deletes found something, but only two unknown writes came before them',
      [
        put(1, 2, 'a', unknown),
        cas(3, 4, null, 'b', unknown),
        del(5, 6, answered({ changed: true })),
        del(7, 8, answered({ changed: true })),
        del(9, 10, answered({ changed: true })),
      ],
    ],
    [
      'an unknown cas matched a value that was not there',
      [put(1, 2, 'a'), cas(3, 4, 'z', 'b', unknown), get(5, 6, 'b')],
    ],
    [
      'an unknown cas took effect, and then the old value came back',
      [put(1, 2, 'a'), get(3, 4, 'a'), cas(5, 6, 'a', 'b', unknown), get(7, 8, 'a'), get(9, 10, 'b'), get(11, 12, 'a')],
    ],
    [
      'an unknown cas matched the value of a put that began later',
      [cas(1, 2, 'a', 'b', unknown), get(3, 4, 'b'), put(5, 6, 'a', unknown)],
    ],
    ['a cas that failed without effect had one', [put(1, 2, 'a'), cas(3, 4, 'a', 'b', none), get(5, 6, 'b')]],
    ['a delete that failed without effect had one', [put(1, 2, 'a'), del(3, 4, none), get(5, 6, null)]],
    ['a delete found nothing where something was', [put(1, 2, 'a'), del(3, 4, answered({ changed: false }))]],
  ])('%s', (_name, calls) => expect(check(...calls)).toBe('no'))
})

describe('a history of a counter', () => {
  it('is linearizable if each addition counts once', () => {
    expect(check(add(1, 4, 2, answered({ value: 5 })), add(2, 3, 3, answered({ value: 3 })), total(5, 6, 5))).toBe(
      'yes',
    )
    expect(check(add(1, 2, 2, unknown), total(3, 4, 0), total(5, 6, 2))).toBe('yes')
  })

  it('is not linearizable if an addition counts twice', () => {
    expect(check(add(1, 2, 2, answered({ value: 2 })), total(3, 4, 4))).toBe('no')
    expect(check(add(1, 2, 2, unknown), total(3, 4, 2), total(5, 6, 4))).toBe('no')
  })

  it('is not linearizable if two additions have the same total as their answer', () => {
    expect(check(add(1, 4, 2, answered({ value: 2 })), add(2, 3, 2, answered({ value: 2 })))).toBe('no')
  })

  describe('with 45 unknown additions of nine amounts (seed 9112380)', () => {
    const unanswered = Array.from({ length: 45 }, (_, i) => add(2 * i, 2 * i + 1, 1 + (i % 9), unknown))
    const totals = [20, 45, 50, 60].map((value, i) => total(100 + 2 * i, 101 + 2 * i, value))

    it('is linearizable if some of them add up to each total', () => {
      expect(check(...unanswered, ...totals)).toBe('yes')
    })

    it('is not linearizable if a total falls', () => {
      expect(check(...unanswered, ...totals, total(200, 201, 59))).toBe('no')
    })

    it('is not linearizable if a total exceeds their sum', () => {
      expect(check(...unanswered.slice(0, 18), ...totals, total(200, 201, 90))).toBe('yes')
      expect(check(...unanswered.slice(0, 18), ...totals, total(200, 201, 91))).toBe('no')
    })

    it('is judged quickly for any number of them if the order of the decrees is known', () => {
      const many = Array.from({ length: 400 }, (_, i) => add(2 * i, 2 * i + 1, 1 + ((i * 37) % 211), unknown))
      let sum = 0
      const executedAs = new Map<string, number>()
      const totals = many.flatMap(({ wish }, i) => {
        if (i % 2 === 1 || wish.kind !== 'add') return []
        sum += wish.amount
        executedAs.set(wish.token, 4 * i)
        return i % 40 === 0 ? [total(1_000 + 2 * i, 1_001 + 2 * i, sum, 4 * i + 1)] : []
      })
      expect(keyIsLinearizable([...many, ...totals], executedAs)).toBe('yes')
    })
  })
})
