import { hash } from 'node:crypto'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { KeyValueLaw, LATEST_LEVEL, putBody, withTag } from '@paxon/law'
import { MIB } from '../measure.js'

const PUTS_PER_SECOND = 2_000
const ACCOUNTS = ['billing', 'shop']

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about:
    'What the law alone keeps for 2,000 keyed puts a second by two accounts, after --size seconds of its own time.',
  sides: ['serve'],
  cases: ['records'],
  full: { rounds: 1, size: 700 },
  tiny: { size: 2 },
  async measure(run) {
    setFlagsFromString('--expose-gc')
    const collect = runInNewContext('gc')
    const memory = () => {
      collect()
      return process.memoryUsage()
    }
    await run.measureEach(async () => {
      const before = memory()
      const law = new KeyValueLaw()
      law.founded(LATEST_LEVEL)
      let [number, refused] = [0, 0]
      for (let second = 1; second <= run.plan.size; second++) {
        law.sweep(++number, 1_000 * second, false)
        for (let put = 0; put < PUTS_PER_SECOND; put++) {
          const tag = { id: hash('sha256', `${++number}`, 'base64url').slice(0, 16), fingerprint: 'ffffffff' }
          const answer = law.apply(withTag(putBody('k', 'v'), tag), number, 1_000 * second, ACCOUNTS[put % 2])
          if (Buffer.from(answer).includes('"refused"')) refused += 1
        }
      }
      const after = memory()
      return {
        refused: [refused, 'puts'],
        buffers: [(after.arrayBuffers - before.arrayBuffers) / MIB, 'MiB'],
        heap: [(after.heapUsed - before.heapUsed) / MIB, 'MiB'],
        snapshot: [law.snapshot().length / MIB, 'MiB'],
      }
    })
  },
}
