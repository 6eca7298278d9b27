import { CHAINS_LEVEL, chainedTransaction, encodeEnvelope, putBody } from '@paxon/law'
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
