import { checkSnapshots, type Disk, type LedgerReading, readSnapshot, type SnapshotInfo } from '@paxon/ledger'
import type { Founding } from '@paxon/synod'
import { Findings } from './findings.ts'
import type { AuditedPriest } from './ledgers.ts'
import { PassedDecrees } from './passed-decrees.ts'

/** Where an audit begins. */
export interface AuditStart {
  /** The first decree that is checked against the roll and the votes. */
  readonly from: number
  /** Null if no snapshot can be read, which leaves the roll unknown. */
  readonly decrees: PassedDecrees | null
}

interface FoundSnapshot extends SnapshotInfo {
  readonly priest: string
}

/**
 * Finds where the audit can begin if ledgers were truncated. Checking a decree needs the roll and the client sessions
 * at that point, which only a snapshot can then supply. So the audit begins after the oldest majority-agreed snapshot
 * whose later decrees are all still in some ledger.
 *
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
  // Without a snapshot the roll is unknown, but the ledgers' passed decrees can still be compared.
  return { from: Number.POSITIVE_INFINITY, decrees: null }
}

/**
 * Replays one ledger's passed decrees up to `upTo`, to determine the roll. Starts from the last snapshot at or before
 * `upTo`. If the ledger was truncated and has no such snapshot, uses the first snapshot after `upTo`.
 *
 * @returns null if the ledger has no founding, or was truncated and has no readable snapshot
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

/** Returns the lowest number from which the ledgers together hold every decree up to `knownTo`, ignoring damage. */
function firstHeldByAny(priests: readonly AuditedPriest[], knownTo: number): number {
  let from = knownTo + 1
  const cut = priests.map(({ reading }) => ({ from: reading.keptFrom, to: reading.durableState.passedTo }))
  // If no ledger was truncated, start at 1, so that a decree in none of them counts as lost.
  if (cut.every((kept) => kept.from === 1)) return 1
  for (const kept of cut.sort((a, b) => b.to - a.to)) if (kept.to >= from - 1) from = Math.min(from, kept.from)
  return from
}

/**
 * Verifies the snapshots that replace truncated decrees. A priest without an intact one cannot start by itself. If no
 * priest has one, the parliament's state is lost. That is reported only if every member's ledger is here, since a
 * missing one may have a snapshot.
 *
 * @param knownTo the last decree that is known to have passed
 * @returns the snapshot problems by priest name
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
  // Decide whether all members' ledgers are here. Without a snapshot the current roll is unknown, so count every
  // founder, and every peer that a ledger mentions, as a member.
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

/** Checks that majority-agreed snapshots of the same decree are identical in all ledgers. */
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
