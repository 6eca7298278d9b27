import { checkSnapshots, type Disk, type LedgerReading, readSnapshot, type SnapshotInfo } from '@paxon/ledger'
import type { Founding } from '@paxon/synod'
import { Findings } from './findings.js'
import type { AuditedPriest } from './ledgers.js'
import { PassedDecrees } from './passed-decrees.js'

/** Where an audit begins. */
export interface AuditStart {
  /** The first decree that is checked against the roll and the votes. */
  readonly from: number
  /** Null where no snapshot can be read, so that nobody knows the roll. */
  readonly decrees: PassedDecrees | null
}

interface FoundSnapshot extends SnapshotInfo {
  readonly priest: string
}

/**
 * Ledgers that were cut have decrees from different numbers on. Who decides on a decree, and which sessions there are,
 * follows from all decrees before it. So the audit begins after the first agreed snapshot from which the ledgers
 * together have all that passed.
 * @param knownTo the last decree that is known to have passed
 */
export function startOf(
  disk: Disk,
  dir: string,
  priests: readonly AuditedPriest[],
  founding: Founding,
  knownTo: number,
  findings: Findings,
): AuditStart {
  const heldFrom = firstHeldByAny(priests, knownTo)
  if (heldFrom === 1) return { from: 1, decrees: new PassedDecrees(founding, findings) }
  const snapshots = priests
    .flatMap(({ name, reading }) => reading.snapshots.map((info): FoundSnapshot => ({ ...info, priest: name })))
    .filter(({ agreed, number }) => agreed && number + 1 >= heldFrom)
    .sort((a, b) => a.number - b.number)
  for (const info of snapshots) {
    const bytes = readSnapshot(disk, `${dir}/${info.priest}`, info)
    const decrees = bytes && decreesAfter(bytes, founding, findings)
    if (decrees?.last === info.number) return { from: info.number + 1, decrees }
  }
  // Without a snapshot nobody knows the roll. What the ledgers hold as passed is still compared.
  return { from: Number.POSITIVE_INFINITY, decrees: null }
}

/**
 * The decrees that one ledger holds as passed up to a number, which say who is on the roll. It begins with the last
 * snapshot before that number, or else with the first after it.
 * @returns null where the ledger has no founding, or was cut and has no snapshot that can be read
 */
export function decreesInLedger(
  disk: Disk,
  folder: string,
  reading: LedgerReading,
  upTo = Number.POSITIVE_INFINITY,
): PassedDecrees | null {
  const decrees = startInLedger(disk, folder, reading, upTo)
  if (decrees === null) return null
  for (const { number, passed, decree } of reading.decrees()) {
    if (number <= decrees.last) continue
    if (number > upTo || number > decrees.last + 1 || !passed) break
    decrees.add(number, decree)
  }
  return decrees
}

function startInLedger(disk: Disk, folder: string, reading: LedgerReading, upTo: number): PassedDecrees | null {
  const { founding } = reading.durableState
  if (founding === null) return null
  const isCut = reading.keptFrom > 1
  const usable = reading.snapshots
    .filter(({ agreed, number }) => agreed && number + 1 >= reading.keptFrom)
    .sort((a, b) => a.number - b.number)
  const earlier = usable.filter(({ number }) => number <= upTo).reverse()
  const later = isCut ? usable.filter(({ number }) => number > upTo) : []
  for (const info of [...earlier, ...later]) {
    const bytes = readSnapshot(disk, folder, info)
    const decrees = bytes && decreesAfter(bytes, founding, new Findings())
    if (decrees?.last === info.number) return decrees
  }
  return isCut ? null : new PassedDecrees(founding, new Findings())
}

function decreesAfter(snapshot: Uint8Array, founding: Founding, findings: Findings): PassedDecrees | null {
  try {
    return new PassedDecrees(founding, findings, snapshot)
  } catch (error) {
    if (error instanceof RangeError) return null
    throw error
  }
}

/** From which number on each decree up to the last one is in some ledger, unless damage took it. */
function firstHeldByAny(priests: readonly AuditedPriest[], knownTo: number): number {
  let from = knownTo + 1
  const cut = priests.map(({ reading }) => ({ from: reading.keptFrom, to: reading.durableState.passedTo }))
  // Where no ledger was cut, a decree that none of them holds is lost.
  if (cut.every((kept) => kept.from === 1)) return 1
  for (const kept of cut.sort((a, b) => b.to - a.to)) if (kept.to >= from - 1) from = Math.min(from, kept.from)
  return from
}

/**
 * Reads the snapshots, which stand for the decrees that were cut: without them a priest cannot start by itself, and a
 * parliament without any is lost. A ledger that is missing here may have one.
 * @param knownTo the last decree that is known to have passed
 * @returns what is wrong with those of each priest, by its name
 */
export function damagedSnapshots(
  disk: Disk,
  dir: string,
  priests: readonly AuditedPriest[],
  founding: Founding | null,
  knownTo: number,
  findings: Findings,
): ReadonlyMap<string, readonly string[]> {
  const cutTo = firstHeldByAny(priests, knownTo) - 1
  // Without a snapshot no later roll is known. Any priest that a ledger remembers may have a seat.
  const founders = founding?.roll ?? []
  const births = new Set([...founders, ...priests].map(({ birth }) => birth))
  const areAllHere =
    founders.every((seat) => priests.some(({ name }) => name === seat.name)) &&
    priests.every(({ reading }) => reading.durableState.peerLedgers.every(({ birth }) => births.has(birth)))
  let mayBeLost = cutTo > 0 && areAllHere
  const damage = priests.map(({ name, reading }): [string, string[]] => {
    const check = checkSnapshots(disk, `${dir}/${name}`, reading.me)
    const reaches = (number: number) => check?.intact.some((info) => info.agreed && info.number >= number) !== false
    if (reaches(cutTo)) mayBeLost = false
    const sentences = (check?.damaged ?? []).map((file) => `${file} is damaged`)
    if (reading.keptFrom > 1 && !reaches(reading.keptFrom - 1))
      sentences.push('Decrees were cut from it, and it has no intact snapshot that includes them.')
    return [name, sentences]
  })
  if (mayBeLost)
    findings.add('no gaps', cutTo, 'it was cut from the ledgers, and no intact snapshot includes it', () =>
      damage.flatMap(([name, sentences]) => sentences.map((sentence) => `${name}: ${sentence}`)),
    )
  return new Map(damage)
}

/** Snapshots that a majority has agreed on are the same in all ledgers. */
export function compareSnapshots(priests: readonly AuditedPriest[], findings: Findings): void {
  const known = new Map<number, FoundSnapshot>()
  for (const { name, reading } of priests) {
    for (const info of reading.snapshots) {
      if (!info.agreed) continue
      const before = known.get(info.number)
      if (before === undefined) known.set(info.number, { ...info, priest: name })
      else if (before.digest !== info.digest)
        findings.add('agreement', info.number, `${before.priest} and ${name} have different snapshots`, () => [
          `${before.priest}: ${before.digest}`,
          `${name}: ${info.digest}`,
        ])
    }
  }
}
