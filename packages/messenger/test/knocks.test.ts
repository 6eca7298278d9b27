import { Knocks, knocksOfThisPage, type Page, type Violation } from '../src/browser/knocks.ts'
import { BrowserNetwork, type BrowserSocketClass } from '../src/browser/network.ts'
import { ManualClock } from '../src/clocks.ts'

const urlOf = (n: number) => `ws://127.0.0.1:${4701 + n}`
const ALPHA = urlOf(0)
const FIVE = [0, 1, 2, 3, 4].map(urlOf)
const DIAL_MS = 1_000
const STEP_MS = 50
const MINUTE = 60_000

/** What is at every address. A number is the status with which a proxy answers. */
type Far = 'up' | 'dead' | 'frozen' | 'other origin' | number

const answer = (status: number, challenge?: string) =>
  ({ status, headers: new Headers(challenge ? { 'www-authenticate': challenge } : {}) }) as Response

/** A browser and what it reaches, on a clock that the test moves. */
class FakeBrowser implements Page {
  far: Far = 'up'
  /** What stops knocks, whatever is there. */
  obstacle: 'policy' | 'extension' | 'full pool' | null = null
  knockMs = 1
  openMs = 1
  readonly knocks: string[] = []
  sockets = 0
  passwordDialogs = 0
  origin = 'https://page.example'
  url = 'https://page.example/'
  /** What a proxy answers in place of `far` to a request without credentials. */
  login: ((url: string) => Response | undefined) | null = null
  readonly clock = new ManualClock()
  private onViolation: (event: Violation) => void = () => {}
  private readonly network: BrowserNetwork
  readonly isFirefox: boolean

  constructor(isFirefox = false) {
    this.isFirefox = isFirefox
    const browser = this
    class Socket {
      onopen = () => {}
      onclose = () => {}
      constructor() {
        browser.sockets += 1
        const { far, clock, openMs } = browser
        if (far !== 'frozen') clock.after(openMs, () => (far === 'up' ? this.onopen() : this.onclose()))
      }
      close(): void {}
    }
    const knocks = new Knocks(this, this.clock)
    this.network = new BrowserNetwork({}, Socket as unknown as BrowserSocketClass, knocks, this.clock)
  }

  addEventListener(_: string, listener: (event: Violation) => void): void {
    this.onViolation = listener
  }

  fetch(url: string, init: RequestInit & { signal: AbortSignal }): Promise<Response> {
    const { signal, credentials, mode, redirect } = init
    const { far, obstacle, clock } = this
    this.knocks.push(url)
    if (far === 401 && credentials !== 'omit') this.passwordDialogs += 1
    const login = credentials === 'omit' ? this.login?.(url) : undefined
    // A status of 0 stands for a redirect to another origin, whose answer a page may not read.
    if (login?.status === 0 ? redirect !== 'manual' : !url.startsWith(this.origin) && mode !== 'no-cors')
      return Promise.reject(new TypeError('Failed to fetch'))
    if (login !== undefined) return Promise.resolve(login)
    return new Promise((resolve, reject) => {
      signal.addEventListener('abort', reject)
      if (obstacle === 'policy')
        clock.after(0, () => this.onViolation({ blockedURI: url, effectiveDirective: 'connect-src' }))
      if (obstacle === 'policy' || obstacle === 'extension' || far === 'dead') reject(new TypeError('Failed to fetch'))
      else if (far !== 'frozen' && obstacle === null)
        clock.after(this.knockMs, () => resolve(answer(typeof far === 'number' ? far : 0)))
    })
  }

  begin(url: string, done: (outcome: string) => void): () => void {
    const options = { url, door: 'citizen', timeoutMs: DIAL_MS, maxFrameBytes: 100 } as const
    return this.network.dial(options, (_, failure) => done(failure?.message ?? 'open'))
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) {
      for (let iteration = 0; iteration < 16; iteration++) await null
      this.clock.advance(STEP_MS)
    }
  }

  /** @returns `open`, or why not */
  async dial(url = ALPHA): Promise<string> {
    const outcomes: string[] = []
    this.begin(url, (outcome) => outcomes.push(outcome))
    while (outcomes.length === 0) await this.pass(STEP_MS)
    return outcomes.join()
  }

  /** Dials in rounds as a citizen does, until a socket opens or the time is over. @returns how long that took */
  async search(msMax: number, urls = [ALPHA]): Promise<number> {
    const begin = this.clock.now()
    for (; this.clock.now() - begin < msMax; await this.pass(400))
      for (const url of urls) if ((await this.dial(url)) === 'open') return this.clock.now() - begin
    return Number.POSITIVE_INFINITY
  }

  async outage(far: Far, ms: number, urls = [ALPHA]): Promise<void> {
    this.far = far
    await this.search(ms, urls)
    this.far = 'up'
  }
}

