import type { HeldDecree } from '@paxon/ledger'
import { nameOf } from '@paxon/synod'
import { mergedDecrees } from '../../src/backup/merged-decrees.ts'

/** `3=a` has passed as decree 3, `3=a*` was learnt, and `3=a@7` is a vote in ballot 7. */
function ledger(...held: string[]): HeldDecree[] {
  return held.map((text) => {
    const [, number, decree = '', learnt, round] = /^(\d+)=(\w+)(\*)?(?:@(\d+))?$/.exec(text) ?? []
    const by = { name: nameOf('alpha'), incarnation: 1 }
    return {
      number: Number(number),
      ballot: learnt === undefined ? { round: Number(round ?? 1), by } : null,
      decree: new TextEncoder().encode(decree),
      passed: learnt === undefined && round === undefined,
    }
  })
}

const merged = (after: number, ...ledgers: HeldDecree[][]): string[] =>
  [...mergedDecrees(ledgers, after)].map(
    ({ number, decree, hasPassed }) => `${number}=${new TextDecoder().decode(decree)}${hasPassed ? '' : '?'}`,
  )

test('what has passed wins over every vote, and the vote of the highest ballot over others', () => {
  expect(merged(0, ledger('1=a', '2=b@9', '3=c@4'), ledger('1=x@9', '2=b@2', '3=d@5'), ledger('3=e@1'))).toEqual([
    '1=a',
    '2=b?',
    '3=d?',
  ])
  expect(merged(0, ledger('1=x@9'), ledger('1=a*'))).toEqual(['1=a'])
  expect(merged(0, ledger('1=a*'), ledger('1=x@9'))).toEqual(['1=a'])
})

test('numbers come in their order, from after a snapshot on, and those that no ledger holds are left out', () => {
  expect(merged(2, ledger('1=a', '2=b', '3=c'), ledger('2=b', '7=d'), ledger())).toEqual(['3=c', '7=d'])
  expect(merged(7, ledger('1=a'))).toEqual([])
  expect(merged(0)).toEqual([])
})
