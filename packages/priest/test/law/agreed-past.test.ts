import { KeyValueLaw, LawExecutor } from '@paxon/law'
import { AgreedPast } from '../../src/law/agreed-past.ts'

test.each([
  ['the same answers only lags', true],
  ['other answers does not just lag', false],
])('a law that has not reached a pause and has given %s', (_, isRight) => {
  const past = new AgreedPast(new LawExecutor(new KeyValueLaw()), { digest: null, boundary: null }, 0)
  past.restored()
  past.apply(1, new Uint8Array(0))
  const own = past.digestAt(1)
  past.told({ digest: own && { ...own, ...(!isRight && { answers: '0'.repeat(16) }) }, boundary: null })
  past.told({ digest: null, boundary: { number: 5, snapshot: '0'.repeat(16) } })
  expect(past.halt).toMatchObject({ kind: 'needs a snapshot', onlyLags: isRight })
})

test('last answers that a law reproduces do not settle other ones for the same decree', () => {
  const past = new AgreedPast(new LawExecutor(new KeyValueLaw()), { digest: null, boundary: null }, 0)
  past.restored()
  past.apply(1, new Uint8Array(0))
  const own = past.digestAt(1) ?? undefined
  const other = own && { ...own, answers: '0'.repeat(16) }
  for (const owed of [other, own]) past.told({ digest: null, boundary: null, owed })
  expect(past.contradiction).toMatchObject({ from: other })
})
