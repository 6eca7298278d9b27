import * as fc from 'fast-check'
import {
  bytesOf,
  CountingLaw,
  inquiry,
  OLIVE_DAY,
  opening,
  Parliament,
  petition,
  textOf,
} from '../../../../testing/law/helpers.ts'
import {
  BrokenLawError,
  deleteBody,
  encodeEnvelope,
  endBody,
  KeyValueLaw,
  type Law,
  LawExecutor,
  leaseBody,
  lockBody,
  putBody,
  type Restoring,
  transactBody,
} from '../../src/index.ts'

const joined = (pieces: Iterable<Uint8Array>): Uint8Array => new Uint8Array(Buffer.concat([...pieces]))

const FIRST = { seats: [{ name: 'a', incarnation: 1, birth: '1'.repeat(16), weight: 1 }], alpha: 3, level: 1 }
const LONG = 'x'.repeat(30_000)

/** Sessions 1 to 3 are open. Seqs are few, so that many petitions are retries. */
const anyDecree = fc.oneof(
  {
    weight: 12,
    arbitrary: fc
      .record({
        session: fc.integer({ min: 1, max: 4 }),
        seq: fc.integer({ min: 1, max: 30 }),
        acked: fc.constantFrom(0, 0, 0, 2, 9),
        time: fc.nat(1_000),
        key: fc.constantFrom('a', 'b', 'c', 'd', 'é', '😀'),
        value: fc.constantFrom('', 'v', 'w', LONG, null),
      })
      .map(({ session, seq, acked, time, key, value }) =>
        petition(session, seq, value === null ? deleteBody(key) : putBody(key, value), { acked, time }),
      ),
  },
  { weight: 1, arbitrary: fc.constantFrom(OLIVE_DAY, opening(5), inquiry(bytesOf('?')), bytesOf('unreadable')) },
  {
    weight: 1,
    arbitrary: fc
      .constantFrom('2'.repeat(16), '3'.repeat(16))
      .map((birth) => encodeEnvelope({ kind: 'readmit', name: 'a', birth })),
  },
  { weight: 1, arbitrary: fc.constantFrom(2, 3).map((level) => encodeEnvelope({ kind: 'raise', level })) },
  {
    weight: 6,
    arbitrary: fc
      .record({
        session: fc.integer({ min: 1, max: 3 }),
        seq: fc.integer({ min: 1, max: 30 }),
        lease: fc.integer({ min: 4, max: 20 }),
      })
      .chain(({ session, seq, lease }) =>
        fc
          .constantFrom(
            leaseBody(1_000),
            leaseBody(1_000),
            endBody(lease),
            putBody('a', 'leased', lease),
            lockBody('l', { lease, permits: 1, value: '', wait: true }),
            transactBody({ then: [{ put: 'b', value: 'leased', lease }, { deletePrefix: 'c' }] }),
          )
          .map((body) => petition(session, seq, body)),
      ),
  },
  {
    weight: 2,
    arbitrary: fc
      .tuple(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 4, max: 20 }))
      .map(([round, lease]) => encodeEnvelope({ kind: 'expire', ballot: [round, 'a', 1], leases: [lease, lease + 1] })),
  },
)
const manyDecrees = fc.array(anyDecree, { maxLength: 60 })

test('pieces that are drawn between later decrees are the snapshot of the call, and restore all answers', async () => {
  await fc.assert(
    fc.property(manyDecrees, manyDecrees, fc.integer({ min: 1, max: 9 }), (before, after, pause) => {
      const saved = new LawExecutor(new KeyValueLaw(), FIRST)
      const twin = new LawExecutor(new KeyValueLaw(), FIRST)
      const pass = (decree: Uint8Array) => {
        const outcome = saved.apply(saved.number + 1, decree)
        expect(outcome).toEqual(twin.apply(twin.number + 1, decree))
        return outcome
      }
      for (const decree of [opening(), opening(), opening(), ...before]) pass(decree)
      const expected = twin.snapshot()
      const pieces = saved.snapshotInPieces()[Symbol.iterator]()
      const drawn: Uint8Array[] = []
      const draw = () => {
        const { done, value } = pieces.next()
        if (done !== true) drawn.push(value)
        return done !== true
      }
      const outcomes = after.map((decree, i) => {
        if (i % pause === 0) draw()
        return pass(decree)
      })
      while (draw());
      expect(Buffer.compare(joined(drawn), expected)).toBe(0)

      const restored = new LawExecutor(new KeyValueLaw(), FIRST)
      restored.restore(joined(drawn))
      expect(after.map((decree) => restored.apply(restored.number + 1, decree))).toEqual(outcomes)
      expect(restored.digest).toBe(saved.digest)
      expect(Buffer.compare(restored.snapshot(), saved.snapshot())).toBe(0)
    }),
    { numRuns: 150 },
  )
})

