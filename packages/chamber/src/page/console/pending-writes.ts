import { messageOf, ParliamentError } from '@paxon/wire'
import { oneLine } from '../../live/value-texts.ts'
import { button, byId, html } from '../elements.ts'

// Every write of the console goes through `sendWrite`, which shows it above all views until it has ended. The write
// must use the viewer's `writer`, which repeats it through an outage, and so learns how it has really ended.

/** A write that ends sooner needs no notice, since its dialog is still in view. */
const NOTICE_MS = 1_000
const MEMORY = 'writes'

export const UNDER_WAY =
  'The write is under way, and waits for up to an hour if there is no majority. Closing does not stop it, and you will be told how it ends.'
const FORGOTTEN = 'The page was loaded again before this had ended. It may have passed, or may still pass.'
const GIVEN_UP = 'The page has given up, since its secret is not accepted any more or the parliament was replaced.'

interface Notice {
  readonly what: string
  /** Null while the write is under way. */
  ending: string | null
}

/** Accessing `sessionStorage` throws if the browser blocks cookies. */
export function storage(): Storage | null {
  try {
    return sessionStorage
  } catch {
    return null
  }
}

const notices = new Set<Notice>()
const underWay = new Set<Notice>()

export const hasPendingWrite = (): boolean => underWay.size > 0

/** Shows the notices from before a reload, and makes the browser ask before it drops a write. */
export function watchWrites(): void {
  const kept: readonly Notice[] = JSON.parse(storage()?.getItem(MEMORY) ?? '[]')
  for (const { what, ending } of kept) notices.add({ what, ending: ending ?? FORGOTTEN })
  show()
  window.addEventListener('beforeunload', (event) => hasPendingWrite() && event.preventDefault())
}

/**
 * @param what names the write, such as `Saving colour`
 * @param write resolves with the reason why it has not done its work, or null if it has
 * @returns that reason, or the message of an error
 */
export async function sendWrite(what: string, write: () => Promise<string | null>): Promise<string | null> {
  const notice: Notice = { what, ending: null }
  // An earlier outcome would be taken for that of this write, which gets no notice if it ends quickly.
  for (const earlier of notices) if (earlier.what === what && earlier.ending !== null) notices.delete(earlier)
  underWay.add(notice)
  show()
  const timer = setTimeout(() => {
    notices.add(notice)
    show()
  }, NOTICE_MS)
  const failure = await write().catch(failureOf)
  clearTimeout(timer)
  notice.ending = failure ?? 'It has passed.'
  underWay.delete(notice)
  show()
  return failure
}

/**
 * Returns an error's message, and says if the outcome is unknown. A refusal of the last attempt does not mention that
 * an earlier one may have passed.
 */
function failureOf(error: unknown): string {
  if (!(error instanceof ParliamentError)) return messageOf(error)
  const why = error.code === 'CLOSED' ? GIVEN_UP : error.message
  return `${error.outcome === 'unknown' ? 'The outcome is unknown.' : 'It has failed.'} ${why}`
}

function show(): void {
  const kept = [...new Set([...notices, ...underWay])]
  if (kept.length === 0) storage()?.removeItem(MEMORY)
  else storage()?.setItem(MEMORY, JSON.stringify(kept))
  const lines = [...notices].map((notice) => {
    const dismiss = () => {
      notices.delete(notice)
      show()
      byId('views').focus()
    }
    const { what, ending } = notice
    const said = oneLine(ending ?? 'It is under way, and waits for an answer of the priests.')
    return html(
      'p',
      {},
      html('b', {}, `${oneLine(what)}:`),
      ` ${said} `,
      ending === null ? '' : button('Dismiss', dismiss),
    )
  })
  byId('pending').replaceChildren(...lines)
}
