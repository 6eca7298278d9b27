import { PeerProgress } from '../../../priest/src/data-folder/peer-progress.ts'
import { PeerAddressBook } from '../../../priest/src/god/address-book.ts'
import { KnownBatches } from '../../../priest/src/peer-hello.ts'
import { drawPlan, simulateCopies } from '../../src/index.ts'

afterEach(() => jest.restoreAllMocks())

const seedsWith = (priests: number): number[] =>
  Array.from({ length: 40 }, (_, i) => i + 1).filter((seed) => drawPlan(seed).priests.length === priests)

/** Returns the first complaint. A planted bug need not show in every seed, since handshakes also report progress. */
async function firstComplaint(): Promise<string | null> {
  for (const seed of seedsWith(3)) {
    const { why } = await simulateCopies({ seed })
    if (why !== null) return why
  }
  return null
}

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
  expect(await firstComplaint()).toMatch(/from an old copy/)
})

test('a revert finds priests that forget the reports when they lose power', async () => {
  jest.spyOn(KnownBatches.prototype, 'remember').mockImplementation(() => {})
  expect(await firstComplaint()).toMatch(/from an old copy/)
})

test('a clone finds peers that do not say where its original has moved', async () => {
  jest.spyOn(PeerAddressBook.prototype, 'citizensUrls', 'get').mockReturnValue(new Map())
  expect(await firstComplaint()).toMatch(/^a clone of \w+ would start/)
})
