import { defineLaw, Refused, type State } from '@paxon/law'

export const Bank = defineLaw({
  name: 'bank',
  commands: {
    deposit: (accounts: State<number>, to: string, amount: number) =>
      accounts.set(to, (accounts.get(to) ?? 0) + amount),
    transfer(accounts: State<number>, from: string, to: string, amount: number) {
      const left = (accounts.get(from) ?? 0) - amount
      if (amount <= 0 || left < 0) throw new Refused('not possible')
      accounts.set(from, left)
      accounts.set(to, (accounts.get(to) ?? 0) + amount)
      return left
    },
  },
  questions: { balance: (accounts: State<number>, name: string) => accounts.get(name) ?? 0 },
})
