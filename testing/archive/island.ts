import { encodeEnvelope, KeyValueLaw, putBody } from '@paxon/law'
import { type Disk, type Ledger, openLedger, SimulatedDisk } from '@paxon/ledger'
import { type Ballot, birthOf, type Founding, type LedgerRecord, type Name, nameOf, OLIVE_DAY } from '@paxon/synod'
import { type AuditOptions, audit } from '../../packages/archive/src/index.ts'

export const FIVE = ['alpha', 'beta', 'gamma', 'delta', 'epsilon'].map(nameOf)
export const NAMES = FIVE.slice(0, 3)
/** The records of each priest's ledger. */
export type Island = Readonly<Record<string, LedgerRecord[]>>

const birth = (index: number) => birthOf(`${index + 1}`.repeat(16))

export function rollOf(names: readonly Name[]): Founding['roll'] {
  return names.map((name, i) => ({ name, incarnation: 1, birth: birth(i), weight: 1 }))
}

export const FOUNDING: Founding = {
  parliament: '0f'.repeat(16),
  roll: rollOf(NAMES),
  alpha: 8,
  law: { name: KeyValueLaw.NAME, version: 1 },
  format: 1,
}

export const ballot = (round: number, by: string): Ballot => ({ round, by: { name: nameOf(by), incarnation: 1 } })
const named = (names: string) => names.split(' ').map((name) => ({ name: nameOf(name), incarnation: 1 }))

export const put = (seq: number, value: string, acked = seq - 1) =>
  encodeEnvelope({ kind: 'decree', session: 1, seq, acked, time: 10 * seq, body: putBody('x', value) })
export const SESSION = encodeEnvelope({ kind: 'session', time: 1, uniqueId: 0 })

export const founded = (founding = FOUNDING): LedgerRecord => ({ type: 'Founded', founding })
export const tried = (of: Ballot): LedgerRecord => ({ type: 'LastTried', ballot: of })
export const promised = (of: Ballot): LedgerRecord => ({ type: 'NextBal', ballot: of })
export const begun = (of: Ballot, from: number, quorum: string): LedgerRecord => ({
  type: 'Begun',
  ballot: of,
  from,
  quorum: named(quorum),
})
export const voted = (of: Ballot, from: number, ...decrees: Uint8Array[]): LedgerRecord => ({
  type: 'Voted',
  ballot: of,
  from,
  decrees,
})
export const learnt = (from: number, ...decrees: Uint8Array[]): LedgerRecord => ({ type: 'Learnt', from, decrees })
export const passedTo = (number: number): LedgerRecord => ({ type: 'PassedTo', number })

const FIRST = ballot(1, 'alpha')
const SECOND = ballot(2, 'beta')

/**
 * Ledgers of a run in which nothing is wrong. Alpha passes a session and two puts with gamma, and is killed. Beta,
 * which had voted for none of them, begins a higher ballot with gamma, and passes the second put again, an olive-day
 * and a third put. Alpha comes back and learns them.
 */
export const sound = (): Island => ({
  alpha: [
    founded(),
    tried(FIRST),
    promised(FIRST),
    begun(FIRST, 1, 'alpha gamma'),
    voted(FIRST, 1, SESSION, put(1, 'a')),
    voted(FIRST, 3, put(2, 'b')),
    passedTo(2),
    promised(SECOND),
    learnt(4, OLIVE_DAY, put(3, 'c')),
    passedTo(5),
  ],
  beta: [
    founded(),
    tried(SECOND),
    promised(SECOND),
    learnt(1, SESSION, put(1, 'a')),
    passedTo(2),
    begun(SECOND, 3, 'beta gamma'),
    voted(SECOND, 3, put(2, 'b')),
    voted(SECOND, 4, OLIVE_DAY, put(3, 'c')),
    passedTo(5),
  ],
  gamma: [
    founded(),
    promised(FIRST),
    voted(FIRST, 1, SESSION, put(1, 'a'), put(2, 'b')),
    passedTo(2),
    promised(SECOND),
    voted(SECOND, 3, put(2, 'b'), OLIVE_DAY, put(3, 'c')),
    passedTo(5),
  ],
})

