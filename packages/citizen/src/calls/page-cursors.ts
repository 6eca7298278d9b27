import { drawable } from '@paxon/law'
import { Premise } from '../premises.ts'

let CURSORS_MAX = 256

/**
 * The premises of the latest cursors that `page` has returned to a citizen. A cursor cannot name its parliament, since
 * clients of earlier releases must be able to read it.
 */
export class Cursors {
  readonly #known = new Map<string, Premise>()

  premiseOf(after = ''): Premise {
    return this.#known.get(after) ?? new Premise('STATE_GONE')
  }

  add(next: string, premise: Premise): void {
    this.#known.delete(next)
    const [oldest = ''] = this.#known.set(next, premise).keys()
    if (this.#known.size > CURSORS_MAX) this.#known.delete(oldest)
  }
}

drawable((draw) => {
  CURSORS_MAX = draw('CURSORS_MAX', CURSORS_MAX)
})
