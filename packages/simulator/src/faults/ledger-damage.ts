import {
  BLOCK_BYTES,
  type BlockFate,
  type LedgerReading,
  layoutOf,
  readHeader,
  readLedger,
  type SimulatedDisk,
  type WrittenRecord,
} from '@paxon/ledger'
import type { Birth } from '@paxon/synod'
import type { PriestStatus } from '@paxon/wire'
import type { Chance } from '../world/chance.ts'
import { type LiveDamage, SECTOR_BYTES } from './live-damage.ts'

/**
 * A fault applied to a ledger since it was last opened. `return` restores a wiped ledger, undamaged, after a new
 * ledger has replaced it on the roll.
 */
export type Harm = 'damage' | 'wipe' | 'rollback' | 'return'

/** Tracks the faults in one host's ledger, and whether the parliament can rely on it. */
export class LedgerCondition {
  /** The birth (storage id) of the ledger opened last; null before that. */
  birth: Birth | null = null
  private readonly births = new Set<Birth>()
  /** The latest fault since the ledger was last opened. */
  private harm: Harm | null = null
  /** Whether the ledger was restored after a wipe, even if other faults followed. */
  private isReturned = false
  /** Whether peers or the priest's own law may still detect a rollback, which makes the priest start a new ledger. */
  private mayBeDoubted = false
  /** Whether the current ledger is a replacement that has not yet been admitted to the roll. */
  private hasNoSeat = false
  /**
   * Whether the law's snapshots may be damaged. If they are, the priest does not participate until it has fetched one.
   */
  private mayLackSnapshot = false
  /** Decrees up to this number may be damaged and not yet fetched again. */
  private holesTo = 0

  /** Whether a ledger exists and has had no fault since it was opened. */
  get isUnharmed(): boolean {
    return this.birth !== null && this.harm === null
  }

  /** Whether the ledger may have defects that its priest is unaware of. False for a wiped ledger. */
  get isFlawed(): boolean {
    if (this.harm !== null) return this.harm !== 'wipe'
    return this.mayBeDoubted || this.mayLackSnapshot || this.holesTo > 0
  }

  harmed(harm: Harm): void {
    this.harm = harm
    if (harm === 'rollback') this.mayBeDoubted = true
    if (harm === 'return' || harm === 'wipe') this.isReturned = harm === 'return'
  }

  /** Records damage to a snapshot, which leaves promises and votes intact. */
  snapshotDamaged(): void {
    this.mayLackSnapshot = true
  }

  /**
   * Checks a ledger that its priest has just opened against the faults it had.
   *
   * @param isWantedAgain whether a ledger's priest was removed from the roll and requested again, which makes it start
   * a new ledger
   * @returns what is wrong, or null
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
    // A restored ledger is outdated, and its priest may notice that later. But if it was also damaged, the priest has
    // already started a new ledger (`isOld` is false), so nothing is left to notice.
    this.mayBeDoubted = isReturned && isOld
    if (harm !== null || mayBeDoubted || isWantedAgain(birth)) return null
    return `doubts its ledger, though nothing harmed it: ${durableState.doubted}`
  }

  /**
   * Whether the priest may be unable to vote, or its ledger may be missing decrees.
   *
   * @param status null while the priest is down
   */
  isImpaired(status: PriestStatus | null): boolean {
    if (this.harm !== null || this.mayBeDoubted) return true
    if (this.hasNoSeat && status !== null && status.state === 'legislator') this.hasNoSeat = false
    // Normally a priest votes only once it has a good snapshot again. The exception is a priest that has halted its
    // law: it votes even while it lacks a snapshot.
    if (this.mayLackSnapshot && status?.state === 'legislator' && !status.ownLaw?.halted) this.mayLackSnapshot = false
    if (this.holesTo > 0 && status !== null && status.applied >= this.holesTo) this.holesTo = 0
    return this.hasNoSeat || this.mayLackSnapshot || this.holesTo > 0
  }
}

/** The offsets of a ledger file's two commit records. */
const SEAL_OFFSETS = [4_096, 8_192]
const VITAL_BYTES = 400
const FLIPS_MAX = 3
/**
 * The share of the damage under a running priest that hits its last vote, whose decree others are most likely to lack.
 */
const LAST_VOTE_SHARE = 1 / 2

export interface Damage {
  /** A description for the log. */
  readonly what: string
  /**
   * Whether a sector of the last batch, or a commit record, was zeroed. After a power loss, that batch can look as if it
   * was never synced.
   */
  readonly isZeroed: boolean
  /** The loss of the newest page shows only by the mark in the page before it, so losing both looks like a rollback. */
  readonly lost?: 'a page' | 'a mark' | undefined
}

/**
 * Damages one page of a ledger: some bits are flipped, a sector becomes zeros, the end is cut off, or the whole file is
 * lost.
 * @param live records the damage if the priest has the ledger open; otherwise null
 * @returns null if the ledger has no page
 */
