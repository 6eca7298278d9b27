import { type Citizen, type Page, ParliamentError } from '@paxon/citizen'
import { ENTRY_BYTES, memoryOf } from '@paxon/law'

/** How many of a folder's largest keys and subfolders are listed. */
export const PARTS_MAX = 12

export interface Size {
  readonly keys: number
  /** The size as counted against the store's limit, except for a TTL's few bytes, which listings do not report. */
  readonly bytes: number
}

/** A single key, or all keys that share a prefix up to the next slash or colon. */
export interface Part extends Size {
  readonly name: string
  readonly isFolder: boolean
}

export interface FolderSize extends Size {
  /** Sorted largest first. */
  readonly parts: readonly Part[]
  /** False while keys remain to be read. */
  readonly isComplete: boolean
}

/**
 * Reads all keys under `prefix`, and yields the running total after each page. Keys arrive sorted, so each subfolder
 * ends before the next begins. Only one page and the largest subfolders or keys are therefore kept in memory.
 */
export async function* measureFolder(
  citizen: Citizen,
  prefix: string,
  options: { readonly level: 'linearizable' | 'local'; readonly signal: AbortSignal },
): AsyncGenerator<FolderSize> {
  const all = { keys: 0, bytes: 0 }
  let largest: readonly Part[] = []
  let part: Part = { name: '', isFolder: false, keys: 0, bytes: 0 }
  for await (const { entries, next } of pagesOf(citizen, prefix, options)) {
    for (const { key, value } of entries) {
      const bytes = memoryOf(key) + memoryOf(value) + ENTRY_BYTES
      const end = key.slice(prefix.length).search(/[/:]/)
      const name = end < 0 ? key : key.slice(0, prefix.length + end + 1)
      if (name === part.name) part = { ...part, keys: part.keys + 1, bytes: part.bytes + bytes }
      else {
        largest = withPart(largest, part)
        part = { name, isFolder: end >= 0, keys: 1, bytes }
      }
      all.keys += 1
      all.bytes += bytes
    }
    yield { ...all, parts: withPart(largest, part), isComplete: next === null }
  }
}

function withPart(largest: readonly Part[], part: Part): readonly Part[] {
  if (part.bytes <= (largest[PARTS_MAX - 1]?.bytes ?? 0)) return largest
  return [...largest, part].sort((a, b) => b.bytes - a.bytes).slice(0, PARTS_MAX)
}

/**
 * Yields the pages of a listing. If the priest has dropped the listing's snapshot (`STATE_GONE`), the rest is read from
 * the current state. A priest with a full store is the first to drop such snapshots.
 */
async function* pagesOf(
  citizen: Citizen,
  prefix: string,
  options: Parameters<typeof measureFolder>[2],
): AsyncGenerator<Page> {
  let page = await citizen.page({ prefix }, options)
  yield page
  while (page.next !== null) {
    const from = `${page.entries.at(-1)?.key ?? prefix}\0`
    page = await citizen.page({ prefix }, { ...options, after: page.next }).catch((error) => {
      if (error instanceof ParliamentError && error.code === 'STATE_GONE')
        return citizen.page({ prefix, from }, options)
      throw error
    })
    yield page
  }
}
