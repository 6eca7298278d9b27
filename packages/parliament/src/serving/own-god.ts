import { chamberPages, God } from '@paxon/god'
import { withTls } from '@paxon/messenger'
import type { Log, OwnGod } from '@paxon/priest'
import type { Name } from '@paxon/synod'
import { chamberSite } from '../settings/chamber-site.ts'

interface OwnGodOptions {
  readonly founders: readonly Name[]
  /** The address at which clients reach this priest, and browsers the web console. */
  readonly url: string
  /** The origins of other web pages that may connect. */
  readonly allowOrigins: readonly string[]
  readonly roundTripMs: number | undefined
  readonly log: Log | undefined
}

const originOf = (url: string): string => new URL(withTls(url).replace(/^wss:/, 'https:')).origin

/** Creates the god and the web console that `serve` runs on a priest's own port. */
export function ownGod({ founders, url, allowOrigins, roundTripMs, log }: OwnGodOptions) {
  const logger = log && quieter(log)
  const god = new God({ names: founders, foundsOnCommand: true, isCautious: true, roundTripMs, logger })
  const site = chamberSite()
  let priests: { name: string; url: string }[] = []
  /**
   * The origins that may connect to this priest. They include all other priests, whose console pages connect here too.
   * The array is updated in place as addresses change.
   */
  const origins = [...allowOrigins]
  const facts = () => ({ priests, hasSecret: true, changes: [], founders, isDiscreet: true })
  const change = () => Promise.resolve()
  const pages = site && chamberPages({ site, token: null, origin: () => originOf(url), facts, change })
  const door: OwnGod = {
    door: god.door,
    onGet: (path) => (pages ? pages.onGet(path) : null),
    onAddresses: (urls) => {
      priests = [...urls].sort().map(([name, address]) => ({ name, url: withTls(address) }))
      origins.splice(0, origins.length, ...allowOrigins, ...priests.map((priest) => originOf(priest.url)))
    },
  }
  return { god, door, origins }
}

/**
 * Demotes god's info lines to debug, since the priest logs the same events. The field `priest` becomes `peer`, to avoid
 * a clash with the priest's own name.
 */
function quieter(log: Log) {
  const at =
    (level: 'debug' | 'warn' | 'error') =>
    ({ priest: peer, ...fields }: Readonly<Record<string, unknown>>, text: string) =>
      log[level]({ ...fields, peer }, peer === undefined || level !== 'debug' ? `god: ${text}` : `god: ${peer} ${text}`)
  return { info: log.isLevelEnabled?.('debug') ? at('debug') : () => {}, warn: at('warn'), error: at('error') }
}
