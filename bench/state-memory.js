// Measures how much heap the key-value store needs for a number of keys, leases and locks, beside what it counts
// against its limit.
// node --expose-gc bench/state-memory.js [VALUE_BYTES …]
import {
  ENTRY_BYTES,
  encodeEnvelope,
  KeyValueLaw,
  LawExecutor,
  leaseBody,
  limitBody,
  lockBody,
  putBody,
  readLimitAnswer,
  transactBody,
} from '@paxon/law'

if (globalThis.gc === undefined) {
  console.error('run it with node --expose-gc')
  process.exit(2)
}

const COUNTS = [100_000, 262_144, 300_000]
const sizes = process.argv.slice(2).map(Number)
const MIB = 1024 * 1024

function heapUsed() {
  globalThis.gc()
  return process.memoryUsage().heapUsed
}

/** Each key is written twice, as in a real parliament: from the bytes of a decree. */
const putKeys = (keys, valueBytes) => (propose) => {
  for (const round of ['a', 'b'])
    for (let i = 0; i < keys; i++) propose(putBody(`service/${i}`, round.repeat(valueBytes)))
}
const putExpiring = (keys) => (propose) => {
  for (let i = 0; i < keys; i++) propose(transactBody({ then: [{ put: `seen/${i}`, value: '1', ttlMs: 3e10 }] }))
}
const grantLeases = (count) => (propose) => {
  for (let i = 0; i < count; i++) propose(leaseBody(10_000))
}
/** Each with a lease of its own. */
const takeLocks = (count) => (propose) => {
  for (let i = 0; i < count; i++) {
    const lease = propose(leaseBody(10_000)).number
    propose(lockBody(`lock/${i}`, { lease, permits: 1, value: 'http://10.0.0.1:4000', wait: false }))
  }
}

/** The heap that a store needs after this, and what it counts. */
function measure(fill) {
  const before = heapUsed()
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: 4 })
  let number = 0
  const pass = (decree) => executor.apply(++number, decree)
  pass(encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
  const propose = (body) =>
    pass(encodeEnvelope({ kind: 'decree', session: 1, seq: number, acked: number - 1, time: number, body }))
  propose(limitBody(16 * 1024 * MIB))
  fill(propose)
  const { used } = readLimitAnswer(propose(limitBody(16 * 1024 * MIB)).bytes)
  const heap = heapUsed() - before
  return { heapMiB: Math.round(heap / MIB), countedMiB: Math.round(used / MIB), ratio: (heap / used).toFixed(2) }
}

const fills = (sizes.length === 0 ? [20, 100, 1_000] : sizes).flatMap((valueBytes) =>
  COUNTS.map((keys) => [`${keys} keys, values of ${valueBytes} bytes`, putKeys(keys, valueBytes)]),
)
fills.push(['300000 keys with a TTL', putExpiring(300_000)])
fills.push(['100000 leases', grantLeases(100_000)], ['100000 locks, with a lease each', takeLocks(100_000)])
const rows = {}
for (const [what, fill] of fills) {
  rows[what] = measure(fill)
  // Only then the store of this row can be collected.
  await new Promise((resolve) => setTimeout(resolve, 10))
}
console.table(rows)
console.log(`An entry counts with ${ENTRY_BYTES} bytes and its characters.`)
