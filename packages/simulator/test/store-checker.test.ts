import {
  CHAINS_LEVEL,
  chainedTransaction,
  encodeEnvelope,
  FINGERPRINT_CHARS,
  KeyValueLaw,
  LATEST_LEVEL,
  ONCE_ID_CHARS,
  putBody,
  withTag,
} from '@paxon/law'
import { StoreChecker } from '../src/checkers/store.ts'
import { Timeline } from '../src/checkers/timeline.ts'
import { Verdict } from '../src/outcome.ts'

const write = (seq: number, acked: number, body: Uint8Array) =>
  encodeEnvelope({ kind: 'decree', session: 1, seq, acked, time: 0, body })

test("a chained write may fail if a write that overtook it has acknowledged its predecessor's answer", () => {
  const verdict = new Verdict(() => {})
  const checker = new StoreChecker(new Timeline({ now: 0 }), CHAINS_LEVEL, 1, verdict)
  checker.check([
    encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }),
    write(1, 0, putBody('k', 'first')),
    write(3, 1, putBody('other', '')),
    write(2, 0, chainedTransaction({ if: [{ key: 'k', after: 1 }], then: [{ put: 'k', value: 'chained' }], else: [] })),
  ])
  expect([verdict.why, checker.model.keys.after(4, 'k')?.value]).toEqual([null, 'first'])
})

test('a snapshot that shows a later decree is noticed', () => {
  const whyOf = () => {
    const verdict = new Verdict(() => {})
    const tagged = (seq: number) =>
      withTag(putBody('k', `${seq}`), {
        id: `${seq}`.padEnd(ONCE_ID_CHARS, '_'),
        fingerprint: '_'.repeat(FINGERPRINT_CHARS),
      })
    new StoreChecker(new Timeline({ now: 0 }), LATEST_LEVEL, 1, verdict).check([
      encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }),
      ...Array.from({ length: 15 }, (_, i) => write(i + 1, i, tagged(i + 1))),
    ])
    return verdict.why
  }
  expect(whyOf()).toBeNull()
  const { snapshotInPieces } = KeyValueLaw.prototype
  using _late = jest.spyOn(KeyValueLaw.prototype, 'snapshotInPieces').mockImplementation(function* (this: KeyValueLaw) {
    yield* snapshotInPieces.call(this)
  })
  expect(whyOf()).toMatch(/snapshot of decree 11 changes/)
})
