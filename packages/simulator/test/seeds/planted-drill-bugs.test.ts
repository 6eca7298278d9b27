import { ParliamentError } from '@paxon/wire'
import { RollHistory } from '../../../law/src/executor/roll-history.ts'
import { Locks } from '../../../law/src/key-value/locks.ts'
import { OpenRequests } from '../../../priest/src/requests/open-requests.ts'
import { simulateDrill } from '../../src/index.ts'

jest.setTimeout(600_000)

afterEach(() => jest.restoreAllMocks())

/** Far more drills than these bugs need, since each change of the protocol makes other runs of all seeds. */
const SEEDS = 300

async function firstComplaint(): Promise<string> {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { why } = await simulateDrill({ seed })
    if (why !== null) return why
  }
  return `all ${SEEDS} drills are clean`
}

describe('drills find a bug that no failed call shows:', () => {
  test('a priest that leaves denies a write that it has sent on', async () => {
    const { fail } = OpenRequests.prototype
    jest.spyOn(OpenRequests.prototype, 'fail').mockImplementation(function (this: OpenRequests, request, error) {
      const isLeaving = error.message.includes(' leaves')
      return fail.call(this, request, isLeaving ? new ParliamentError('NO_PRESIDENT', error.message) : error)
    })
    expect(await firstComplaint()).toMatch(/was said to have no effect by/)
  })

  test('a request that does not wait is refused although a permit is free', async () => {
    jest.spyOn(Locks.prototype, 'isFreeFor').mockImplementation(function (this: Locks, name) {
      return this.holdersOf(name).length === 0
    })
    expect(await firstComplaint()).toMatch(/gives as the answer to .*"wait":false/)
  })

  test("a president's first sweep counts the time of another's clock", async () => {
    const { sweep } = RollHistory.prototype
    jest.spyOn(RollHistory.prototype, 'sweep').mockImplementation(function (this: RollHistory, ballot) {
      return sweep.call(this, ballot) === 'deposed' ? 'deposed' : 'later'
    })
    expect(await firstComplaint()).toMatch(/and its president measured 0/)
  })
})
