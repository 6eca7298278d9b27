import { ParliamentError } from '@paxon/citizen'
import { whyOf } from './follower.js'

/**
 * Keeps the answer to a question up to date: it asks again whenever the parliament has moved on, and only once at a
 * time. So a view costs the same however fast decrees pass.
 */
export class RefreshedAnswer<T> {
  /** The last answer; it stays when a later attempt fails. */
  answer: T | null = null
  failure: string | null = null
  /** Asking again would only fill the logs of the priests with refusals. */
  isForbidden = false
  private readonly read: (before: T | null) => Promise<T>
  private readonly onChange: () => void
  private isUnderWay = false
  private moment: string | null = null

  constructor(read: (before: T | null) => Promise<T>, onChange: () => void) {
    this.read = read
    this.onChange = onChange
  }

  /** @param moment changes whenever the answer may have changed */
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
