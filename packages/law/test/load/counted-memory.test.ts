import { opening, petition } from '../../../../testing/law/helpers.ts'
import { memoryInUse } from '../../../../testing/memory.ts'
import {
  deleteBody,
  endBody,
  KeyValueLaw,
  LATEST_LEVEL,
  LawExecutor,
  leaseBody,
  lockBody,
  putBody,
} from '../../src/index.ts'

const KEYS = 40_000

/** The heap that is given back when this list is emptied. */
function heapOf(held: unknown[]): number {
  const before = memoryInUse().heapUsed
  held.length = 0
  return before - memoryInUse().heapUsed
}

function newStore() {
  const law = new KeyValueLaw()
  law.founded(LATEST_LEVEL)
  let number = 0
  const pass = (body: Uint8Array) => {
    number += 1
    law.apply(body, number)
    return number
  }
  return { law, pass }
}

/** Goes through all numbers below KEYS in an order that has no two neighbours in a row. */
const scattered = (i: number) => (i * 7_919) % KEYS

describe('copies keep about as much of the heap as is counted', () => {
  const { law, pass } = newStore()
  beforeAll(() => {
    for (let i = 0; i < KEYS; i++) pass(putBody(`key/${i}`, 'v'))
  })

  test.each<[string, (i: number) => void]>([
    ['scattered keys are overwritten', (i) => pass(putBody(`key/${scattered(i)}`, 'w'))],
    ['scattered keys are added', (i) => pass(putBody(`key/${scattered(i)}/new`, 'w'))],
    ['scattered keys are deleted', (i) => pass(deleteBody(`key/${scattered(i)}`))],
    [
      'locks are taken, and leases end',
      (i) => {
        const lease = pass(leaseBody(1_000))
        pass(lockBody(`lock/${scattered(i)}`, { lease, permits: 1, value: '', wait: false }))
        if (i % 2 === 0) pass(endBody(lease))
      },
    ],
  ])('while %s', (_, change) => {
    const copies: KeyValueLaw[] = []
    const before = law.replacedBytes
    for (let i = 0; i < 6_000; i++) {
      if (i % 30 === 0) copies.push(law.copy())
      change(i)
    }
    const share = heapOf(copies) / (law.replacedBytes - before)
    expect(share).toBeLessThan(1.1)
    expect(share).toBeGreaterThan(0.25)
  })
})

test('a long key is in the heap once', () => {
  const held = [newStore()]
  for (let i = 0; i < 5_000; i++) held[0]?.pass(putBody(`${i}`.padEnd(1_000, '.'), 'v'.repeat(20)))
  const counted = held[0]?.law.use.usedBytes ?? 0
  expect(heapOf(held) / counted).toBeLessThan(1.1)
})

test('answers that are never acknowledged take next to nothing of the heap', () => {
  const held = [new LawExecutor(new KeyValueLaw())]
  const pass = (decree: Uint8Array) => held[0]?.apply(held[0].number + 1, decree)
  for (let session = 1; session <= 50; session++) pass(opening())
  for (let session = 1; session <= 50; session++)
    for (let seq = 1; seq <= 1_000; seq++) pass(petition(session, seq, putBody('k', 'v')))
  expect(heapOf(held) / 50_000).toBeLessThan(20)
})
