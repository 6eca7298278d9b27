import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { withTls } from '@paxon/messenger'
import { ParliamentError, type ParliamentUrl, readUrl } from '@paxon/wire'
import { rankOf, type Setting, value } from '../input/settings.ts'
import { urls } from '../input/value-parsers.ts'
import { mayMix } from './shared-flags.ts'

function urlFrom(text: string): ParliamentUrl {
  let read: ParliamentUrl
  try {
    read = readUrl(text)
  } catch (error) {
    throw error instanceof RangeError ? new RangeError(`it ${error.message}`) : error
  }
  return { ...read, at: urls(read.at) }
}

/**
 * `--url` of every command that connects. It must precede `charter` in their settings.
 *
 * Settings such as `at`, `secret-file` and `tls-ca` override their part of the URL, unless they come from a weaker
 * source: a variable, say, while the URL is a flag.
 */
export const parliamentUrl: Setting<ParliamentUrl | null> = {
  ...value<ParliamentUrl | null>('what "parliament url" prints, for addresses, secret and authority', urlFrom, {
    env: 'PARLIAMENT_URL',
    default: null,
    isSecret: true,
  }),
  check: async (url, resolved) => (mayMix(resolved) ? (await import('./mixing.ts')).besideUrl(url, resolved) : []),
  async supply(url, { values, origins }) {
    const lead = (name: string) => rankOf(origins[name]) - rankOf(origins.url)
    if (lead('dir') > 0 || lead('charter') > 0) return { url: null }
    if (lead('charter') === 0)
      throw new ParliamentError('USAGE', `${origins.url} and ${origins.charter} both name a parliament: give only one`)
    const unlessOutranked = (name: string, own: unknown) => (own === undefined || lead(name) >= 0 ? values[name] : null)
    const name = 'god' in values ? 'god' : 'at'
    // If `dir` has a local cluster, use its god and not the URL's addresses, unless the URL was given as a flag. That
    // god has its own port, which no URL contains.
    const isForIsland = name === 'god' && origins.url !== '--url' && existsSync(join(String(values.dir), 'island.json'))
    const addresses = (isForIsland || lead(name) >= 0 ? values[name] : url.at) as readonly string[] | null
    return {
      charter: null,
      [name]: url.at.every((address) => address.startsWith('wss:')) ? (addresses?.map(withTls) ?? null) : addresses,
      'secret-file': unlessOutranked('secret-file', url.secret),
      'tls-ca': unlessOutranked('tls-ca', url.ca),
    }
  },
}
