import { defineLaw } from '@paxon/law'

const CENTS = 100

/** What replaced `accounts-law.js` in the stored islands `migrated-law`, so it must never change either. */
export default defineLaw({
  name: 'accounts',
  revision: 2,
  migrate(accounts) {
    for (const [name, euros] of accounts) accounts.set(name, euros * CENTS)
  },
  commands: {
    add(accounts, name, euros) {
      const sum = (accounts.get(name) ?? 0) + euros * CENTS
      accounts.set(name, sum)
      return sum
    },
  },
  questions: { balances: (accounts) => Object.fromEntries(accounts) },
})