export function damagePage(
  disk: SimulatedDisk,
  folder: string,
  chance: Chance,
  live: LiveDamage | null,
): Damage | null {
  const pages = (disk.list(`${folder}/ledger`) ?? []).filter((name) => name.endsWith('.page'))
  if (pages.length === 0) return null
  const vote = live !== null && chance.happens(LAST_VOTE_SHARE) ? lastVote(disk, folder) : null
  const name = vote?.page ?? (chance.happens(0.5) ? (pages[pages.length - 1] ?? '') : chance.pick(pages))
  const path = `${folder}/ledger/${name}`
  const last = lastBatch(disk, folder)
  const layout = layoutIn(disk, path)
  const at = vote?.offset ?? drawOffset(disk, path, chance)
  const damage = (what: string): Damage => ({ what: `${name}: ${what}`, isZeroed: false })
  const change = (act: () => void) => (live === null ? act() : live.change(name, act))
  switch (chance.pick(['flip', 'flip', 'zero', 'cut', 'lose'] as const)) {
    case 'flip': {
      const flips = chance.integer(1, FLIPS_MAX)
      change(() => {
        for (let i = 0; i < flips; i++) disk.flip(path, at + i * chance.integer(0, 99), 1 << chance.integer(0, 7))
      })
      return damage(`bits flipped at ${at}`)
    }
    case 'zero': {
      const from = at - (at % SECTOR_BYTES)
      change(() => {
        for (const [index, byte] of disk.read(path, from, SECTOR_BYTES).entries()) disk.flip(path, from + index, byte)
      })
      const isSeal = layout.copiesTail && SEAL_OFFSETS.includes(from)
      const isZeroed = last === null || (name === last.page && (isSeal || from + SECTOR_BYTES > last.offset))
      return {
        ...damage(`a sector of zeros at ${from}`),
        isZeroed,
        lost: from === layout.markOffset ? 'a mark' : undefined,
      }
    }
    case 'cut':
      change(() => disk.cut(path, at))
      // A running priest's next write makes the file long again, with zeros in the gap.
      return { ...damage(`cut off at ${at}`), isZeroed: live !== null }
    case 'lose':
      if (live === null) disk.wipe(path)
      else live.lose(name)
      return { ...damage('lost'), lost: 'a page' }
  }
}

/**
 * Damages one snapshot, possibly an unfinished one, by flipping a bit, truncating it or deleting it.
 *
 * @returns a description; null if there is no snapshot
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
  // Favor the file's first 200 bytes. Most of its first block is padding, so a uniform choice would seldom hit the
  // header.
  const at = chance.happens(0.3) ? chance.integer(0, Math.min(200, size - 1)) : chance.integer(0, size - 1)
  if (fault === 'flip') disk.flip(path, at, 1 << chance.integer(0, 7))
  else disk.cut(path, at)
  return `${name}: ${fault === 'flip' ? 'a bit flipped' : 'cut off'} at ${at}`
}

/**
 * Draws what a power loss does to the whole blocks that were being written in a priest's ledger and snapshots. Pages
 * of an older format lose only sectors. Noise never comes with a written block: a batch of noise behind an intact
 * commit record rightly puts a ledger in doubt.
 */
export function spoiltBlocks(disk: SimulatedDisk, chance: Chance): BlockFate {
  const zeros = Uint8Array.of(0)
  const noise = Uint8Array.from({ length: 61 }, () => chance.integer(0, 255))
  const fates: ReturnType<BlockFate>[] = chance.happens(0.5) ? [zeros, 'old', 'new', 'sectors'] : [zeros, noise, 'old']
  return (path) => {
    const isProof = path.endsWith('.page') ? layoutIn(disk, path).copiesTail : /\/(ledger|snapshots)\//.test(path)
    return isProof ? chance.pick(fates) : 'sectors'
  }
}

const layoutIn = (disk: SimulatedDisk, path: string) =>
  layoutOf(readHeader(Buffer.from(disk.read(path, 0, BLOCK_BYTES)))?.format ?? 1)

/** Returns where the last batch's records begin; null if it has none. */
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

/** Returns where the last record of a vote begins; null if there is none. */
function lastVote(disk: SimulatedDisk, folder: string): Pick<WrittenRecord, 'page' | 'offset'> | null {
  const records: WrittenRecord[] = []
  readLedger(disk, folder, { begin: () => records.splice(0), missing: () => {}, see: (one) => void records.push(one) })
  return records.findLast(({ record }) => record.type === 'Voted') ?? null
}

/** Picks an offset in the header, a commit record or the checkpoint, or anywhere up to the last written byte. */
function drawOffset(disk: SimulatedDisk, path: string, chance: Chance): number {
  const vital = [0, ...SEAL_OFFSETS, layoutIn(disk, path).bodyFrom]
  if (chance.happens(0.4)) return chance.pick(vital) + chance.integer(0, VITAL_BYTES)
  const bytes = disk.read(path, 0, disk.size(path))
  const last = bytes.findLastIndex((byte) => byte !== 0)
  return chance.integer(0, Math.max(0, last))
}
