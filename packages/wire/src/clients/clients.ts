import { cutText, withoutControls } from '@paxon/law'
import * as z from 'zod'
import { textOf, utf8 } from '../bytes.ts'
import { BadFrame } from '../frame.ts'
import { CLIENT_WORD_CHARS_MAX } from '../limits.ts'
import { numberSchema, onFirstUse, parseHeadAs } from '../schemas.ts'

/** A priest's report on its clients, sent as the body of a status reply. `client-list.ts` merges several reports. */

/** A client's self-reported identity in its handshake. It is unverified, so no access right may depend on it. */
export interface ClientWords {
  readonly name?: string | undefined
  readonly host?: string | undefined
  readonly pid?: number | undefined
  readonly release?: string | undefined
}

/** Identifies a client. A field is null if the client did not report it. */
export interface ClientIdentity {
  readonly via: 'socket' | 'http'
  /** For a caller over HTTP, its user agent. */
  readonly name: string | null
  readonly host: string | null
  readonly pid: number | null
  readonly release: string | null
  /** The client's address as the priest sees it; with several connections, that of the busiest. */
  readonly address: string
  /** The client's account, or entry in the rights file; null if it uses the main secret. */
  readonly entry: string | null
  /** True if `entry` names an account; otherwise omitted. */
  readonly isAccount?: true | undefined
  /** The number of open connections; 0 for a client that has left. */
  readonly connections: number
}

export interface ClientCounts {
  /** Includes lease renewals and started watches. */
  readonly reads: number
  /** Includes writes that were refused, or whose condition failed. */
  readonly writes: number
  /** The error replies to the client, plus its requests that the law refused. */
  readonly refusals: number
  readonly connects: number
  /** The bytes that the client has written. */
  readonly writtenBytes: number
  /** The bytes of answers and events sent to the client. */
  readonly sentBytes: number
  /** The writes that were not refused, and their bytes. */
  readonly passed: number
  readonly passedBytes: number
  /** How often the account's rate limit refused or delayed a write. */
  readonly limited: number
}

/** A client, as one priest knows it. */
export interface ClientRow extends ClientIdentity {
  /** True if the client uses a superseded secret of its account or entry; otherwise omitted. */
  readonly olderSecret?: true | undefined
  /** True if the client's account secret derives from a main secret other than the priest's own; otherwise omitted. */
  readonly otherMainSecret?: true | undefined
  /** A lower bound on how long ago the client first connected. */
  readonly ageMs: number
  /** The time since the client's last request. */
  readonly idleMs: number
  readonly recent: ClientCounts
  /** The counts over the whole of `ageMs`. */
  readonly total: ClientCounts
  /** The key, prefix or lock of the client's last request. A long one is truncated with `…`. */
  readonly lastKey: string | null
  readonly watches: number
  readonly leaseCount: number
  /** The client's first few leases, or those that the request asked about. */
  readonly leases: readonly number[]
  /** How many locks the client holds. `locks` names the first few. */
  readonly lockCount: number
  readonly locks: readonly string[]
}

export interface PriestClients {
  /** The busiest first. */
  readonly clients: readonly ClientRow[]
  /** The period that the `recent` counts cover. */
  readonly recentMs: number
  /** How many further clients were omitted. */
  readonly leftOut: number
  /** The entry names in the priest's rights file. */
  readonly entries?: readonly string[] | undefined
  /**
   * Who still uses superseded account secrets. Sent if the caller has the main (all-rights) secret and its request sets
   * `only`.
   */
  readonly rotations?: Rotations | undefined
  /** Sent on request to a caller with the main secret. */
  readonly charter?: LoadedCharter | undefined
}

/** The last use of a secret by one program. */
export interface SecretUse extends Pick<ClientIdentity, 'via' | 'name' | 'host' | 'pid' | 'address'> {
  readonly isConnected: boolean
  /** The time since the program's connection closed. */
  readonly agoMs: number
}

/** The uses of superseded account secrets that one priest has observed. */
export interface Rotations {
  readonly secrets: readonly {
    readonly account: string
    /** How long the priest has been observing: since it started, or learnt of the rotation. */
    readonly watchedMs: number
    /** The last few programs, the latest first. */
    readonly uses: readonly SecretUse[]
  }[]
  /**
   * The other priests that this one has met, and how long ago each was connected. Clients may have used an old secret
   * at those priests instead.
   */
  readonly peers: readonly { readonly name: string; readonly agoMs: number }[]
}

const CHARTER_FILES = ['secret', 'accepted-*', 'rights.json', 'ca.crt', 'ca.key'] as const
export type CharterFile = (typeof CHARTER_FILES)[number]

/** The parts of the charter (cluster configuration) that a priest has loaded. Nothing here derives from a secret. */
export interface LoadedCharter {
  /**
   * Whether the caller's secret is the one that the priest uses for its own connections. `otherSecrets` counts the
   * further main (all-rights) secrets that the priest accepts.
   */
  readonly isOwnSecret: boolean
  readonly otherSecrets: number
  /**
   * The fingerprints of the priest's trusted certificate authorities, and (`issuer`) of the one that issued its
   * certificate.
   */
  readonly authorities: readonly string[]
  readonly issuer: string | null
  /** The charter files that the priest does not use, because it was given other values. */
  readonly ignored: readonly CharterFile[]
  /** The known priests, including this one, with their peer addresses. */
  readonly peers: readonly { readonly name: string; readonly url: string | null; readonly isConnected: boolean }[]
  readonly uses: readonly CharterUse[]
  /** Whether the truncation of `uses` dropped a client that uses HTTP, or another main secret than the caller's. */
  readonly hasMoreUses: boolean
}

export interface CharterUse extends SecretUse, Pick<ClientIdentity, 'entry'> {
  /** `this`: the caller's main secret, or an account derived from it. `other`: another accepted main secret. */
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
    passed: count,
    passedBytes: count,
    limited: count,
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

/** Encodes a client report, dropping the last clients if it would exceed `bytesMax`. */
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

/** Sanitizes a string from a client by truncating it and escaping control characters. Returns null if it is empty. */
export function clientWord(given: string | undefined): string | null {
  const word = withoutControls(given?.slice(0, CLIENT_WORD_CHARS_MAX + 1) ?? '')
  const shown = word.length > CLIENT_WORD_CHARS_MAX ? `${cutText(word, CLIENT_WORD_CHARS_MAX - 1)}…` : word
  // Copy the string, since a slice would keep the long original in memory.
  return [...shown].join('') || null
}
