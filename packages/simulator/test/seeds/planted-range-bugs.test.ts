import { KeyValueLaw } from '@paxon/law'
import { ListedRange } from '../../../citizen/src/keys/listed-range.ts'
import { StoreModel } from '../../src/checkers/store-model.ts'
import { drawPlan, simulateDrill } from '../../src/index.ts'
import { planOfDrill } from '../../src/programs/drill-plan.ts'

jest.setTimeout(600_000)

afterEach(() => jest.restoreAllMocks())

const BOOKING = Array.from({ length: 400 }, (_, i) => planOfDrill(drawPlan(i + 1)))
  .filter(({ programs }) => programs?.services[0]?.jobs.includes('book'))
  .map(({ seed }) => seed)

async function firstComplaint(): Promise<string> {
  for (const seed of BOOKING) {
    const { why } = await simulateDrill({ seed })
    if (why !== null) return why
  }
  return `all ${BOOKING.length} drills are clean`
}

function plant(holds: (versions: number[], range) => boolean): void {
  jest.spyOn(KeyValueLaw.prototype, 'isUnchanged').mockImplementation(function (this: KeyValueLaw, range) {
    return holds(
      Array.from(this.storedKeys('seats/', 0), ({ version }) => version),
      range,
    )
  })
}

test.each([
  ['checks no range', () => true],
  ['only counts the keys', (versions, { count }) => versions.length === count],
  ['only compares the newest version', (versions, { newest }) => Math.max(0, ...versions) === newest],
])('drills find a law that %s', async (_, holds) => {
  plant(holds)
  expect(await firstComplaint()).toMatch(/gives as the answer to .*transact5/)
})

test('the bookings show a missed key even if the model of the store misses it too', async () => {
  plant(() => true)
  const { evaluate } = StoreModel.prototype
  jest.spyOn(StoreModel.prototype, 'evaluate').mockImplementation(function (this: StoreModel, decree, asked, decreeOf) {
    return evaluate.call(this, decree, { ...asked, if: asked.if?.filter((each) => !('count' in each)) }, decreeOf)
  })
  expect(await firstComplaint()).toMatch(/booking.*(seats are taken|when the seats were)/)
})

test('the bookings find a tx.list whose commit checks nothing of the range', async () => {
  const { entries } = ListedRange.prototype
  jest.spyOn(ListedRange.prototype, 'entries').mockImplementation(async function* (this: ListedRange, ...given) {
    const { condition } = this
    yield* entries.apply(this, given)
    this.condition = condition
  })
  expect(await firstComplaint()).toMatch(/booking.*(seats are taken|when the seats were)/)
})
