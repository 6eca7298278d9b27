import { type Clock, systemClock } from '../clocks.ts'
import { type ProbingPage, probe } from './probe.ts'

/** The features of a web page or worker that `Knocks` uses. */
export interface Page extends ProbingPage {
  readonly isFirefox: boolean
  addEventListener(type: 'securitypolicyviolation', listener: (event: Violation) => void): void
}

export interface Violation {
  readonly blockedURI: string
  readonly effectiveDirective: string
}

/** An address whose last socket has failed. */
interface Failed {
  /** The number of consecutive socket failures. `at` is the time of the latest. */
  readonly sockets: number
  readonly at: number
  /** The outcome of the latest HTTP probe (knock) since that failure. */
  outcome: 'answered' | 'refused' | 'silent' | null
  knocking: Promise<void> | null
}

/**
 * The timeout of an HTTP probe, which checks whether a priest is back. The probe continues after its dial has timed
 * out, so a slow answer still helps the next dial.
 */
const KNOCK_MS = 4_000
/**
 * If an address's HTTP probes go unanswered, a WebSocket is tried anyway after this pause. The pause doubles as those
 * WebSockets fail.
 */
const BLIND_MS_MIN = 1_000
/**
 * How many WebSockets may fail, across all failed addresses, before the pause between attempts starts doubling. A page
 * that cannot probe over HTTP thus still reconnects quickly after a short outage. Firefox gets no such allowance, since
 * it alone delays new sockets after so few failures.
 */
const FREE_SOCKETS = 9
/** The maximum backoff. Firefox forgets a failure after two minutes at most. */
const BLIND_MS_MAX = 128_000
/** After about `failures` failed sockets in `withinMs`, Chromium may delay a new socket beyond the dial timeout. */
const PUNISHED = { failures: 8, withinMs: 240_000, heldBackMs: 5_000 }

/**
 * Avoids the delays that browsers impose after failed WebSockets:
 *
 * - Chromium delays all of the page's later WebSockets by up to 5 s.
 * - Firefox delays those to the same port by up to a minute, and all others to that host wait behind them.
 *
 * Failed HTTP requests cause no delay. So a failed address is probed over HTTP (a knock), and redialled once it
 * answers.
 *
 * An extension, a service worker or a header may silently block just the probes. A failed address is therefore also
 * redialled after a backoff that grows faster than the browser's delay.
 */
export class Knocks {
  private readonly page: Page
  private readonly clock: Clock
  private readonly failed = new Map<string, Failed>()
  /** The addresses at which a socket has ever opened. */
  private readonly admitting = new Set<string>()
  /** The origins to which the page's content security policy forbids requests. They are dialled without probes. */
  private readonly barred = new Set<string>()
  /** The times of the latest socket failures, at any address. */
  private failureTimes: readonly number[] = []

  constructor(page: Page, clock: Clock) {
    this.page = page
    this.clock = clock
    page.addEventListener('securitypolicyviolation', ({ blockedURI, effectiveDirective }) => {
      if (effectiveDirective === 'connect-src' && URL.canParse(blockedURI)) this.barred.add(new URL(blockedURI).origin)
    })
  }

  allowsSocket(url: string): boolean {
    const failed = this.failedAt(url)
    if (failed === undefined || failed.outcome === 'answered') return true
    // Chromium's delay grows with the failures at all addresses together. So the more addresses have failed, the longer
    // each must pause.
    const addresses = this.failed.size
    const free = this.page.isFirefox ? 0 : Math.floor(FREE_SOCKETS / addresses)
    const doublings = failed.sockets - Math.max(free, 1)
    const pauseMs = doublings < 0 ? BLIND_MS_MIN : BLIND_MS_MIN * 2 ** doublings * addresses
    return this.clock.now() >= failed.at + Math.min(pauseMs, BLIND_MS_MAX)
  }

