import * as fc from 'fast-check'
import { Bank } from '../../../testing/law/bank.ts'
import { bytesOf, jsonOf, textOf } from '../../../testing/law/helpers.ts'
import { joined } from '../src/encoding.ts'
import { callBody, defineLaw, type Law, limitBody, putBody, Refused, type State } from '../src/index.ts'

const MIB = 2 ** 20
type Work = (state: State) => unknown

const piecesOf = (law: Law) => law.snapshot() as Iterable<Uint8Array>
const saved = (law: Law): string => textOf(joined(piecesOf(law)))

/** A law whose command and question run any function. */
function setUp() {
  let next: Work = () => {}
  let decree = 0
  const logged: string[] = []
  const run = (state: State) => next(state)
  const defined = defineLaw({ name: 'any', commands: { run }, questions: { run } })
  const law = defined.makeLaw((name, error) => logged.push(`${name} ${error.name}`))
  const as = (send: () => Uint8Array) => (work: Work) => {
    next = work
    return jsonOf(send()) as { readonly result?: unknown; readonly wrote?: string }
  }
  const command = as(() => law.apply(callBody('command', 'run', []), ++decree, 10 * decree))
  const question = as(() => law.query(callBody('question', 'run', [])))
  /** The answer to a command that writes and then fails, which must leave the state as it was. */
  const failed = (work: Work) => {
    const before = saved(law)
    const answer = command((state) => {
      state.set('half', 'done')
      return work(state)
    })
    expect(saved(law)).toBe(before)
    return answer
  }
  return { law, logged, command, question, failed }
}

const throwing = (thrown: unknown) => () => {
  throw thrown
}
const THREW = { error: 'failed', why: "it threw an error, whose place is in the priests' logs" }

test('decrees, answers and snapshots keep their bytes, since ledgers and digests have them', () => {
  const law = Bank.makeLaw()
  const deposit = callBody('command', 'deposit', ['ada', 100])
  const texts = [
    deposit,
    law.apply(deposit, 3, 30),
    law.apply(callBody('command', 'transfer', ['ada', 'bob', 30]), 4, 40),
    law.apply(callBody('command', 'transfer', ['ada', 'bob', 71]), 5, 50),
    law.apply(putBody('a', 'b'), 6, 60),
    law.apply(limitBody(MIB), 7, 70),
    law.query(callBody('question', 'balance', ['bob'])),
    joined(piecesOf(law)),
  ].map(textOf)
  expect(texts).toMatchInlineSnapshot(`
[
  "{"command":"deposit","seal":"57b41239bb5cc00b","args":["ada",100]}",
  "{"wrote":"fa27988726b08307"}",
  "{"wrote":"2ac5bfbc074c5108","result":70}",
  "{"error":"refused","why":"not possible"}",
  "{"refused":"this law was made with defineLaw, so use citizen.law() or \\"parliament call\\""}",
  "{"limit":1048576,"used":410}",
  "{"wrote":"0000000000000000","result":30}",
  "["defineLaw 1",1048576,4,40]
["ada","70"]
["bob","30"]
",
]
`)
})