/** The sound ledgers with the records of one priest changed. */
export function changed(name: string, change: (records: LedgerRecord[]) => void): Island {
  const island = sound()
  const records = island[name]
  if (records === undefined) throw new Error(`there is no ${name}`)
  change(records)
  return island
}

/** Puts other records in the place of one. */
export function replace(records: LedgerRecord[], old: LedgerRecord, ...by: LedgerRecord[]): void {
  const at = records.findIndex((record) => JSON.stringify(record) === JSON.stringify(old))
  if (at < 0) throw new Error('there is no such record')
  records.splice(at, 1, ...by)
}

/** An island whose priests have voted for this many decrees of 1,000 bytes, one after the other. */
export function longReign(count: number): SimulatedDisk {
  const votes = Array.from({ length: count }, (_, i) => [
    passedTo(i),
    voted(FIRST, i + 1, i === 0 ? SESSION : put(i, 'x'.repeat(1_000))),
  ]).flat()
  const others = [founded(), promised(FIRST), ...votes]
  const alpha = [founded(), tried(FIRST), promised(FIRST), begun(FIRST, 1, 'alpha beta gamma'), ...votes]
  return diskOf({ alpha, beta: others, gamma: others })
}

/** A disk with these ledgers under /island. Each record is a batch of its own. */
export function diskOf(island: Island): SimulatedDisk {
  const queue: (() => void)[] = []
  const later = (call: () => void) => void queue.push(call)
  const run = () => {
    for (let call = queue.shift(); call !== undefined; call = queue.shift()) call()
  }
  const disk = new SimulatedDisk({ random: () => 0.5, later })
  for (const [i, name] of FIVE.entries()) {
    const records = island[name]
    if (records !== undefined) write(disk, name, i, records, later, run)
  }
  return disk
}

function write(
  disk: SimulatedDisk,
  name: Name,
  index: number,
  records: readonly LedgerRecord[],
  later: (call: () => void) => void,
  run: () => void,
): void {
  let opened: Ledger | null = null
  const drawBirth = () => birth(index)
  const folder = `/island/${name}`
  openLedger({ disk, folder, name, drawBirth, now: () => 0, later, pageBytes: 64 * 1024 }, (result) => {
    if (result.ok) opened = result.ledger
  })
  run()
  const ledger = opened as Ledger | null
  if (ledger === null) throw new Error('the ledger was not opened')
  for (const record of records) {
    ledger.append([record])
    ledger.flush()
    run()
  }
}

/** What an audit of these ledgers finds, as `check decree: text`. */
export const found = (island: Island): string[] => foundOn(diskOf(island))

/** Matches a finding by its check and decree, and by the names that its text has, however it is worded. */
export const about = (start: string, ...names: readonly string[]): string =>
  expect.stringMatching(`^${start}: ${names.map((name) => `(?=.*${name})`).join('')}`)

export function foundOn(disk: Disk, options: AuditOptions = {}): string[] {
  const report = audit(disk, '/island', options)
  if (report === null) throw new Error('there was nothing to check')
  return report.violations.map(({ check, decree, text }) => `${check} ${decree ?? '-'}: ${text}`)
}

/**
 * What audits find during which one disk takes the place of another, for each call of the disk that it can happen at.
 */
export function foundWhenever(before: Disk, after: Disk, options: AuditOptions = {}): string[] {
  const all = new Set<string>()
  for (let at = 0, calls = at; calls >= at; at++) {
    calls = 0
    const disk = new Proxy(before, {
      get: (_, key) => {
        calls += 1
        const now = calls > at ? after : before
        const value = Reflect.get(now, key)
        return typeof value === 'function' ? value.bind(now) : value
      },
    })
    for (const text of foundOn(disk, options)) all.add(text)
  }
  return [...all]
}

/** These ledgers with another founding. */
export function foundedAs(founding: Founding, island = sound()): Island {
  const records = Object.entries(island).map(([name, [, ...others]]) => [name, [founded(founding), ...others]])
  return Object.fromEntries(records)
}

/** The ledger of gamma that this was founded with is lost. The one that is here has no seat. */
export const GAMMA_LOST: Founding = {
  ...FOUNDING,
  roll: FOUNDING.roll.map((seat) => (seat.name === 'gamma' ? { ...seat, birth: birthOf('9'.repeat(16)) } : seat)),
}
