import { defineLaw, Refused } from '@paxon/law'

/** The stored islands `defined-law` have decrees of this law, so its commands must never change. */
export default defineLaw({
  name: 'accounts',
  commands: {
    add(accounts, name, amount) {
      const sum = (accounts.get(name) ?? 0) + amount
      if (sum < 0) throw new Refused(`${name} has too little`)
      accounts.set(name, sum)
      return sum
    },
  },
  questions: { balances: (accounts) => Object.fromEntries(accounts) },
})
