import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import {
  encodeEnvelope,
  KeyValueLaw,
  LawExecutor,
  leaseBody,
  limitBody,
  lockBody,
  putBody,
  transactBody,
} from '@paxon/law'
import { entryOf, MIB } from '../measure.js'

/** @typedef {(pass: (body: Uint8Array) => number, n: number) => void} Add `pass` gives the number of its decree */

/** Each key is also overwritten, as in a real parliament. @param {number} bytes @returns {Add} */
const keysOf = (bytes) => (pass, n) => {
  for (const letter of 'ab') pass(putBody(`service/${n}`, letter.repeat(bytes)))
}

/** @type {Record<string, Add>} */
const ENTRIES = {
  'values-20': keysOf(20),
  'values-100': keysOf(100),
  'values-1000': keysOf(1_000),
  expiring: (pass, n) => pass(transactBody({ then: [{ put: `seen/${n}`, value: '1', ttlMs: 3e10 }] })),
  leases: (pass) => pass(leaseBody(10_000)),
  'leases-with-locks': (pass, n) =>
    pass(
      lockBody(`lock/${n}`, { lease: pass(leaseBody(10_000)), permits: 1, value: 'http://10.0.0.1:4000', wait: false }),
    ),
}

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: 'The heap that each of --size entries takes in the law alone, beside what the memory limit counts.',
  sides: ['serve'],
  cases: Object.keys(ENTRIES),
  full: { rounds: 1, size: 100_000 },
  tiny: { size: 2_000 },
  async measure(run) {
    const { size } = run.plan
    setFlagsFromString('--expose-gc')
    const collect = runInNewContext('gc')
    const heapUsed = () => {
      collect()
      return process.memoryUsage().heapUsed
    }
    await run.measureEach(async (_, name) => {
      // Only after a pause can the store of the last measurement be collected.
      await sleep(10)
      const before = heapUsed()
      const law = new KeyValueLaw()
      const executor = new LawExecutor(law, { seats: [], alpha: 1, level: 4 })
      executor.apply(1, encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
      let seq = 0
      const pass = (/** @type {Uint8Array} */ body) => {
        seq += 1
        executor.apply(seq + 1, encodeEnvelope({ kind: 'decree', session: 1, seq, acked: seq - 1, time: seq, body }))
        return seq + 1
      }
      pass(limitBody(16 * 1024 * MIB))
      for (let n = 0; n < size; n++) entryOf(ENTRIES, name)(pass, n)
      return {
        [`${name}: heap`]: [(heapUsed() - before) / size, 'bytes'],
        [`${name}: counted`]: [law.use.usedBytes / size, 'bytes'],
      }
    })
  },
}
