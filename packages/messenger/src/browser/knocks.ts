import { type Clock, systemClock } from '../clocks.js'

/** What is used here of a page or a worker. */
export interface Page {
  readonly isFirefox: boolean
  fetch(url: string, init: { readonly signal: AbortSignal }): Promise<{ readonly status: number }>
  addEventListener(type: 'securitypolicyviolation', listener: (event: Violation) => void): void
}

export interface Violation {
  readonly blockedURI: string
  readonly effectiveDirective: string
}

/** An address whose last socket has failed. */
interface Failed {
  /** How many sockets have failed in a row, and when the last one did. */
  readonly sockets: number
  readonly at: number
  /** What came of the last knock since then. */
  outcome: 'answered' | 'refused' | 'silent' | null
  knocking: Promise<void> | null
}

/** A knock outlasts the dial that has begun it, so that the next dial profits from a slow answer. */
const KNOCK_MS = 4_000
/** The pause before a socket that no knock has allowed. It doubles with each one that fails. */
const BLIND_MS_MIN = 1_000
/**
 * So many sockets, shared among the failed addresses, come before that pause grows. A page whose knocks are stopped
 * then bears a short outage as if it did not knock. Only Firefox punishes so few failures.
 */
const FREE_SOCKETS = 9
/** Firefox forgets a failure after two minutes at the latest. */
const BLIND_MS_MAX = 128_000
/** After about so many failures in that time, Chromium may hold a socket back for longer than a dial waits. */
const PUNISHED = { failures: 8, withinMs: 240_000, heldBackMs: 5_000 }

/**
 * Browsers punish a page for WebSockets that fail. Chromium delays all its next ones by up to 5 s. Firefox delays those
 * to the same port by up to a minute, and all others to that host wait behind them. HTTP requests are not punished. So
 * an address that has failed gets its next socket when it has answered such a request, a knock.
 *
 * An extension, a service worker or a header may stop only the knocks, and a page is not told so. Therefore such an
 * address also gets a socket after pauses that grow faster than the punishment.
 */
export class Knocks {
  private readonly page: Page
  private readonly clock: Clock
  private readonly failed = new Map<string, Failed>()
  /** The addresses at which a socket has ever opened. */
  private readonly admitting = new Set<string>()
  /** The origins to which the page's content security policy forbids requests. They are dialled without knocks. */
  private readonly barred = new Set<string>()
  /** When the last sockets failed, at any address. */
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
    // Chromium adds up the failures of all addresses, so these share one rate.
    const addresses = this.failed.size
    const free = this.page.isFirefox ? 0 : Math.floor(FREE_SOCKETS / addresses)
    const doublings = failed.sockets - Math.max(free, 1)
    const pauseMs = doublings < 0 ? BLIND_MS_MIN : BLIND_MS_MIN * 2 ** doublings * addresses
    return this.clock.now() >= failed.at + Math.min(pauseMs, BLIND_MS_MAX)
  }

  /** Resolves when the knock has ended in any way. Dials of one address share it. */
  async knock(url: string): Promise<void> {
    const failed = this.failedAt(url)
    if (failed === undefined) return
    failed.knocking ??= this.request(url).then((outcome) => {
      failed.outcome = outcome
      failed.knocking = null
    })
    await failed.knocking
  }

  /** How much longer than usual a socket may take. One that hangs gets no more, since in Firefox it blocks others. */
  heldBackMs(url: string): number {
    const outcome = this.failedAt(url)?.outcome
    const since = this.failureTimes.at(-PUNISHED.failures) ?? Number.NEGATIVE_INFINITY
    const isPunished = this.clock.now() - since < PUNISHED.withinMs
    return isPunished && (outcome === 'answered' || outcome === 'refused') ? PUNISHED.heldBackMs : 0
  }

  /** Not if it has admitted this page before, or if nothing answers there. */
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

  /** The page need not read the answer, so this needs no CORS and works with priests of every release. */
  private async request(url: string): Promise<Failed['outcome']> {
    const late = new AbortController()
    const cancel = this.clock.after(KNOCK_MS, () => late.abort())
    // With credentials, a proxy's 401 would open a password dialog, which in Firefox stops all timers of the page.
    const init = { method: 'HEAD', mode: 'no-cors', cache: 'no-store', credentials: 'omit', signal: late.signal }
    try {
      const { status } = await this.page.fetch(knockUrl(url), init)
      // A proxy answers in place of a dead priest. The page sees that status only from its own origin.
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
  readonly navigator: { readonly userAgent: string }
  readonly fetch: Page['fetch']
}

/** All citizens of a page share the knocks, as they share the punishment. Null if the page must not knock. */
export function knocksOfThisPage(global: object = globalThis): Knocks | null {
  const page = global as Globals
  // Only browsers have this field, and where it is true they block the answers.
  if (page.crossOriginIsolated !== false) return null
  // A page's wrapper of `fetch` may throw at an answer that it cannot read, or log the user out after a 401.
  if (shared === null && /^function fetch\(\) \{\s*\[native code\]/.test(String(page.fetch))) {
    const [fetch, addEventListener] = [page.fetch.bind(page), page.addEventListener.bind(page)]
    const isFirefox = page.navigator.userAgent.includes('Firefox/')
    shared = new Knocks({ isFirefox, fetch, addEventListener }, systemClock)
  }
  return shared
}
