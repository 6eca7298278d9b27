import { drawable, readDate } from '@paxon/law'
import { isTemporaryError, type Ledger } from '@paxon/ledger'
import type { Decree } from '@paxon/synod'

let READ_BYTES = 16 * 1024
/** The search gives up after this many bytes, since decrees from before feature level 6 have no dates. */
const SEARCH_BYTES_MAX = 1024 * 1024

/** Finds the first date in a history. Olive-days (no-op decrees) and some other decrees have none. */
export class FirstDate {
  /** The first decree of that history. */
  readonly from: number
  /** In ISO 8601; null while none was found. */
  date: string | null = null
  private searchedTo: number
  private bytesLeft = SEARCH_BYTES_MAX
  private isReading = false

  constructor(from: number) {
    this.from = from
    this.searchedTo = from - 1
  }

  /** Whether the search is unfinished and has unexamined decrees up to `to`. */
  isOpen(to: number): boolean {
    return this.date === null && this.bytesLeft > 0 && this.searchedTo < to
  }

  offer(number: number, decree: Decree): void {
    if (number !== this.searchedTo + 1 || !this.isOpen(number)) return
    const ms = readDate(decree)
    this.date = ms === null ? null : new Date(ms).toISOString()
    this.searchedTo = number
    this.bytesLeft -= decree.length
  }

  /** Continues the search through the decrees that the ledger can currently return. */
  search(read: Ledger['read'], to: number): void {
    if (this.isReading || !this.isOpen(to)) return
    this.isReading = true
    const after = this.searchedTo
    read(after, READ_BYTES, ({ decrees }, error) => {
      this.isReading = false
      if (error !== null && !isTemporaryError(error.cause)) this.bytesLeft = 0
      for (const [i, decree] of decrees.entries()) this.offer(after + 1 + i, decree)
      if (decrees.length > 0) this.search(read, to)
    })
  }
}

drawable((draw) => {
  READ_BYTES = draw('READ_BYTES', READ_BYTES)
})
