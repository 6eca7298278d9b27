import type { Facts } from './facts.ts'
import { isOutOfSight, type LivePriest } from './live-scene.ts'

/**
 * How long a priest must be unreachable before advice is shown. It is also briefly unreachable when it freezes or
 * restarts, or the page opens.
 */
const PATIENCE_MS = 6_000

export interface Advice {
  readonly problem: string
  readonly cure: string
  readonly links: readonly string[]
}

/** Suggests fixes when this browser cannot reach healthy priests. Browsers hide the cause from the page. */
export class ReachAdvice {
  private readonly facts: Facts
  private readonly origin: string
  private outOfSightSince = new Map<string, number>()

  constructor(facts: Facts, origin: string) {
    this.facts = facts
    this.origin = origin
  }

  on(priests: readonly LivePriest[], now: number): Advice | null {
    const hidden = priests.filter(isOutOfSight)
    const sinceOf = (name: string) => this.outOfSightSince.get(name) ?? now
    this.outOfSightSince = new Map(hidden.map(({ name }) => [name, sinceOf(name)]))
    const due = this.facts.priests.filter(({ name }) => now - sinceOf(name) >= PATIENCE_MS)
    if (due.length === 0) return null
    const whom = `cannot reach ${namesOf(due)}, but other priests can.`
    if (this.facts.isRelayed) return { problem: `The console ${whom}`, cure: 'The tab Priests says why.', links: [] }
    // Suggest `--allow-origin` only for priests that never answered. The others evidently allow this origin.
    const strangers = due.filter(({ name }) => hidden.some((one) => one.name === name && one.status === null))
    const cures = due.some(({ url }) => url.startsWith('wss:'))
      ? [OWN_CERTIFICATES]
      : strangers.length > 0
        ? [`If a link opens, start ${namesOf(strangers)} with --allow-origin ${this.origin}.`]
        : []
    return {
      problem: `This browser ${whom}`,
      cure: [...cures, 'If a link does not load at all, check DNS and firewalls.'].join(' '),
      links: due.map(({ url }) => `${url.startsWith('wss:') ? 'https' : 'http'}://${new URL(url).host}/live`),
    }
  }
}

const OWN_CERTIFICATES =
  'Each priest has its own certificate. Use "parliament console", which verifies them, or open each link and accept its certificate.'

const namesOf = (priests: Facts['priests']): string => priests.map(({ name }) => name).join(' and ')
