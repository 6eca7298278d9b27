import type { Clock } from '@paxon/messenger'
import { KEEP_STATE_MS } from '@paxon/wire'

/** An event, and how to get the rest if it is a part of something longer. */
export interface Piece<E> {
  /** Null if a later piece includes this one. */
  readonly event: E | null
  /** Its approximate size in bytes. */
  readonly size: number
  readonly more: Rest<E> | null
}

/** Fetches the next piece, with so many entries at most. */
export type Rest<E> = (limit?: number) => Promise<Piece<E>>

/** The pages of one state after its first. The priest keeps that state, and each is fetched when the program asks. */
export class StatePages<E> {
  /** How many bytes of the state have arrived. */
  size = 0
  readonly #clock: Clock
  /** The program has got the page before this one. */
  #due: Rest<E> | null = null
  #isFetching = false
  #isDropped = false
  #stopKeeping = NOTHING

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * @param readsAhead all pages are fetched at once, and wait in memory
   * @returns the first page as the program is to get it
   */
  begin(first: Piece<E>, readsAhead: boolean): Piece<E> {
    const page = readsAhead ? this.#ahead(first) : first
    this.size = page.size
    this.#keep(page.more)
    return page
  }

  /** Whether the program has begun with the state, and its next page has not arrived. */
  get isDue(): boolean {
    return this.#due !== null
  }

  /** The program has got a page, which this rest follows. */
  given(rest: Rest<E> | null): void {
    this.#due = rest
  }

  /** Fetches the page that is due, unless that has begun. Neither function is called after {@link drop}. */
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

  /** Shows the priest that the rest of the state is still wanted. */
  #keep(rest: Rest<E> | null): void {
    this.#stopKeeping()
    // The cancelled timer would keep the last page in memory.
    this.#stopKeeping = NOTHING
    if (rest === null) return
    this.#stopKeeping = this.#clock.after(KEEP_STATE_MS, () => {
      this.#keep(rest)
      rest(1).catch(NOTHING)
    })
  }
}

const NOTHING = (): void => {}