let browser: FakeBrowser

beforeEach(() => {
  browser = new FakeBrowser()
})

test('outside of a browser nothing knocks', () => {
  expect(knocksOfThisPage()).toBeNull()
})

test('the first dial opens its socket at once, and so does one after a success', async () => {
  browser.begin(ALPHA, () => {})
  expect([browser.sockets, browser.knocks]).toEqual([1, []])
  await browser.outage('dead', 1_000)
  await browser.dial()
  const knocks = browser.knocks.length
  expect([await browser.dial(), browser.knocks.length]).toEqual(['open', knocks])
})

test('a knock goes to /live behind the path of the address, with TLS if that has it', async () => {
  await browser.outage('dead', 600, ['wss://a.example/alpha/'])
  expect(browser.knocks).toEqual(['https://a.example/alpha/live'])
})

test.each<Far>(['dead', 'frozen', 502])('a minute in which all five are %s costs few sockets', async (far) => {
  await browser.outage(far, MINUTE, FIVE)
  expect(browser.sockets).toBeLessThanOrEqual(4 * FIVE.length)
  expect(await browser.search(MINUTE, FIVE)).toBeLessThan(5_000)
})

test('after an outage the first dial succeeds, although the browser holds its socket back', async () => {
  await browser.outage('dead', MINUTE, FIVE)
  browser.openMs = 5_000
  expect(await browser.dial()).toBe('open')
})

test('a page with few failures waits no longer for a socket than before', async () => {
  await browser.outage('dead', 100)
  browser.openMs = 5_000
  expect(await browser.dial()).toContain(`no answer in ${DIAL_MS} ms`)
})

test('no dial waits longer than before for a frozen priest', async () => {
  await browser.outage('dead', MINUTE, FIVE)
  await browser.outage('frozen', 10_000, FIVE)
  browser.far = 'frozen'
  for (let dial = 0; dial < 200; dial++) {
    const begin = browser.clock.now()
    expect(await browser.dial()).not.toBe('open')
    expect(browser.clock.now() - begin).toBeLessThanOrEqual(DIAL_MS + STEP_MS)
  }
})

test('dials share a knock, and one that takes longer than a dial serves the next', async () => {
  await browser.outage('dead', MINUTE)
  const knocks = browser.knocks.length
  browser.knockMs = 3 * DIAL_MS
  expect(await browser.search(MINUTE)).toBeLessThan(4 * DIAL_MS)
  expect(browser.knocks.length).toBe(knocks + 1)
})

test('a dial that is given up during its knock opens no socket and reports nothing', async () => {
  await browser.outage('dead', 100)
  const done = jest.fn()
  browser.begin(ALPHA, done)()
  await browser.pass(MINUTE)
  expect([browser.sockets, browser.knocks.length, done.mock.calls, browser.clock.pending]).toEqual([1, 1, [], 0])
})

test('a policy that forbids knocks is violated once, and then each dial has its socket', async () => {
  browser.obstacle = 'policy'
  await browser.outage('dead', MINUTE)
  expect([await browser.dial(), browser.knocks.length]).toEqual(['open', 1])
})

test.each(['extension', 'full pool'] as const)(
  'a page comes back if its knocks are stopped unseen: %s',
  async (obstacle) => {
    browser.obstacle = obstacle
    await browser.outage('dead', 3_000)
    expect(await browser.search(MINUTE)).toBeLessThan(5_000)
    await browser.outage('dead', 10 * MINUTE, FIVE)
    expect(await browser.search(10 * MINUTE)).toBeLessThan(130_000)
  },
)

test.each([2_000, 4_000, 8_000, 10_000])('unseen stops of its knocks delay no page after %d ms', async (ms) => {
  browser.obstacle = 'extension'
  await browser.outage('dead', ms)
  expect(await browser.search(MINUTE)).toBeLessThan(1_500)
})

test.each([
  ['Chromium', 15],
  ['Firefox', 6],
])('in %s, a minute without its only priest costs a page at most %d sockets', async (name, most) => {
  browser = new FakeBrowser(name === 'Firefox')
  await browser.outage('dead', MINUTE)
  expect(browser.sockets).toBeLessThanOrEqual(most)
})

