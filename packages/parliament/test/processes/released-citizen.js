// Citizens of one release under load, see released.ts: node released-citizen.js MODULE NAME OPTIONS URL…
// Each line on stdin is an order: `work`, `hold` or `end`. Prints a line after each round of calls.
// A call that fails, or an answer that is wrong, ends the process with 1.
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'

const [module, name, access, ...at] = process.argv.slice(2)
const { Citizen } = await import(module)
const LEVELS = ['linearizable', 'decree']
/** The citizens of all releases count in this key. */
const COUNTER = 'counter'
const PAUSE_MS = 100
/** From 0.8.0 on. */
const hasPast = 'past' in Citizen.prototype

let order = 'work'
let counted = 0
createInterface({ input: process.stdin }).on('line', (line) => {
  order = line
})

function expectSame(what, found, expected) {
  if (found !== expected) throw new Error(`${what} is ${found} and not ${expected}`)
}

/** Each round writes a key of its own, so that a write that is lost later still shows in the end. */
async function work(citizen, prefix) {
  const written = []
  const expectKept = async ({ key, value, version }, level) => {
    const got = await citizen.get(key, { level })
    expectSame(key, got.value, value)
    expectSame(`the version of ${key}`, got.version, version)
  }
  for (let n = 1; order !== 'end'; n++) {
    await pause(PAUSE_MS)
    if (order === 'hold') continue
    const [key, value] = [`${prefix} ${n}`, `${n}`]
    const { decree, version } = await citizen.put(key, value)
    expectSame(`the version of ${key} in its answer`, version, decree)
    const last = written.at(-1)?.version ?? 0
    if (version <= last) throw new Error(`${prefix} went from version ${last} back to ${version}`)
    written.push({ key, value, version })
    await expectKept(written.at(-1), LEVELS[n % LEVELS.length])
    await count(citizen)
    if (hasPast) await countTogether(citizen)
    console.log('a round')
  }
  for (const write of written) await expectKept(write, 'linearizable')
}

async function count(citizen) {
  let isCounted = false
  while (!isCounted) {
    const { value, version } = await citizen.get(COUNTER)
    const condition = version === null ? { ifAbsent: true } : { ifVersion: version }
    const swapped = await citizen.cas(COUNTER, { to: `${Number(value) + 1}`, ...condition })
    isCounted = swapped.ok
  }
  counted += 1
}

/** This build chains these updates once the level allows it, while a released client makes them one by one. */
async function countTogether(citizen) {
  const updates = [1, 2, 3].map(() => citizen.update(COUNTER, (old) => `${Number(old) + 1}`))
  const values = new Set((await Promise.all(updates)).map(({ value }) => value))
  expectSame('the number of different counts', values.size, updates.length)
  counted += updates.length
}

// One knows all priests, and one stays with the first.
const citizens = [{ at }, { at: at[0], learn: false }].map(
  (options) => new Citizen({ ...JSON.parse(access), ...options, deadlineMs: 60_000 }),
)
try {
  await Promise.all(citizens.map((citizen, i) => work(citizen, `${name} ${i}`)))
  console.log(counted)
  process.exit(0)
} catch (error) {
  console.log(`${name}: ${error.code ?? ''} ${error.message}`)
  process.exit(1)
}