  /**
   * Probes a failed address over HTTP, and resolves whatever the outcome. Concurrent calls for `url` share one probe.
   */
  async knock(url: string): Promise<void> {
    const failed = this.failedAt(url)
    if (failed === undefined) return
    failed.knocking ??= this.request(url).then((outcome) => {
      failed.outcome = outcome
      failed.knocking = null
    })
    await failed.knocking
  }

  /**
   * Returns how many ms to add to the dial timeout, because Chromium may delay the socket after many failures. Returns
   * 0 if the address ignored its HTTP probe: the socket would probably hang, and in Firefox that blocks other sockets.
   */
  heldBackMs(url: string): number {
    const outcome = this.failedAt(url)?.outcome
    const since = this.failureTimes.at(-PUNISHED.failures) ?? Number.NEGATIVE_INFINITY
    const isPunished = this.clock.now() - since < PUNISHED.withinMs
    return isPunished && (outcome === 'answered' || outcome === 'refused') ? PUNISHED.heldBackMs : 0
  }

  /**
   * Whether the priest may be rejecting this page's origin. False if `url` has accepted the page before, or is down.
   */
  mayRefuseOrigin(url: string): boolean {
    return !this.admitting.has(url) && (this.failedAt(url)?.outcome ?? 'answered') === 'answered'
  }

  socketFailed(url: string): void {
    const at = this.clock.now()
    this.failed.set(url, { sockets: (this.failed.get(url)?.sockets ?? 0) + 1, at, outcome: null, knocking: null })
    this.failureTimes = [...this.failureTimes, at].slice(-PUNISHED.failures)
  }

  socketOpened(url: string): void {
    this.failed.delete(url)
    this.admitting.add(url)
  }

  private failedAt(url: string): Failed | undefined {
    const failed = this.failed.get(url)
    return failed && !this.barred.has(new URL(knockUrl(url)).origin) ? failed : undefined
  }

  private async request(url: string): Promise<Failed['outcome']> {
    const late = new AbortController()
    const cancel = this.clock.after(KNOCK_MS, () => late.abort())
    try {
      const status = await probe(this.page, knockUrl(url), late.signal)
      // A 5xx status is a proxy answering for a dead priest. The status is visible only for same-origin requests.
      return status >= 500 ? 'refused' : 'answered'
    } catch {
      return late.signal.aborted ? 'silent' : 'refused'
    } finally {
      cancel()
    }
  }
}

const knockUrl = (url: string): string => `${url.replace(/^ws/, 'http').replace(/(?<!\/)\/+$/, '')}/live`

let shared: Knocks | null = null

/** The part of a browser's global object that is read here. */
interface Globals extends Pick<Page, 'addEventListener'> {
  readonly crossOriginIsolated?: boolean
  readonly origin?: string
  readonly location?: { readonly href: string }
  readonly navigator: { readonly userAgent: string }
  readonly fetch: Page['fetch']
}

/**
 * Returns the `Knocks` that all citizens of a web page share, since browsers count failed WebSockets per page. Null if
 * the page cannot safely send HTTP probes.
 */
export function knocksOfThisPage(global: object = globalThis): Knocks | null {
  const page = global as Globals
  // Outside browsers `crossOriginIsolated` is undefined, and no probes are needed. If it is true, the browser would
  // block the probes' responses.
  if (page.crossOriginIsolated !== false) return null
  // Probe only with the native `fetch`. A wrapper installed by the page might throw on the probe's unreadable response,
  // or log the user out after a 401.
  if (shared === null && /^function fetch\(\) \{\s*\[native code\]/.test(String(page.fetch))) {
    const [fetch, addEventListener] = [page.fetch.bind(page), page.addEventListener.bind(page)]
    const isFirefox = page.navigator.userAgent.includes('Firefox/')
    shared = new Knocks(
      { isFirefox, origin: page.origin, url: page.location?.href, fetch, addEventListener },
      systemClock,
    )
  }
  return shared
}
