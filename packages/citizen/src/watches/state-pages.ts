import type { Clock } from '@paxon/messenger'
import { KEEP_STATE_MS } from '@paxon/wire'

/** An event and, if it is one page of a larger state, a function that fetches the next. */
export interface Piece<E> {
  /** Null if this page is held back, to be delivered with the later pages as one event. */
  readonly event: E | null
  /** The approximate size in bytes. */
  readonly size: number
  readonly more: Rest<E> | null
}

/** Fetches the next piece, with at most `limit` entries. */
export type Rest<E> = (limit?: number) => Promise<Piece<E>>

/** Fetches the later pages of one state as the program asks for them. The priest keeps that state meanwhile. */
export class StatePages<E> {
  /** How many bytes of the state have arrived. */
  size = 0
  readonly #clock: Clock
  /** Fetches the next page. Set once the program has received the previous one. */
  #due: Rest<E> | null = null
  #isFetching = false
  #isDropped = false
  #stopKeeping = NOTHING

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * @param readsAhead whether to prefetch all pages into memory
   * @returns the first page, to deliver to the program
   */
  begin(first: Piece<E>, readsAhead: boolean): Piece<E> {
    const page = readsAhead ? this.#ahead(first) : first
    this.size = page.size
    this.#keep(page.more)
    return page
  }

  /** Whether the program has received a page of the state, and the next page has yet to be fetched. */
  get isDue(): boolean {
    return this.#due !== null
  }

  /** Records that the program has received a page. `rest` fetches the next one. */
  given(rest: Rest<E> | null): void {
    this.#due = rest
  }

  /** Fetches the due page, unless a fetch is in flight. Neither callback is called after {@link drop}. */
  fetch(onPage: (page: Piece<E>) => void, onLost: (error: unknown) => void): void {
    if (this.#due === null || this.#isFetching) return
    this.#isFetching = true
    const settle = (act: () => void) => {
      if (this.#isDropped) return
      this.#isFetching = false
      this.#due = null
      act()
    }
    this.#due().then(
      (page) =>
        settle(() => {
          this.size += page.size
          this.#keep(page.more)
          onPage(page)
        }),
      (error) => settle(() => onLost(error)),
    )
  }

  drop(): void {
    this.#isDropped = true
    this.#keep(null)
  }

  #ahead(piece: Piece<E>): Piece<E> {
    if (piece.more === null || this.#isDropped) return piece
    const next = piece.more().then((fetched) => this.#ahead(fetched))
    next.catch(NOTHING)
    return { ...piece, more: () => next }
  }

  /** Periodically requests one entry, so that the priest does not discard the rest of the state. */
  #keep(rest: Rest<E> | null): void {
    this.#stopKeeping()
    // Drop the cancelled timer's closure, which would keep the last page in memory.
    this.#stopKeeping = NOTHING
    if (rest === null) return
    this.#stopKeeping = this.#clock.after(KEEP_STATE_MS, () => {
      this.#keep(rest)
      rest(1).catch(NOTHING)
    })
  }
}

const NOTHING = (): void => {}
