import { type LedgerReading, readLedger, type SimulatedDisk, type WrittenRecord } from '@paxon/ledger'
import type { Birth } from '@paxon/synod'
import type { PriestStatus } from '@paxon/wire'
import type { Chance } from '../world/chance.js'

/**
 * What was done to a ledger while its priest was down. `return`: a wiped ledger is back, undamaged, and has lost its
 * seat.
 */
export type Harm = 'damage' | 'wipe' | 'rollback' | 'return'

/** What has happened to the ledger of one host, and whether the parliament can rely on that ledger. */
export class LedgerCondition {
  /** The birth of the ledger that was opened last; null before that. */
  birth: Birth | null = null
  private readonly births = new Set<Birth>()
  /** What was done since the ledger was last opened. */
  private harm: Harm | null = null
  /** The ledger from before a wipe is back, whatever else was done to it since. */
  private isReturned = false
  /**
   * Peers or the priest's own law may notice a rollback at any time. Then the priest begins a new ledger with a new
   * birth.
   */
  private mayBeDoubted = false
  /** The present birth has had no seat yet. */
  private hasNoSeat = false
  /**
   * The snapshots from which the law starts may be damaged. Then the priest takes no part before it has one from
   * others.
   */
  private mayLackSnapshot = false
  /** Decrees up to this number may have been damaged and not yet learnt again. */
  private holesTo = 0

  /** Whether there is a ledger to which nothing was done since it was opened. */
  get isUnharmed(): boolean {
    return this.birth !== null && this.harm === null
  }

  /** Whether the ledger may be worse than its priest knows. A wiped one is not. */
  get isFlawed(): boolean {
    if (this.harm !== null) return this.harm !== 'wipe'
    return this.mayBeDoubted || this.mayLackSnapshot || this.holesTo > 0
  }

  harmed(harm: Harm): void {
    this.harm = harm
    if (harm === 'rollback') this.mayBeDoubted = true
    if (harm === 'return' || harm === 'wipe') this.isReturned = harm === 'return'
  }

  /** A snapshot was damaged. What the priest has promised and voted is all there. */
  snapshotDamaged(): void {
    this.mayLackSnapshot = true
  }

  /**
   * The priest has opened its ledger.
   * @param isWantedAgain whether the name of a ledger has left the roll and was wanted since. Then its priest begins
   * anew.
   * @returns what is wrong with the result; null if nothing is
   */
  opened({ me, durableState }: LedgerReading, isWantedAgain: (birth: Birth) => boolean): string | null {
    const { harm, birth, mayBeDoubted, isReturned } = this
    this.harm = null
    this.isReturned = false
    if (me === null) return 'has opened a ledger that cannot be read'
    const lastHole = durableState.holes.at(-1)
    const hasHoles = lastHole !== undefined
    const hadHoles = this.holesTo > 0
    if (hasHoles) this.holesTo = Math.max(this.holesTo, lastHole.to)
    const isOld = this.births.has(me.birth)
    this.birth = me.birth
    this.births.add(me.birth)
    if (birth === null || birth === me.birth) {
      if (harm === 'wipe' && birth !== null) return 'still has the birth of its ledger, which was wiped'
      return hasHoles && harm === null && !hadHoles ? 'lacks decrees, though nothing harmed its ledger' : null
    }
    this.hasNoSeat = true
    // If a returned ledger was damaged as well, its priest has already begun a new one, and there is nothing left to
    // doubt.
    this.mayBeDoubted = isReturned && isOld
    if (harm !== null || mayBeDoubted || isWantedAgain(birth)) return null
    return `doubts its ledger, though nothing harmed it: ${durableState.doubted}`
  }

  /**
   * Whether the parliament may have to do without the priest's vote, or without decrees that its ledger should hold.
   * @param status null while the priest is down
   */
  isImpaired(status: PriestStatus | null): boolean {
    if (this.harm !== null || this.mayBeDoubted) return true
    if (this.hasNoSeat && status !== null && status.state === 'legislator') this.hasNoSeat = false
    // A priest whose law has halted votes, although it may still lack the snapshot of a pause.
    if (this.mayLackSnapshot && status?.state === 'legislator' && !status.ownLaw?.halted) this.mayLackSnapshot = false
    if (this.holesTo > 0 && status !== null && status.applied >= this.holesTo) this.holesTo = 0
    return this.hasNoSeat || this.mayLackSnapshot || this.holesTo > 0
  }
}