/** Gives the bytes in pieces of these sizes in turn, all in one buffer, which is wiped after each. */
function addInPieces(restoring: Restoring, bytes: Uint8Array, sizes: readonly number[]): void {
  // Unlike that of other arrays, the `slice` of a Buffer makes no copy.
  const buffer = Buffer.alloc(Math.max(...sizes))
  for (let [at, count] = [0, 0]; at < bytes.length; count++) {
    const piece = bytes.subarray(at, at + (sizes[count % sizes.length] ?? 1))
    buffer.set(piece)
    restoring.add(buffer.subarray(0, piece.length))
    buffer.fill(0xff)
    at += piece.length
  }
}

test('a state that is restored in pieces of any size is the same, and nothing changes before the last', async () => {
  const anySizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 10, max: 70_000 })), {
    minLength: 1,
  })
  await fc.assert(
    fc.property(manyDecrees, manyDecrees, anySizes, (before, after, sizes) => {
      const saved = new LawExecutor(new KeyValueLaw(), FIRST)
      for (const decree of [opening(), opening(), opening(), ...before]) saved.apply(saved.number + 1, decree)
      const snapshot = saved.snapshot()
      const restored = new LawExecutor(new KeyValueLaw(), FIRST)
      const first = restored.snapshot()
      const restoring = restored.restoreInPieces(snapshot.length)
      addInPieces(restoring, snapshot, sizes)
      expect(Buffer.compare(restored.snapshot(), first)).toBe(0)
      restoring.finish()
      expect(Buffer.compare(restored.snapshot(), snapshot)).toBe(0)
      for (const decree of after)
        expect(restored.apply(restored.number + 1, decree)).toEqual(saved.apply(saved.number + 1, decree))
      expect(Buffer.compare(restored.snapshot(), saved.snapshot())).toBe(0)
    }),
    { numRuns: 60 },
  )
})

test('pieces that end within the head or within a line are refused, and change nothing', () => {
  const parliament = new Parliament(new KeyValueLaw())
  parliament.pass(opening())
  parliament.pass(petition(1, 1, putBody('é', '😀')))
  const snapshot = parliament.executor.snapshot()
  for (let length = 0; length < snapshot.length; length++) {
    // Only the digest of the file can tell that whole lines are missing.
    if (textOf(snapshot.subarray(length - 2, length)) === ']\n') continue
    const executor = new LawExecutor(new KeyValueLaw())
    const first = executor.snapshot()
    const restoring = executor.restoreInPieces(length)
    addInPieces(restoring, snapshot.subarray(0, length), [3])
    expect(() => restoring.finish()).toThrow(RangeError)
    expect(executor.snapshot()).toEqual(first)
  }
})

test('a large state comes in pieces of some 64 KiB', () => {
  const parliament = new Parliament(new KeyValueLaw())
  parliament.pass(opening())
  for (let seq = 1; seq <= 5_000; seq++)
    parliament.pass(petition(1, seq, putBody(`key ${seq}`, 'v'.repeat(100)), { acked: seq - 1 }))
  const sizes = [...parliament.executor.snapshotInPieces()].map(({ length }) => length)
  expect(sizes.length).toBeGreaterThan(9)
  expect(Math.max(...sizes)).toBeLessThan(66_000)
})

