import { Accounts, KeyValueLaw } from '@paxon/law'
import { AccountCatchUp } from '../../../priest/src/rights/account-catch-up.ts'
import { AccountLimits } from '../../../priest/src/rights/account-limits.ts'
import { Rights } from '../../../priest/src/rights/rights.ts'
import { simulateAccounts } from '../../src/run.ts'

/** Several seeds have to run until one shows the bug. */
jest.setTimeout(120_000)

afterEach(() => jest.restoreAllMocks())

const trustOwnCopy = () => {
  jest.spyOn(Accounts.prototype, 'admits').mockReturnValue(true)
  jest.spyOn(AccountLimits.prototype, 'charge').mockReturnValue(null)
}
const refuseAtOnce = () => jest.spyOn(AccountCatchUp.prototype, 'catchUp').mockImplementation((done) => done(true))
const keepOwner = () => jest.spyOn(KeyValueLaw.prototype, 'disown').mockReturnValue()
const releaseAnywhere = () => jest.spyOn(KeyValueLaw.prototype, 'releasesBeyond').mockReturnValue(false)
const trustOperators = () => jest.spyOn(Rights.prototype, 'has').mockReturnValue(true)

test.each([
  ['let a former operator go on', trustOperators, 'with operator'],
  ['let a new account inherit leases', keepOwner, 'has inherited'],
  ['end a lease in a lost prefix', releaseAnywhere, 'in the lost prefix'],
  ['trust only their own copy of the accounts', trustOwnCopy, 'that access had ended'],
  ['refuse a new secret without catching up', refuseAtOnce, 'the URL of a new account does not work'],
])('priests that %s are found', async (_, plant, complaint) => {
  plant()
  let why: string | null = null
  for (let seed = 1; seed <= 30 && why === null; seed++) ({ why } = await simulateAccounts({ seed }))
  expect(why).toContain(complaint)
})
