import { basename } from 'node:path'
import { type Disk, doubtedLedgersIn, doubtRecordedIn, isFileError } from '@paxon/ledger'
import { isOfOtherDecrees } from '../law/law-keeper.ts'

/**
 * The `doubted-…` folders of ledgers that took other decrees as passed than the majority. One side's writes are lost,
 * and the priest repairs itself, so only these folders still show that it has happened.
 */
export class DivergedLedgers {
  private readonly disk: Disk
  private readonly folder: string
  private found: readonly string[] = []

  /** @param folder the priest's own folder, DIR/NAME */
  constructor(disk: Disk, folder: string) {
    this.disk = disk
    this.folder = folder
  }

  /** Reads why each folder was set aside. Call it after each opening of the ledger, which may have added one. */
  read(): void {
    const isDiverged = (pages: string) => isOfOtherDecrees(doubtRecordedIn(this.disk, pages) ?? '')
    this.found = this.existing().filter(isDiverged)
  }

  /** The names of those that the operator has not deleted yet. */
  get names(): string[] {
    const existing = this.found.length === 0 ? [] : this.existing()
    return this.found.filter((pages) => existing.includes(pages)).map((pages) => basename(pages))
  }

  private existing(): readonly string[] {
    try {
      return doubtedLedgersIn(this.disk, this.folder).map(({ pages }) => pages)
    } catch (error) {
      if (isFileError(error)) return this.found
      throw error
    }
  }
}
