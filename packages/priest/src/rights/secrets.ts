import {
  type DefinedLaw,
  isBuiltInLaw,
  isOwner,
  isRightsPrefix,
  KEY_BYTES_MAX,
  type Law,
  PREFIXES_MAX,
} from '@paxon/law'
import { type OtherSecret, type Secret, secretText, secretWeakness } from '@paxon/messenger'
import { nearestName, ParliamentError, quoted } from '@paxon/wire'
import { Rights } from './rights.ts'

/** All secrets that a priest knows. docs/operations/SECURITY.md explains them. */
export interface Secrets {
  /** The main secret, which the priest also uses for outgoing connections. */
  readonly secret: Secret
  /**
   * Further secrets with all rights, for rotating the main secret. They are accepted, but never used for outgoing
   * connections.
   */
  readonly acceptSecrets?: readonly Secret[] | undefined
  /** Secrets for clients that may use only certain keys and locks, keyed by entry name. */
  readonly rights?: Readonly<Record<string, RightsEntry>> | undefined
}

/** The permissions of clients that use one of `secrets`. Prefixes apply to keys and lock names. */
export interface RightsEntry {
  /** The entry's secrets; more than one during a rotation. */
  readonly secrets: readonly Secret[]
  /** Readable prefixes. The empty prefix matches everything. */
  readonly read?: readonly string[] | undefined
  /** Writable prefixes, which are also readable. */
  readonly write?: readonly string[] | undefined
}

/** The number of secrets is limited because each incoming connection's proof is tested against all of them. */
export const ACCEPTED_SECRETS_MAX = 8
export const RIGHTS_ENTRIES_MAX = 64
export const ENTRY_SECRETS_MAX = 4

/** Validated secrets and rights. */
export interface CheckedSecrets {
  readonly others: readonly OtherSecret[]
  readonly rights: readonly Rights[]
}

/**
 * Validates secrets and rights. Errors never quote a value, since it could be a misplaced secret.
 * @param isBuiltIn whether the law is the key-value law
 * @throws ParliamentError USAGE
 */
export function checkSecrets({ secret, acceptSecrets = [], rights = {} }: Secrets, isBuiltIn: boolean): CheckedSecrets {
  const accepted = secretsIn('the accepted secrets', acceptSecrets, ACCEPTED_SECRETS_MAX)
  const shared = [...secretsIn('the main secret', [secret], 1), ...accepted]
  const others: OtherSecret[] = accepted.map((text) => ({ secret: text, name: null }))
  const users = new Map<string, string | null>(shared.map((text) => [text, null]))
  const checked = entriesIn(rights, 'secrets').map(([name, entry]) => {
    const texts = secretsIn(`the secrets of the entry ${name}`, entry.secrets, ENTRY_SECRETS_MAX)
    for (const text of texts) {
      const user = users.get(text)
      if (user !== undefined && user !== name) throw usedTwice(name, user)
      users.set(text, name)
      others.push({ secret: text, name, isOlder: text !== texts.at(-1) })
    }
    return new Rights(name, prefixesIn(name, 'read', entry, isBuiltIn), prefixesIn(name, 'write', entry, isBuiltIn))
  })
  return { others, rights: checked }
}

/** @param law undefined for the key-value law */
export const checkSecretsFor = (secrets: Secrets, law: Law | DefinedLaw | undefined): CheckedSecrets =>
  checkSecrets(secrets, law === undefined || isBuiltInLaw(law))

type Fields = Readonly<Record<string, unknown>>

/**
 * Returns the rights entries after validating their names and field names. A misspelt field would silently remove a
 * right.
 * @param secretsField the name of the field that lists an entry's secrets
 * @throws ParliamentError USAGE
 */
export function entriesIn(rights: unknown, secretsField: string): [name: string, entry: Fields][] {
  const example = `{ "${secretsField}": […], "read": ["cfg/"], "write": ["billing/"] }`
  if (!isObject(rights)) throw usage(`the rights are not an object: write them as { "billing": ${example} }`)
  const entries = Object.entries(rights)
  if (entries.length > RIGHTS_ENTRIES_MAX)
    throw usage(`there are ${entries.length} entries, and the limit is ${RIGHTS_ENTRIES_MAX}: let services share one`)
  const fields = [secretsField, 'read', 'write']
  return entries.map(([name, entry], at) => {
    if (!isOwner(name))
      throw usage(
        `entry ${at + 1} has no valid name: begin with a letter or digit, and write up to 63 of these and . _ -`,
      )
    if (!isObject(entry)) throw usage(`the entry ${name} is not an object: write it as ${example}`)
    const unknown = Object.keys(entry).find((field) => !fields.includes(field))
    if (unknown === undefined) return [name, entry]
    const meant = nearestName(unknown, fields) ?? fields.find((field) => field.toLowerCase() === unknown.toLowerCase())
    const advice = meant === undefined ? `it may have ${fields.join(', ')}` : `write "${meant}"`
    throw usage(`the entry ${name} has the unknown field ${quoted(unknown)}: ${advice}`)
  })
}

function secretsIn(what: string, given: unknown, max: number): string[] {
  if (!Array.isArray(given) || given.length > max) throw usage(`${what} must be a list of up to ${max}`)
  return given.map((secret: Secret, at) => {
    const weakness = secretWeakness(secret)
    if (weakness === null) return secretText(secret)
    const which = max === 1 ? what : `number ${at + 1} of ${what}`
    throw usage(`${which} ${weakness}: give a secret such as openssl rand -hex 32 prints`)
  })
}

function prefixesIn(name: string, field: 'read' | 'write', entry: Fields, isBuiltIn: boolean): string[] {
  const given = entry[field] === undefined ? [] : entry[field]
  const what = `"${field}" of the entry ${name}`
  if (!Array.isArray(given) || given.length > PREFIXES_MAX || !given.every(isRightsPrefix))
    throw usage(
      `${what} must be a list of up to ${PREFIXES_MAX} strings of up to ${KEY_BYTES_MAX} bytes, such as ["cfg/"]`,
    )
  if (isBuiltIn || given.every((prefix) => prefix === '')) return given
  throw usage(`${what} has a prefix, but only the key-value law has keys: with a law of your own write [""] or []`)
}

const isObject = (given: unknown): given is Fields => Object.prototype.toString.call(given) === '[object Object]'

const usedTwice = (name: string, other: string | null): ParliamentError =>
  usage(
    other === null
      ? `the entry ${name} has a main secret, which has all rights: give it a secret of its own`
      : `the entries ${other} and ${name} have the same secret: give each a secret of its own`,
  )

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
