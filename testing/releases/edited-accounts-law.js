import { defineLaw } from '@paxon/law'

const FEE = 1

/** What replaced `accounts-law.js` in the stored islands `changed-law`, so its commands must never change either. */
export default defineLaw({
  name: 'accounts',
  commands: {
    add(accounts, name, amount) {
      const sum = (accounts.get(name) ?? 0) + amount - FEE
      accounts.set(name, sum)
      return sum
    },
    open(accounts, name) {
      accounts.set(name, 0)
    },
  },
  questions: { balances: (accounts) => Object.fromEntries(accounts) },
})
