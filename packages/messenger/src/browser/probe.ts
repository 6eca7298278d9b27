/** The features of a web page or worker that a probe uses. */
export interface ProbingPage {
  readonly origin: string | undefined
  /** The address from which the page was loaded. For a frame or a worker it can be `about:` or `blob:`. */
  readonly url: string | undefined
  fetch(url: string, init: { readonly signal: AbortSignal }): Promise<Answer>
}

interface Answer {
  readonly status: number
  readonly headers: { get(name: string): string | null }
}

/** The authentication schemes for which browsers open a password dialog. */
const PROMPTING = /\b(?:basic|digest|ntlm|negotiate)\b/i

/**
 * Sends `HEAD url`, and returns the status, or 0 if the browser hides it. Rejects if there is no response.
 *
 * With credentials, a proxy's 401 can open a password dialog, which in Firefox stops all timers of the page. Without
 * them, a proxy that demands a login does not show whether the priest is back. So the request is first sent without
 * credentials, and repeated with them only if the refusal asks for no password, or for that of the page itself.
 */
export async function probe(page: ProbingPage, url: string, signal: AbortSignal): Promise<number> {
  const head = (target: string, more: object = { redirect: 'manual' }) => {
    const init = { method: 'HEAD', cache: 'no-store', credentials: 'omit', signal, ...more }
    return page.fetch(target, init)
  }
  // The browser hides the status and headers of another origin. `no-cors` works with priests of every release.
  if (page.origin !== new URL(url).origin) return (await head(url, { mode: 'no-cors' })).status

  const anonymous = await head(url)
  if (anonymous.status === 200 || anonymous.status >= 500) return anonymous.status
  const challenge = challengeOf(anonymous)
  if (PROMPTING.test(challenge)) {
    // The browser already has the password if it needed the same one to load the page.
    const own = page.url?.startsWith(`${page.origin}/`) && page.url.replace(/[?#].*/, '')
    const ofPage = own && (await head(own).then(challengeOf, () => ''))
    if (ofPage !== challenge) return anonymous.status
  }
  return (await head(url, { redirect: 'manual', credentials: 'same-origin' })).status
}

/** Returns what a refusal asks for, without the parameters that Digest changes with each response. */
const challengeOf = ({ headers }: Answer): string =>
  (headers.get('www-authenticate') ?? '').replace(/\b(?:nonce|opaque)="[^"]*"/gi, '')
