import { once } from 'node:events'
import { Citizen } from '@paxon/citizen'

// Moves money between accounts, from the first input until its end. It prints how each move has ended, and each sum.

const [, , number, ...at] = process.argv
const NAMES = ['a', 'b', 'c', 'd']
const citizen = await Citizen.connect({ at, deadlineMs: 30_000 })
const accounts = citizen.json('accounts/')
const moves = citizen.json('moves/')
console.log('ready')
await once(process.stdin, 'data')
let isOver = false
process.stdin.on('end', () => {
  isOver = true
})

/** An empty account is deleted, so keys come and go. */
const move = (from, to, most) =>
  citizen.atomically(async (tx) => {
    const [money, count] = [accounts.in(tx), moves.in(tx)]
    const has = (await money.get(from)).value ?? 0
    const amount = Math.min(has, most)
    if (amount === has) money.delete(from)
    else money.put(from, has - amount)
    money.put(to, (await money.get(to)).value + amount)
    count.put(number, (await count.get(number)).value + 1)
  })

const sum = () =>
  accounts.atomically(async (tx) => {
    let all = 0
    for (const name of NAMES) all += (await tx.get(name)).value ?? 0
    return all
  })

function failed(error) {
  if (error.outcome === undefined) throw error
  return error.outcome
}

for (let i = Number(number); !isOver; i++) {
  const moved = await move(NAMES[i % 4], NAMES[(i + 1 + (i % 3)) % 4], 1 + ((i * 37) % 60)).then(() => 'done', failed)
  console.log(JSON.stringify({ moved, sum: await sum().catch(failed) }))
}
citizen.close()
