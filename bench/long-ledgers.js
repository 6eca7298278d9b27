// Makes the ledgers of an island with many decrees, and measures how long `audit` and `ledger` take to read them.
// node bench/long-ledgers.js FOLDER [DECREES …]
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { encodeEnvelope, KeyValueLaw, putBody } from '@paxon/law'
import { NodeDisk, openLedger } from '@paxon/ledger'
import { birthOf, nameOf } from '@paxon/synod'
import { measureCommand } from './measure-command.js'

const NAMES = ['alpha', 'beta', 'gamma'].map(nameOf)
const DECREE_BYTES = 100
/** How many decrees share a vote, and so a batch. */
const TOGETHER = 8

const birth = (place) => birthOf(`${place + 1}`.repeat(16))
const seat = (name, place) => ({ name, incarnation: 1, birth: birth(place), weight: 1 })
const founding = {
  parliament: '0f'.repeat(16),
  roll: NAMES.map(seat),
  alpha: 4_096,
  law: { name: KeyValueLaw.NAME, version: 1 },
  format: 1,
}
const president = { name: NAMES[0], incarnation: 1 }
const ballot = { round: 1, by: president }

/** Nobody needs these ledgers after a power cut. */
class UnsyncedDisk extends NodeDisk {
  create(path) {
    return Object.assign(super.create(path), { sync: (done) => setImmediate(done, null) })
  }
}

function decree(number) {
  if (number === 1) return encodeEnvelope({ kind: 'session', time: 1, uniqueId: 0 })
  const body = putBody(`key-${number % 1_000}`, 'x'.repeat(DECREE_BYTES - 40))
  return encodeEnvelope({ kind: 'decree', session: 1, seq: number - 1, acked: number - 2, time: number, body })
}

async function write(island, name, place, count) {
  const options = { disk: new UnsyncedDisk(), folder: join(island, name), name, drawBirth: () => birth(place) }
  const opened = await new Promise((done) => {
    openLedger({ ...options, now: () => performance.now(), later: setImmediate }, done)
  })
  if (!opened.ok) throw opened.error
  const { ledger } = opened
  const synced = (records) =>
    new Promise((done) => {
      ledger.onSynced = done
      ledger.append(records)
      ledger.flush()
    })
  const isPresident = name === president.name
  const begun = { type: 'Begun', ballot, from: 1, quorum: NAMES.map((member) => ({ name: member, incarnation: 1 })) }
  await synced([
    { type: 'Founded', founding },
    ...(isPresident ? [{ type: 'LastTried', ballot }] : []),
    { type: 'NextBal', ballot },
    ...(isPresident ? [begun] : []),
  ])
  for (let from = 1; from <= count; from += TOGETHER) {
    const decrees = Array.from({ length: Math.min(TOGETHER, count - from + 1) }, (_, i) => decree(from + i))
    await synced([
      { type: 'PassedTo', number: from - 1 },
      { type: 'Voted', ballot, from, decrees },
    ])
  }
  await synced([{ type: 'PassedTo', number: count }])
  await new Promise((done) => ledger.close(done))
}

const [folder, ...counts] = process.argv.slice(2)
if (folder === undefined) throw new Error('name a folder for the ledgers')
const rows = {}
for (const count of counts.length === 0 ? [50_000, 100_000, 200_000] : counts.map(Number)) {
  const island = resolve(folder, `${count}`)
  if (!existsSync(island)) for (const [place, name] of NAMES.entries()) await write(island, name, place, count)
  rows[`audit, ${count} decrees`] = await measureCommand('audit', island)
  rows[`ledger, ${count} decrees`] = await measureCommand('ledger', join(island, NAMES[0]), '--json')
}
console.table(rows)
