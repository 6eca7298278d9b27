// A service with the client library of a release, see bank.ts: node released-teller.js MODULE SETTINGS
// It competes for a lock, and prints what its mirrors show while they are in touch. A line on stdin ends it.
import { appendFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'

const [module, settings] = process.argv.slice(2)
const { Citizen } = await import(module)
const { url, access, priests, journal, name } = JSON.parse(settings)
const PAUSE_MS = 200
const deadlineMs = 60_000

let isOver = false
process.stdin.once('data', () => {
  isOver = true
})

async function work({ token }) {
  appendFileSync(journal, `enter ${token} ${name}\n`)
  await pause(PAUSE_MS)
  appendFileSync(journal, `leave ${token} ${name}\n`)
}

/** One client lives through all changes. The others are new for each lock, as those of a cron job are. */
async function compete() {
  const lasting = new Citizen(url, { deadlineMs })
  while (!isOver) {
    await lasting.lock('bank/vault', work, { ttlMs: 60_000 })
    await using fresh = new Citizen(url, { deadlineMs })
    await fresh.lock('bank/vault', work, { ttlMs: 60_000 })
  }
}

async function report(mirrorName, citizen) {
  const mirror = await citizen.mirror({ prefix: 'bank/' })
  for (; ; await pause(PAUSE_MS)) {
    // This clock is the same in all processes. It is read first, so that a pause cannot make the mirror look older.
    const at = Number(process.hrtime.bigint() / 1_000_000n)
    const balance = Number(mirror.get('bank/balance') ?? 0)
    if (mirror.inTouch) console.log(JSON.stringify({ mirror: mirrorName, at, balance }))
  }
}

await Promise.race([
  compete(),
  report('any', new Citizen(url, { deadlineMs })),
  ...priests.map(({ name, url: at }) => report(name, new Citizen({ ...access, at, learn: false, deadlineMs }))),
])
process.exit(0)