test('a page knocks only with the fetch of its browser, since a wrapper may throw or log the user out', async () => {
  const builtIn = Object.assign(
    jest.fn(async (_: string) => answer(401, 'Basic')),
    { toString: () => 'function fetch() {\n    [native code]\n}' },
  )
  const origin = 'http://127.0.0.1:4701'
  const page = { origin, location: { href: `${origin}/app` }, navigator: { userAgent: '' }, addEventListener() {} }
  const knocksWith = (fetch: unknown) => knocksOfThisPage({ ...page, crossOriginIsolated: false, fetch })
  for (const wrapper of [undefined, () => {}, builtIn.bind(null)]) expect(knocksWith(wrapper)).toBeNull()
  knocksWith(builtIn)?.socketFailed(ALPHA)
  await knocksWith(builtIn)?.knock(ALPHA)
  expect(builtIn.mock.calls.map(([url]) => url.slice(origin.length))).toEqual(['/live', '/app', '/live'])
})

test('a failure names --allow-origin only where that can be the cause', async () => {
  const blames = async (far: Far, url: string) => {
    browser.far = far
    await browser.dial(url)
    return (await browser.dial(url)).includes('--allow-origin')
  }
  expect(await browser.dial()).toBe('open')
  expect([await blames('other origin', urlOf(1)), await blames('dead', urlOf(2))]).toEqual([true, false])
  expect(await blames('other origin', ALPHA)).toBe(false)
})

test('a proxy that asks for a password opens no dialog, and its 401 counts as an answer', async () => {
  await browser.outage('dead', MINUTE)
  browser.far = 401
  const sockets = browser.sockets
  await browser.dial()
  expect([browser.passwordDialogs, browser.sockets - sockets]).toEqual([0, 1])
})

describe("behind a proxy of the page's own origin", () => {
  const PAGE = 'http://127.0.0.1:4701/app'
  beforeEach(() => {
    browser.origin = new URL(PAGE).origin
    browser.url = `${PAGE}?code=once#top`
  })

  test.each([
    ['a cookie', answer(401)],
    ['a token', answer(401, 'Bearer realm="site"')],
    ['a login at another address', answer(0)],
    ['the password with which the page was loaded', answer(401, 'Basic realm="site"')],
  ])('that demands %s, an outage costs few sockets', async (_, refusal) => {
    browser.login = () => refusal
    await browser.outage(502, MINUTE)
    expect(browser.sockets).toBeLessThanOrEqual(15)
    expect(await browser.search(MINUTE)).toBeLessThan(1_000)
  })

  test('that demands the password of the page by Digest, with a new nonce each time, an outage costs few sockets', async () => {
    let nonce = 0
    browser.login = () => answer(401, `Digest realm="site", nonce="${++nonce}", qop="auth", opaque="${nonce}"`)
    await browser.outage(502, MINUTE)
    expect(browser.sockets).toBeLessThanOrEqual(15)
  })

  test.each([
    ['another password', 'Digest realm="operators", nonce="1"', answer(401, 'Digest realm="site", nonce="1"')],
    ['no password', 'Basic realm="operators"', answer(200)],
    ['no password', 'negotiate', answer(200)],
    ['another password', 'Basic realm="operators"', answer(401, 'Basic realm="site"')],
  ])('a page with %s gets no dialog for %s', async (_, challenge, atPage) => {
    browser.login = (url) => (url === PAGE ? atPage : answer(401, challenge))
    await browser.outage(401, 2_000)
    expect([browser.passwordDialogs, browser.knocks]).toEqual([0, expect.arrayContaining([PAGE])])
  })

  test.each(['about:srcdoc', 'blob:http://127.0.0.1:4701/id'])('%s logs in, and is never requested', async (url) => {
    browser.url = url
    browser.login = () => answer(401)
    await browser.outage(502, MINUTE)
    expect(browser.sockets).toBeLessThanOrEqual(15)
    browser.login = () => answer(401, 'Basic realm="operators"')
    await browser.outage(401, 2_000)
    expect([browser.passwordDialogs, ...new Set(browser.knocks)]).toEqual([0, 'http://127.0.0.1:4701/live'])
  })

  test.each([200, 502])('that demands nothing, a knock with the status %d is one request', async (status) => {
    await browser.outage(status, 100)
    browser.far = status
    await browser.dial()
    expect(browser.knocks).toHaveLength(1)
  })
})
