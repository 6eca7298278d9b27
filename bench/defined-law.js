// Measures the processor time of a command of `defineLaw` with 100 entries and with 100,000, in the law alone.
// node bench/defined-law.js
import { callBody } from '@paxon/law'
import Bank from '../examples/own-law/bank.js'

const [COMMANDS, ROUNDS] = [20_000, 7]

/** A function that carries out transfers between accounts all over the state, and gives the µs of each. */
function measureWith(accounts) {
  const law = Bank.makeLaw()
  const name = (i) => `account ${String(i % accounts).padStart(6, '0')}`
  for (let i = 0; i < accounts; i++) law.apply(callBody('command', 'deposit', [name(i), 1e9]), 1, 0)
  const transfer = (_, i) => callBody('command', 'transfer', [name(7_919 * i), name(104_729 * i + 1), 1])
  const bodies = Array.from({ length: COMMANDS }, transfer)
  return () => {
    const before = process.cpuUsage()
    for (const body of bodies) law.apply(body, 1, 0)
    const { user, system } = process.cpuUsage(before)
    return (user + system) / COMMANDS
  }
}

const measures = [100, 100_000].map(measureWith)
const rounds = Array.from({ length: ROUNDS }, () => measures.map((measure) => measure()))
const [small, large] = measures.map((_, i) => rounds.map((round) => round[i]).sort((a, b) => a - b)[ROUNDS >> 1])
console.log(`100 entries: ${small.toFixed(1)} µs; 100,000: ${large.toFixed(1)} µs; ratio ${(large / small).toFixed(2)}`)
