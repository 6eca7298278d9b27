import type { SimulatedDisk } from '@paxon/ledger'

export const SECTOR_BYTES = 512

/** Where a file goes that is deleted under a running priest, which may have it open and go on writing to it. */
const LOST = 'lost'

interface DamagedFile {
  readonly name: string
  readonly before: Uint8Array
  /** Null if the file was deleted. */
  readonly after: Uint8Array | null
}

/**
 * Remembers the damage that a ledger has suffered since its priest opened it. That priest goes on voting, and the
 * checkers need the records of those votes. So this class can show them the ledger as it would be without the damage.
 */
export class LiveDamage {
  private readonly disk: SimulatedDisk
  private readonly folder: string
  private readonly files: DamagedFile[] = []

  /** @param folder the folder of the ledger's pages */
  constructor(disk: SimulatedDisk, folder: string) {
    this.disk = disk
    this.folder = folder
  }

  /** Runs `damage`, which changes the page `name`. */
  change(name: string, damage: () => void): void {
    const before = this.read(name)
    damage()
    this.files.push({ name, before, after: this.read(name) })
  }

  /** Deletes the page `name`. A priest that has it open can still write to it, as on a real disk. */
  lose(name: string): void {
    this.files.push({ name, before: this.read(name), after: null })
    this.disk.makeFolder(LOST)
    this.disk.rename(`${this.folder}/${name}`, `${LOST}/${name}`)
    this.disk.settle()
  }

  /** Returns a copy of all that is synced, without the damage. */
  undone(): SimulatedDisk {
    const disk = this.disk.asSynced()
    const [pages, lost] = [new Map(disk.copyOf(this.folder)), disk.copyOf(LOST)]
    for (const { name, before, after } of this.files.toReversed()) {
      const now = (after === null ? lost : pages).get(name)
      if (now !== undefined) pages.set(name, after === null ? now : mended(now, before, after))
    }
    disk.putBack(this.folder, pages)
    return disk
  }

  /** Frees the deleted files, which the priest has closed. */
  end(): void {
    this.disk.wipe(LOST)
  }

  private read(name: string): Uint8Array {
    const path = `${this.folder}/${name}`
    return this.disk.read(path, 0, this.disk.size(path))
  }
}

/** Puts back each damaged sector that the priest has not written since. */
function mended(now: Uint8Array, before: Uint8Array, after: Uint8Array): Uint8Array {
  const bytes = Math.max(now.length, before.length)
  const [result, damaged] = [Buffer.concat([now], bytes), Buffer.concat([after], bytes)]
  for (let at = 0; at < before.length; at += SECTOR_BYTES) {
    const sectorOf = (file: Uint8Array) => file.subarray(at, at + SECTOR_BYTES)
    if (Buffer.compare(sectorOf(result), sectorOf(damaged)) === 0) result.set(sectorOf(before), at)
  }
  return result
}
