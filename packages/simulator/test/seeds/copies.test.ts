import { PeerAddressBook } from '../../../priest/src/god/address-book.js'
import { KnownBatches } from '../../../priest/src/peer-hello.js'
import { PeerProgress } from '../../../priest/src/peer-progress.js'
import { drawPlan, simulateCopies } from '../../src/index.js'

afterEach(() => jest.restoreAllMocks())

const seedsWith = (priests: number): number[] =>
  Array.from({ length: 40 }, (_, i) => i + 1).filter((seed) => drawPlan(seed).priests.length === priests)
const [THREE = 0] = seedsWith(3)

test.each([3, 5].flatMap((priests) => seedsWith(priests).slice(0, 2)))('seed %d is clean', async (seed) => {
  const lines: string[] = []
  const { why } = await simulateCopies({ seed, onLine: (line) => lines.push(line) })
  expect(why).toBeNull()
  expect(lines.filter((line) => / is reverted, | moves to /.test(line))).toHaveLength(3)
})

test('a revert finds followers that do not report to each other', async () => {
  const { received } = PeerProgress.prototype
  jest.spyOn(PeerProgress.prototype, 'received').mockImplementation(function (this: PeerProgress, from, message) {
    if (message.type !== 'BeatAnswer' || message.beat > 0) received.call(this, from, message)
  })
  expect((await simulateCopies({ seed: THREE })).why).toMatch(/from an old copy/)
})

test('a revert finds priests that forget the reports when they lose power', async () => {
  jest.spyOn(KnownBatches.prototype, 'remember').mockImplementation(() => {})
  expect((await simulateCopies({ seed: THREE })).why).toMatch(/from an old copy/)
})

test('a clone finds peers that do not say where its original has moved', async () => {
  jest.spyOn(PeerAddressBook.prototype, 'citizensUrls', 'get').mockReturnValue(new Map())
  expect((await simulateCopies({ seed: THREE })).why).toMatch(/^a clone of \w+ would start/)
})