const SECTOR_BYTES = 512
/** Where a page has its header, its two seals and its restatement. A page cannot be read without them. */
const VITAL_OFFSETS = [0, 4_096, 8_192, 12_288]
const VITAL_BYTES = 400
const FLIPS_MAX = 3

export interface Damage {
  /** What was done, for people. */
  readonly what: string
  /** The last page is lost, so the ledger looks as it did earlier, and only peers can notice. */
  readonly isRollback: boolean
  /** The last batch has a sector of zeros. After a power loss it looks like a batch that was never synced. */
  readonly isZeroed: boolean
}

/**
 * Damages one page of a ledger whose priest is down: some bits are flipped, a sector becomes zeros, the end is cut off,
 * or the whole file is lost.
 * @returns null if the ledger has no page
 */
export function damagePage(disk: SimulatedDisk, folder: string, chance: Chance): Damage | null {
  const pages = (disk.list(`${folder}/ledger`) ?? []).filter((name) => name.endsWith('.page'))
  if (pages.length === 0) return null
  const name = chance.happens(0.5) ? (pages[pages.length - 1] ?? '') : chance.pick(pages)
  const path = `${folder}/ledger/${name}`
  const last = lastBatch(disk, folder)
  const at = drawOffset(disk, path, chance)
  const damage = (what: string): Damage => ({
    what: `${name}: ${what}`,
    isRollback: false,
    isZeroed: false,
  })
  switch (chance.pick(['flip', 'flip', 'zero', 'cut', 'lose'] as const)) {
    case 'flip': {
      const flips = chance.integer(1, FLIPS_MAX)
      for (let i = 0; i < flips; i++) disk.flip(path, at + i * chance.integer(0, 99), 1 << chance.integer(0, 7))
      return damage(`bits flipped at ${at}`)
    }
    case 'zero': {
      const from = at - (at % SECTOR_BYTES)
      for (const [index, byte] of disk.read(path, from, SECTOR_BYTES).entries()) disk.flip(path, from + index, byte)
      const isZeroed = last === null || (name === last.page && from + SECTOR_BYTES > last.offset)
      return { ...damage(`a sector of zeros at ${from}`), isZeroed }
    }
    case 'cut':
      disk.cut(path, at)
      return damage(`cut off at ${at}`)
    case 'lose':
      disk.wipe(path)
      return { ...damage('lost'), isRollback: pages.length > 1 && name === pages[pages.length - 1] }
  }
}

/**
 * Damages one snapshot of a ledger whose priest is down: a bit is flipped, the end is cut off, or the file is lost. It
 * may also be one that is being written or received.
 * @returns what was done; null if there is none
 */
export function damageSnapshot(disk: SimulatedDisk, folder: string, chance: Chance): string | null {
  const names = disk.list(`${folder}/snapshots`) ?? []
  if (names.length === 0) return null
  const name = chance.pick(names)
  const path = `${folder}/snapshots/${name}`
  const size = disk.size(path)
  const fault = size === 0 ? 'lose' : chance.pick(['flip', 'cut', 'lose'] as const)
  if (fault === 'lose') {
    disk.wipe(path)
    return `${name}: lost`
  }
  // Most of the first block is empty.
  const at = chance.happens(0.3) ? chance.integer(0, Math.min(200, size - 1)) : chance.integer(0, size - 1)
  if (fault === 'flip') disk.flip(path, at, 1 << chance.integer(0, 7))
  else disk.cut(path, at)
  return `${name}: ${fault === 'flip' ? 'a bit flipped' : 'cut off'} at ${at}`
}

/** Where the records of the last batch begin; null if that batch has no records. */
function lastBatch(disk: SimulatedDisk, folder: string): Pick<WrittenRecord, 'page' | 'offset'> | null {
  const records: WrittenRecord[] = []
  const reading = readLedger(disk, folder, {
    begin: () => records.splice(0),
    missing: () => {},
    see: (written) => {
      if (written.batch !== records[0]?.batch) records.splice(0, records.length, written)
    },
  })
  const [first] = records
  return first !== undefined && first.batch === reading?.batch ? first : null
}

/** An offset in a vital part of the page, or anywhere up to the last byte that was written. */
function drawOffset(disk: SimulatedDisk, path: string, chance: Chance): number {
  if (chance.happens(0.4)) return chance.pick(VITAL_OFFSETS) + chance.integer(0, VITAL_BYTES)
  const bytes = disk.read(path, 0, disk.size(path))
  const last = bytes.findLastIndex((byte) => byte !== 0)
  return chance.integer(0, Math.max(0, last))
}
