import { withoutControls } from '@paxon/law'
import * as z from 'zod'
import { textOf, utf8 } from '../bytes.js'
import { BadFrame } from '../frame.js'
import { CLIENT_WORD_CHARS_MAX } from '../limits.js'
import { numberSchema, onFirstUse, parseHeadAs } from '../schemas.js'

/** What a priest tells of its clients, in the body of a status. `client-list.ts` makes one list of several. */

/** What a client says of itself in its hello. Nothing proves it, so no right may depend on it. */
export interface ClientWords {
  readonly name?: string | undefined
  readonly host?: string | undefined
  readonly pid?: number | undefined
  readonly release?: string | undefined
}

/** Who a client is. Null: it has not said so. */
export interface ClientIdentity {
  readonly via: 'socket' | 'http'
  /** For a caller over HTTP, its user agent. */
  readonly name: string | null
  readonly host: string | null
  readonly pid: number | null
  readonly release: string | null
  /** As the priest sees it. Of several connections it is that of the busiest. */
  readonly address: string
  /** Its account or entry of the rights file; null for the main secret. */
  readonly entry: string | null
  /** Its `entry` is the name of an account. Otherwise this is left out. */
  readonly isAccount?: true | undefined
  /** How many it has open. A client that has left has none. */
  readonly connections: number
}

export interface ClientCounts {
  /** With renewals of leases, and with each watch that was begun. */
  readonly reads: number
  /** Also those that were refused, or whose condition failed. */
  readonly writes: number
  /** The errors that it was sent, and what the law has refused. */
  readonly refusals: number
  readonly connects: number
  /** The bytes of its writes. */
  readonly writtenBytes: number
  /** The bytes of the answers and events that it was sent. */
  readonly sentBytes: number
  /** The writes that were not refused, and their bytes. Priests up to 0.9 tell neither these nor `limited`. */
  readonly passed?: number | undefined
  readonly passedBytes?: number | undefined
  /** How often the limit of its account has refused a write or held one up. */
  readonly limited?: number | undefined
}

/** A client, as one priest knows it. */
export interface ClientRow extends ClientIdentity {
  /** Its account or entry has a newer secret. This and the next are left out unless they are true. */
  readonly olderSecret?: true | undefined
  /** The secret of its account is derived from a main secret that its priest only accepts. */
  readonly otherMainSecret?: true | undefined
  /** It has been a client for at least so long. */
  readonly ageMs: number
  /** Since its last request. */
  readonly idleMs: number
  readonly recent: ClientCounts
  /** Over all of `ageMs`. */
  readonly total: ClientCounts
  /** The key, prefix or lock of its last request. A long one ends in `…`. */
  readonly lastKey: string | null
  readonly watches: number
  readonly leaseCount: number
  /** The first few, or those that were asked for. */
  readonly leases: readonly number[]
  /** How many locks it holds, and the names of the first few. */
  readonly lockCount: number
  readonly locks: readonly string[]
}

export interface PriestClients {
  /** The busiest first. */
  readonly clients: readonly ClientRow[]
  /** The time that the recent counts are of. */
  readonly recentMs: number
  /** How many more the priest knows. */
  readonly leftOut: number
  /** The names in its rights file. Priests up to 0.8 do not tell them. */
  readonly entries?: readonly string[] | undefined
  /** Told to the main secret, if it asks with `only`. Priests up to 0.9 do not tell them. */
  readonly rotations?: Rotations | undefined
  /** Told to the main secret, if it asks for it. */
  readonly charter?: LoadedCharter | undefined
}

/** The last use of a secret by one program. */
export interface SecretUse extends Pick<ClientIdentity, 'via' | 'name' | 'host' | 'pid' | 'address'> {
  readonly isConnected: boolean
  /** Since its connection has ended. */
  readonly agoMs: number
}

/** What one priest has seen of the older secrets of accounts. */
export interface Rotations {
  readonly secrets: readonly {
    readonly account: string
    /** Since the priest has started, or has learnt of the rotation. */
    readonly watchedMs: number
    /** The last few programs, the latest first. */
    readonly uses: readonly SecretUse[]
  }[]
  /** The other priests that it has met, and when each was last connected. They may have seen other uses. */
  readonly peers: readonly { readonly name: string; readonly agoMs: number }[]
}

const CHARTER_FILES = ['secret', 'accepted-*', 'rights.json', 'ca.crt', 'ca.key'] as const
export type CharterFile = (typeof CHARTER_FILES)[number]