describe('a command that throws changes nothing and stops nobody', () => {
  test('a refusal has its text, also if it is of another copy of the package', async () => {
    const { failed, logged } = setUp()
    expect(failed(throwing(new Refused('no')))).toEqual({ error: 'refused', why: 'no' })
    expect(failed(throwing(new Refused('n'.repeat(3 * MIB))))).toEqual({ error: 'refused', why: 'n'.repeat(1_000) })
    await jest.isolateModulesAsync(async () => {
      const other = await import('../src/index.ts')
      expect(other.Refused).not.toBe(Refused)
      expect(failed(throwing(new other.Refused('no')))).toEqual({ error: 'refused', why: 'no' })
    })
    expect(logged).toEqual([])
  })

  const endless = (): number => endless() + 1
  const { proxy: revoked, revoke } = Proxy.revocable({}, {})
  revoke()
  test.each([
    ['an error of the engine', () => JSON.parse('{')],
    ['a stack overflow', endless],
    ['null', throwing(null)],
    ['what cannot be looked at', throwing(revoked)],
  ])('%s gets the fixed answer, and is logged', (_, work) => {
    const { failed, question, logged } = setUp()
    expect([failed(work), question(work)]).toEqual([THREW, THREW])
    expect(logged).toHaveLength(2)
  })

  test.each<[Work, object]>([
    [() => ({ at: [new Date(0)] }), { error: 'failed', why: 'its result is no JSON', path: ['at', 0] }],
    [() => 'é'.repeat(MIB / 2), { error: 'too large', why: 'its result has more than 1048576 bytes as JSON' }],
    [(state) => state.set('a', Number.NaN), { error: 'failed', why: 'the value of "a" is no JSON', path: [] }],
    [(state) => state.set('a', undefined), { error: 'failed', why: 'the value of "a" is no JSON', path: [] }],
    [(state) => state.set('a', 'x'.repeat(MIB)), { error: 'too large', why: expect.stringMatching(/value of "a"/) }],
    [(state) => state.set('k'.repeat(1_025), 1), { error: 'too large', why: expect.stringMatching(/the key "k/) }],
    [(state) => state.get(7 as never), { error: 'failed', why: 'a key must be a string, and one is number' }],
  ])('so does one with a wrong key, value or result: %#', (work, answer) => {
    expect(setUp().failed(work)).toEqual(answer)
  })
})

test('a result that is too large is never written, and has the same answer as one that is just too large', () => {
  const { question } = setUp()
  // Its JSON would be longer than the longest string.
  const huge = Array(2_000).fill('x'.repeat(MIB))
  expect(question(() => 'x'.repeat(MIB - 2))).toHaveProperty('result')
  expect(question(() => huge)).toEqual(question(() => '"'.repeat(MIB / 2)))
  expect(question(() => huge)).toMatchObject({ error: 'too large' })
  expect(question(() => [huge, Number.NaN])).toMatchObject({ error: 'failed', path: [1] })
})

test('undefined and null are different results', () => {
  const { command } = setUp()
  expect(command(() => {})).not.toHaveProperty('result')
  expect(command(() => null)).toHaveProperty('result', null)
})

describe('names', () => {
  const deposit = textOf(callBody('command', 'deposit', ['ada', 1]))
  const Later = defineLaw({ ...Bank, commands: { ...Bank.commands, gift: Bank.commands.deposit } })

  test.each([
    '{"command":"gift","args":["ada",1]}',
    deposit.replace('deposit', 'gift'),
    deposit.replace('deposit', 'constructor'),
    deposit.replace('["ada",1]', '"ada"'),
    deposit.replace('"ada"', `${'['.repeat(300)}${']'.repeat(300)}`),
    deposit.replace('1]', `${'1,'.repeat(1_000)}1]`),
    '{"op":"limit","bytes":5}',
    'null',
    '',
  ])('a decree by hand is refused, also once the law has gained its name: %#', (body) => {
    for (const law of [Bank.makeLaw(), Later.makeLaw()]) {
      expect(jsonOf(law.apply(bytesOf(body), 1, 0))).toHaveProperty('refused')
      expect(saved(law)).toBe(saved(Bank.makeLaw()))
    }
  })

  test('a law gives no answer to a command that another release of it has', () => {
    expect(() => Bank.makeLaw().apply(callBody('command', 'gift', ['ada', 1]), 1, 0)).toThrow(/no command gift/)
  })

  test.each(['constructor', '__proto__', 'deposit'])('%s is no question', (name) => {
    expect(jsonOf(Bank.makeLaw().query(callBody('question', name, [])))).toMatchObject({ error: 'bad call' })
  })

  test.each([
    [{ name: 'a' }, /needs commands/],
    [{ name: 'a', commands: { b: 1 } }, /commands\.b/],
    [{ name: 'a', commands: {}, queries: {} }, /not queries/],
    [{ name: 'a', commands: {}, questions: { toJSON() {} } }, /questions\.toJSON/],
  ])('a wrong definition is refused: %j', (definition, message) => {
    expect(() => defineLaw(definition as never)).toThrow(message)
  })
})

describe('nothing changes the state behind the back of the law', () => {
  test('not a value that was stored or read', () => {
    const { command, question } = setUp()
    command((state) => {
      const list = [1]
      state.set('a', list)
      list.push(2)
      for (const read of [state.get('a'), [...state][0]?.[1]]) (read as number[]).push(3)
    })
    expect(question((state) => state.get('a')).result).toEqual([1])
  })

  test('not a promise, whose rejection is handled', async () => {
    const { law, failed } = setUp()
    const before = saved(law)
    // This one comes first, since a rejection that nobody handles would end the test's process without a report.
    expect(failed(async () => 1)).toMatchObject({ error: 'failed' })
    const late = async (state: State) => state.set('late', await 1)
    for (const work of [late, (state: State) => ({ all: [late(state), late(state)] })]) {
      const catches = jest.spyOn(Promise.prototype, 'catch')
      expect(failed(work)).toMatchObject({ error: 'failed', why: 'its result is a promise, or has one' })
      const handled = [...catches.mock.contexts]
      catches.mockRestore()
      expect(handled).toHaveLength(work === late ? 1 : 2)
      for (const promise of handled) await expect(promise).rejects.toThrow(/after its command/)
    }
    expect(saved(law)).toBe(before)
  })

  test('not a state that was kept, also within a later command', () => {
    const { command, failed } = setUp()
    const uses: (() => unknown)[] = []
    command((state) => {
      state.set('a', 1)
      const loops = [state.keys(), state.keys()]
      uses.push(
        () => state.set('a', 2),
        () => state.delete('a'),
        () => state.get('a'),
        () => state.size,
        () => loops.pop()?.next(),
      )
    })
    for (const use of uses) {
      expect(use).toThrow(/after its command/)
      expect(failed(use)).toMatchObject({ error: 'failed' })
    }
  })

  test('not a question', () => {
    const { law, command, question } = setUp()
    command((state) => state.set('a', 1))
    const before = saved(law)
    for (const write of [(state: State) => state.set('a', 2), (state: State) => state.delete('a')])
      expect(question(write)).toEqual({ error: 'failed', why: 'a question cannot write' })
    expect(saved(law)).toBe(before)
  })
})

test('the answer has a checksum of what the command wrote', () => {
  const writes: Work[] = [
    () => {},
    (state) => state.set('a', 1),
    (state) => state.set('a', 2),
    (state) => state.set('b', 1),
    (state) => void state.delete('a'),
  ]
  const sums = () => writes.map((work) => setUp().command(work).wrote)
  expect(new Set(sums()).size).toBe(writes.length)
  expect(sums()).toEqual(sums())
})

describe('the memory limit', () => {
  const FULL = { error: 'failed', why: 'the state is full, since its memory limit is 1048576 bytes' }
  const large = 'x'.repeat(0.4 * MIB)

  test('is part of the state, holds for a command that catches its error, and lets the state shrink', () => {
    const first = setUp()
    for (const key of 'abcd') first.command((state) => state.set(key, large))
    expect(jsonOf(first.law.apply(limitBody(MIB), 9, 0))).toEqual({ limit: MIB, used: 4 * (large.length + 203) })
    const { law, command, failed } = setUp()
    law.restore(joined(piecesOf(first.law)))
    expect(failed(() => {})).toEqual(FULL)
    expect(command((state) => state.set('a', large.toUpperCase()))).toHaveProperty('wrote')
    for (const key of 'ab') expect(command((state) => state.delete(key)).result).toBe(true)
    const catching = (state: State) => {
      try {
        state.set('e', large)
      } catch {}
      return 'done'
    }
    expect(failed(catching)).toEqual(FULL)
    expect(command((state) => state.set('small', 1))).toHaveProperty('wrote')
  })

  test('is 128 MiB at first, and ends a command that would never end', () => {
    const endless = (state: State) => {
      for (let i = 0; ; i++) state.set(`${i}`, large)
    }
    expect(setUp().failed(endless)).toMatchObject({ why: expect.stringContaining(`${128 * MIB} bytes`) })
  })
})

test('a loop may write: it gets the keys that were there and still are, with their present values', () => {
  const { command } = setUp()
  const { result } = command((state) => {
    for (const key of ['b/3', 'a', 'b/1', 'c', 'b/2', '__proto__']) state.set(key, 0)
    const seen = []
    for (const entry of state.entries('b/')) {
      seen.push(entry)
      state.set(`${entry[0]}+`, 1)
      state.delete('b/2')
      state.set('b/3', 7)
    }
    return [seen, [...state.keys()], state.size, state.decree, state.time]
  })
  const seen = Object.entries({ 'b/1': 0, 'b/3': 7 })
  expect(result).toEqual([seen, ['__proto__', 'a', 'b/1', 'b/1+', 'b/3', 'b/3+', 'c'], 7, 1, 10])
})

test('the state is that of a Map, and each snapshot shows it as of its call', async () => {
  const range = fc.tuple(fc.nat(400), fc.nat(150), fc.boolean())
  const commands = fc.array(fc.tuple(fc.array(range, { maxLength: 3 }), fc.boolean()), { minLength: 10, maxLength: 20 })
  const inOrder = (map: Map<string, unknown>) => [...map].sort(([a], [b]) => (a < b ? -1 : 1))
  await fc.assert(
    fc.property(commands, (all) => {
      const { law, command } = setUp()
      const model = new Map<string, unknown>()
      const snapshots = all.map(([ranges, fails], value) => {
        const write = (map: Pick<State, 'set' | 'delete'>) => {
          for (const [from, count, sets] of ranges)
            for (let i = from; i < from + count; i++) sets ? map.set(`\ud800${i}`, value) : map.delete(`\ud800${i}`)
        }
        command((state) => {
          write(state)
          // A loop puts the writes into a tree before the command has succeeded.
          if (value % 2 === 0) expect([...state.keys()]).toHaveLength(state.size)
          if (fails) throw new Refused('no')
        })
        if (!fails) write(model)
        return { pieces: piecesOf(law), entries: inOrder(model) }
      })
      for (const { pieces, entries } of snapshots) {
        const [copy, bytes] = [setUp(), joined(pieces)]
        copy.law.restore(bytes)
        expect(JSON.stringify(copy.question((state) => [...state]).result)).toBe(JSON.stringify(entries))
        expect(copy.question((state) => state.size).result).toBe(entries.length)
        expect(saved(copy.law)).toBe(textOf(bytes))
      }
    }),
    { numRuns: 15 },
  )
})

test.each(['', '[["ada",70]]', '["defineLaw 1",1048576,0,0]\n["ada",70]\n'])('%j is no snapshot', (text) => {
  expect(() => Bank.makeLaw().restore(bytesOf(text))).toThrow(/not a snapshot of the law bank/)
})