describe('a law of a user', () => {
  /** Counts, and writes the count digit by digit in the same buffer. */
  class DigitsLaw implements Law {
    readonly name = 'digits'
    readonly version = 1
    count = 0

    apply(): Uint8Array {
      this.count += 1
      return bytesOf('')
    }

    query(): Uint8Array {
      return bytesOf('')
    }

    restore(snapshot: Uint8Array): void {
      this.count = Number(textOf(snapshot))
    }

    *snapshot(): Generator<Uint8Array, undefined> {
      const { count } = this
      const buffer = new Uint8Array(1)
      for (const digit of String(count)) {
        buffer.set(bytesOf(digit))
        yield buffer
      }
    }
  }

  test('may give its snapshot in pieces, with the state as of the call', () => {
    const parliament = new Parliament(new DigitsLaw())
    parliament.pass(opening())
    for (let seq = 1; seq <= 123; seq++) parliament.pass(petition(1, seq, 'a', { acked: seq - 1 }))
    const expected = parliament.executor.snapshot()
    const pieces = parliament.executor.snapshotInPieces()
    parliament.pass(petition(1, 124, 'b', { acked: 123 }))
    const snapshot = joined(pieces)
    expect(snapshot).toEqual(new Uint8Array(expected))
    expect(textOf(snapshot.slice(-3))).toBe('123')
    const law = new DigitsLaw()
    new LawExecutor(law).restore(snapshot)
    expect(law.count).toBe(123)
  })

  test.each([DigitsLaw, class extends KeyValueLaw {}, KeyValueLaw])(
    'gets its state in one call, as any own restore does',
    (Own) => {
      const saved = new Parliament(new Own())
      saved.pass(opening())
      for (let seq = 1; seq <= 12; seq++) saved.pass(petition(1, seq, putBody(`k${seq}`, 'v'), { acked: seq - 1 }))
      const snapshot = saved.executor.snapshot()
      const law = new Own()
      const restore = jest.spyOn(law, 'restore')
      const executor = new LawExecutor(law)
      const restoring = executor.restoreInPieces(snapshot.length)
      addInPieces(restoring, snapshot, [5])
      restoring.finish()
      expect(restore).toHaveBeenCalledTimes(1)
      expect(executor.snapshot()).toEqual(snapshot)
    },
  )

  test('may wrap the restore of the built-in law on its prototype, as tracing does', () => {
    const snapshot = new Parliament(new KeyValueLaw()).executor.snapshot()
    const restoring = new LawExecutor(new KeyValueLaw()).restoreInPieces(snapshot.length)
    const restore = jest.spyOn(KeyValueLaw.prototype, 'restore')
    try {
      restoring.add(snapshot)
      restoring.finish()
      expect(restore).toHaveBeenCalledTimes(1)
    } finally {
      restore.mockRestore()
    }
  })

  test('may give a single buffer that it writes into later', () => {
    const state = bytesOf('0')
    const law = Object.assign(new CountingLaw(), { snapshot: () => state })
    const pieces = new LawExecutor(law).snapshotInPieces()
    state.set(bytesOf('1'))
    expect(textOf(joined(pieces)).at(-1)).toBe('0')
  })

  test.each<[string, () => unknown, string]>([
    ['a text', () => 'text', 'gave a snapshot that is not a Uint8Array'],
    ['numbers', () => [1, 2], 'gave a piece of a snapshot that is not a Uint8Array'],
    ['promises', () => [Promise.reject(new Error('later'))], 'gave a piece of a snapshot that is not a Uint8Array'],
    ['a number after bytes', () => [bytesOf('0'), 1], 'gave a piece of a snapshot that is not a Uint8Array'],
  ])('is broken if it gives %s', (_, snapshot, message) => {
    const { executor } = new Parliament(Object.assign(new CountingLaw(), { snapshot }) as CountingLaw)
    executor.apply(1, OLIVE_DAY)
    expect(() => executor.snapshot()).toThrow(`the law counting (version 1) ${message} at decree 1`)
    expect(() => executor.apply(2, OLIVE_DAY)).toThrow(BrokenLawError)
  })
})