/** What a priest has loaded of its charter. Nothing in it is derived from a secret. */
export interface LoadedCharter {
  /** Whether it dials with the secret that has asked, and how many main secrets it accepts besides its own. */
  readonly isOwnSecret: boolean
  readonly otherSecrets: number
  /** The fingerprints of the authorities that it trusts, and of the one that has issued its certificate. */
  readonly authorities: readonly string[]
  readonly issuer: string | null
  /** The files in whose place it was given others. */
  readonly ignored: readonly CharterFile[]
  /** The priests that it knows, itself included, with the addresses that priests dial. */
  readonly peers: readonly { readonly name: string; readonly url: string | null; readonly isConnected: boolean }[]
  readonly uses: readonly CharterUse[]
  /** Whether uses of another secret, or over HTTP, were left out. */
  readonly hasMoreUses: boolean
}

export interface CharterUse extends SecretUse, Pick<ClientIdentity, 'entry'> {
  /** `this`: the main secret that has asked, or an account from it. `other`: another that the priest accepts. */
  readonly secret: 'this' | 'other' | 'entry'
}

const priestClientsSchema = onFirstUse((): z.ZodType<PriestClients> => {
  const [text, count, mark] = [z.string().nullable(), numberSchema, z.literal(true).optional()]
  const counts = z.object({
    reads: count,
    writes: count,
    refusals: count,
    connects: count,
    writtenBytes: count,
    sentBytes: count,
    passed: count.optional(),
    passedBytes: count.optional(),
    limited: count.optional(),
  })
  const who = { via: z.enum(['socket', 'http']), name: text, host: text, pid: count.nullable() }
  const row = z.object({
    ...who,
    release: text,
    address: z.string(),
    entry: text,
    isAccount: mark,
    olderSecret: mark,
    otherMainSecret: mark,
    connections: count,
    ageMs: count,
    idleMs: count,
    recent: counts,
    total: counts,
    lastKey: text,
    watches: count,
    leaseCount: count,
    leases: z.array(count),
    lockCount: count,
    locks: z.array(z.string()),
  })
  const use = z.object({ ...who, address: z.string(), isConnected: z.boolean(), agoMs: count })
  const rotations = z.object({
    secrets: z.array(z.object({ account: z.string(), watchedMs: count, uses: z.array(use) })),
    peers: z.array(z.object({ name: z.string(), agoMs: count })),
  })
  const charter = z.object({
    isOwnSecret: z.boolean(),
    otherSecrets: count,
    authorities: z.array(z.string()),
    issuer: text,
    ignored: z.array(z.enum(CHARTER_FILES)),
    peers: z.array(z.object({ name: z.string(), url: text, isConnected: z.boolean() })),
    uses: z.array(z.object({ ...use.shape, entry: text, secret: z.enum(['this', 'other', 'entry']) })),
    hasMoreUses: z.boolean(),
  })
  return z.object({
    clients: z.array(row),
    recentMs: count,
    leftOut: count,
    entries: z.array(z.string()).optional(),
    rotations: rotations.optional(),
    charter: charter.optional(),
  })
})

/** Leaves out the last clients where they would take more than `bytesMax`. */
export function encodeClients(told: PriestClients, bytesMax: number): Uint8Array {
  const { clients, recentMs, leftOut, entries, rotations, charter } = told
  const rows: string[] = []
  const rotating = (rotations ?? charter) ? `${JSON.stringify({ rotations, charter }).slice(1, -1)},` : ''
  let bytes = utf8(rotating).length
  for (const client of clients) {
    const row = JSON.stringify(client)
    bytes += (/[^ -~]/.test(row) ? utf8(row).length : row.length) + 1
    if (bytes > bytesMax) break
    rows.push(row)
  }
  const more = leftOut + clients.length - rows.length
  const named = entries === undefined ? '' : `"entries":${JSON.stringify(entries)},`
  return utf8(`{"recentMs":${recentMs},"leftOut":${more},${named}${rotating}"clients":[${rows.join()}]}`)
}

/** @throws BadFrame */
export function decodeClients(body: Uint8Array): PriestClients {
  let json: unknown
  try {
    json = JSON.parse(textOf(body))
  } catch {
    throw new BadFrame('the list of clients is not JSON')
  }
  return parseHeadAs(priestClientsSchema(), json, 'list of clients')
}

/** A word of a client as it may be kept and shown: short, and without control characters. Null for an empty one. */
export function clientWord(given: string | undefined): string | null {
  const word = withoutControls(given?.slice(0, CLIENT_WORD_CHARS_MAX + 1) ?? '')
  const shown = word.length > CLIENT_WORD_CHARS_MAX ? `${word.slice(0, CLIENT_WORD_CHARS_MAX - 1)}…` : word
  // The copy keeps no longer text in memory, as a slice would.
  return [...shown].join('') || null
}
