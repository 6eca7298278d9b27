import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { type Access, askPriest, type PriestAnswer } from '@paxon/god'
import { NodeDisk, readLedger } from '@paxon/ledger'
import { type Network, withTls } from '@paxon/messenger'
import { isName } from '@paxon/synod'
import { ParliamentError, stretch } from '@paxon/wire'
import type { Founder } from '../charter/hosts.js'
import { statusIn } from '../commands/ask-all-priests.js'
import { STATUS_ROUND_TRIPS } from '../scaled-timeouts.js'
import { countdown } from '../settings/shared-flags.js'

// What `serve` makes sure of before it writes anything. A priest with an empty folder is given the seat of its name,
// or takes part in a founding, so a wrong folder, host or charter would do harm.

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)

/** A folder that cannot be listed is reported when the priest opens its ledger. */
function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

const hasPages = (folder: string): boolean => namesIn(join(folder, 'ledger')).some((name) => name.endsWith('.page'))

/** Whether a priest's folder has nothing of any parliament. A start that found none leaves it so. It reads the ledger. */
export function isEmpty(folder: string): boolean {
  const reading = hasPages(folder) ? readLedger(new NodeDisk(), folder) : null
  if (reading === null) return true
  const { parliament, doubt, durableState } = reading
  return [parliament, doubt, durableState.doubted, durableState.foundingVote].every((trace) => trace === null)
}

/** @throws ParliamentError USAGE if this priest's folder is empty, and the user has probably meant another */
export function refuseWrongFolder(dir: string, name: string, allowPlain: boolean): void {
  const own = join(dir, name)
  const others = namesIn(dir).filter((other) => other !== name && isName(other) && hasPages(join(dir, other)))
  if ((others.length === 0 && !hasPages(dir) && !allowPlain) || !isEmpty(own)) return
  const other = others.find((each) => !isEmpty(join(dir, each)))
  if (other !== undefined)
    throw usage(
      `${own} is empty, and beside it is the ledger of ${other}: start ${other} here with the option \`host\`, restore a backup for the charter's names, or give ${name} a folder of its own with the option \`dir\``,
    )
  if (hasPages(dir)) throw usage(`${dir} is the folder of one priest: give the one above it as the option \`dir\``)
  if (allowPlain)
    throw usage(
      `${own} is empty, and only a priest that ran without TLS may go on without it: give its folder as the option \`dir\`, or leave out the option \`allowPlain\``,
    )
}

/** An address that says nothing delays the start by so long. */
const ANSWER_MS = 1_000

interface Neighbours {
  readonly me: Founder
  /** Where the other priests may be. */
  readonly urls: readonly string[]
  readonly isFounder: boolean
  /** Whether its folder is empty. */
  readonly isNew: () => boolean
  readonly access: Access
  readonly roundTripMs: number | undefined
}

/** @throws ParliamentError USAGE if another process has this priest's address or name, or the others another charter */
export async function refuseWrongPlace({ me, urls, isFounder, isNew, access, roundTripMs }: Neighbours): Promise<void> {
  const ask = async (url: string) => {
    const leftMs = countdown(stretch(ANSWER_MS, roundTripMs, STATUS_ROUND_TRIPS))
    return { url, ...(await askPriest(url, access, { request: { type: 'status', id: 1 }, leftMs })) }
  }
  // It becomes wss:// where TLS is required. Otherwise a priest without TLS may be there.
  const [own, ...others] = await Promise.all([ask(me.url.replace('wss:', 'ws:')), ...urls.map(ask)])
  if (own.welcome !== null || own.isAbsent || own.secretError !== null) throw addressTaken(me)
  const known = others
    .flatMap(({ welcome }) => welcome?.priests[me.name] ?? [])
    .filter((url) => withTls(url) !== me.url)
  const twin = [...others, ...(await Promise.all([...new Set(known)].map(ask)))].find(
    (answer) => statusIn(answer)?.name === me.name,
  )
  if (twin !== undefined)
    throw usage(
      `${me.name} runs at ${twin.url} already: end that one, or give this one its own name in the option \`host\``,
    )
  const errors = others.flatMap((answer) => charterError(answer.url, answer) ?? [])
  if (errors[0] === undefined || others.some(({ welcome, isAbsent }) => welcome !== null || isAbsent)) return
  // A priest that has a parliament must start although another parliament has taken over a former founder's address.
  if ((isFounder && errors.length === others.length) || isNew()) throw errors[0]
}

/** @returns null unless the answer shows that the priest there was not started with this charter */
export function charterError(url: string, { secretError, tlsError = '' }: PriestAnswer): ParliamentError | null {
  if (tlsError.includes('has no TLS'))
    return usage(`the priest at ${url} has no TLS: change over to a charter with "parliament serve --allow-plain"`)
  if (secretError?.includes('CRLF'))
    return usage(
      `the secret of the priest at ${url} differs only in its line ends, CRLF and LF: save the charter's file "secret" alike everywhere`,
    )
  if (secretError === null && !tlsError.includes('unknown authority')) return null
  return usage(
    `the priest at ${url} has another ${secretError === null ? 'authority' : 'secret'}, so this is not the charter of its parliament: use a copy of the same charter everywhere`,
  )
}

export const addressTaken = ({ name, url }: Founder): ParliamentError =>
  usage(
    `another process answers at ${url}, the address of ${name}: end that one, or give this machine's own address as the option \`host\``,
  )

/**
 * A network that notices when the priest's dial to its own god ends at another process. That happens with the host of
 * another machine, if that machine starts later than this one.
 */
export function watchingOwnAddress(inner: Network, url: string, onOther: () => void): Network {
  /** The nonces of the dials that have not arrived here. There are several if the address was given more than once. */
  const underWay = new Set<string | null | undefined>()
  return {
    dial(options, done) {
      if (options.door !== 'god' || withTls(options.url) !== url) return inner.dial(options, done)
      underWay.add(options.nonce)
      return inner.dial(options, (connection, failure) => {
        done(connection, failure)
        if (underWay.delete(options.nonce) && connection !== null) onOther()
      })
    },
    listen(options, done) {
      const { god } = options.doors
      if (god === undefined) return inner.listen(options, done)
      const watched: typeof god = {
        maxFrameBytes: god.maxFrameBytes,
        maxConnections: god.maxConnections,
        admits: (address) => god.admits?.(address) !== false,
        onEnded: (connection) => god.onEnded?.(connection),
        onConnection: (connection) => {
          underWay.delete(connection.nonce)
          god.onConnection(connection)
        },
      }
      inner.listen({ ...options, doors: { ...options.doors, god: watched } }, done)
    },
  }
}
