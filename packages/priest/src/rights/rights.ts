import type { AccountRights, KeyBounds, Power, Subject } from '@paxon/law'
import { showInvisible } from '@paxon/wire'

/** Why a request is refused, as a phrase such as "may not write the key …"; null if it is allowed. */
export type Objection = string | null

/** Limits on the key and prefixes quoted in a refusal, so that a thousand refusals fit into one frame header. */
const KEY_CHARS_MAX = 100
const PREFIX_CHARS_MAX = 30
const PREFIXES_SHOWN_MAX = 3

/** What the rights of an account have besides prefixes. */
export interface AccountFacts extends Pick<AccountRights, 'rate' | 'bandwidth' | Power> {
  /** The version of the account's secret. Requests carry it, so that they can be refused once it is revoked. */
  readonly version: number
}

/** The prefixes under which one rights entry or account may read and write. They apply to keys and lock names. */
export class Rights {
  readonly name: string
  /**
   * The readable prefixes. They include the writable ones, since a conditional write such as `cas` reveals the value
   * anyway.
   */
  readonly read: readonly string[]
  readonly write: readonly string[]
  /** Null for an entry of the rights file. */
  readonly account: AccountFacts | null

  constructor(name: string, read: readonly string[], write: readonly string[], account: AccountFacts | null = null) {
    this.name = name
    this.account = account
    this.read = [...new Set([...read, ...write])].sort()
    this.write = [...new Set(write)].sort()
  }

  /** The name for messages, such as `the account billing`. */
  get title(): string {
    return `the ${this.account === null ? 'entry' : 'account'} ${this.name}`
  }

  has(power: Power): boolean {
    return this.account?.[power] === true
  }

  equals(other: Rights): boolean {
    const textOf = (of: Rights) => JSON.stringify([of.read, of.write, of.has('backup'), of.has('operate')])
    return textOf(other) === textOf(this)
  }

  toRead(subject: Subject, name: string): Objection {
    return isWithin(this.read, name) ? null : objection('read', `${subject} ${shown(name, KEY_CHARS_MAX)}`, this.read)
  }

  toWrite(subject: Subject, name: string): Objection {
    if (isWithin(this.write, name)) return null
    return objection('write', `${subject} ${shown(name, KEY_CHARS_MAX)}`, this.write)
  }

  /** Whether the key range [`from`, `to`) lies within one readable prefix. */
  mayReadRange(from: string, to: string): boolean {
    return isRangeWithin(this.read, from, to)
  }

  /** Whether all keys of a range lie within one writable prefix. */
  mayWriteRange({ prefix = '', from, to }: KeyBounds): boolean {
    return (
      isWithin(this.write, prefix) || (from !== undefined && to !== undefined && isRangeWithin(this.write, from, to))
    )
  }
}

const isRangeWithin = (prefixes: readonly string[], from: string, to: string): boolean =>
  prefixes.some((prefix) => from.startsWith(prefix) && (to.startsWith(prefix) || isEndOf(prefix, to)))

function isWithin(prefixes: readonly string[], name: string): boolean {
  for (const prefix of prefixes) if (name.startsWith(prefix)) return true
  return false
}

const ASCII_MAX = 0x7f

/** Whether `text` is the first string that sorts after all strings with this prefix, as `a0` is for `a/`. */
function isEndOf(prefix: string, text: string): boolean {
  const last = prefix.charCodeAt(prefix.length - 1)
  return last < ASCII_MAX && text === prefix.slice(0, -1) + String.fromCharCode(last + 1)
}

function objection(verb: 'read' | 'write', what: string, prefixes: readonly string[]): string {
  if (prefixes.length === 0) return `may not ${verb} ${what}: it may ${verb} nothing`
  const first = prefixes.slice(0, PREFIXES_SHOWN_MAX).map((prefix) => shown(prefix, PREFIX_CHARS_MAX))
  const more = prefixes.length > first.length ? ` and ${prefixes.length - first.length} more` : ''
  return `may not ${verb} ${what}: it may only ${verb} what begins with ${first.join(', ')}${more}`
}

function shown(text: string, charsMax: number): string {
  const visible = showInvisible(text.slice(0, charsMax + 1))
  return `"${visible.slice(0, charsMax)}${visible.length > charsMax ? '…' : ''}"`
}
