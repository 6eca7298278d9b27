import { ParliamentError } from '@paxon/citizen'
import { whyOf } from './follower.ts'

/**
 * Caches a query's result, and reruns the query when it may be stale. At most one request is in flight, so a view's
 * cost does not grow with the write rate.
 */
export class RefreshedAnswer<T> {
  /** The last successful result, kept when a later attempt fails. */
  answer: T | null = null
  failure: string | null = null
  /** Stops further attempts, which would only fill the priests' logs with refusals. */
  isForbidden = false
  private readonly read: (before: T | null) => Promise<T>
  private readonly onChange: () => void
  private isUnderWay = false
  private moment: string | null = null

  constructor(read: (before: T | null) => Promise<T>, onChange: () => void) {
    this.read = read
    this.onChange = onChange
  }

  /** @param moment a cache key that changes whenever the result may have changed */
  async refresh(moment: string): Promise<void> {
    if (this.isUnderWay || this.isForbidden || moment === this.moment) return
    this.isUnderWay = true
    this.moment = moment
    try {
      this.answer = await this.read(this.answer)
      this.failure = null
    } catch (error) {
      this.isForbidden = error instanceof ParliamentError && error.code === 'FORBIDDEN'
      this.failure = whyOf(error)
      if (this.isForbidden) this.answer = null
    }
    this.isUnderWay = false
    this.onChange()
  }
}
