import { type ErrorCode, type ErrorReason, type Outcome, ParliamentError } from './error-codes.js'

// Some facts reach a program only as English: the law's answers enter its digest, and messages have no field for them.
// Released programs read these texts, so their words never change. Any other fact must travel as data.
// The core cannot import this file, so it reads the two texts that ledgers store in `election-and-notice-texts.ts`.

/** The end of `why` in a status until the priest has read its ledger. */
export const OPENING_LEDGER = 'is still opening its ledger'
/** The status message for a request without TLS. */
export const REQUIRES_TLS = 'this port requires TLS, so write wss:// or https:// in the address'
/** The message of OVERLOADED for a write beyond the limit of its account. @param limit such as `100 writes` */
export const accountLimitText = (account: string, limit: string): string =>
  `the account ${account} is limited to ${limit} a second; write less, or have the limit raised`

/** Where a text can quote the keys of users, its pattern is tied to its beginning or its end. */
export const FROZEN_TEXTS = {
  // The key-value law refuses with these.
  'lease-ended': /^lease \d+ has ended$/,
  'store-full':
    /^(?:keys and values (?:may take (\d+) bytes of memory,|have \d+ characters)|there are \d+ keys already)/,
  'prefix-full': /^the keys with the prefix ("(?:[^"\\]|\\.)*") may take (\d+) bytes of memory,/s,
  'lock-queue-full': /^\d+ leases wait for the lock already/,
  'not-a-counter': /"increment" cannot add to it$/,
  /** A priest of an older release passes a call that it does not know on to its law. */
  'unknown-call':
    /^not (?:an operation of|a question to) this law: (?:"op" is |it has neither |.* more than 16 values$)/,
  /** A law of `defineLaw`, which may come from another release than its priest. */
  'state-full': /the state is full, since its memory limit is \d+ bytes/,
  // A priest says these in an error, in its status, and when it closes or rejects a connection.
  'account-limit': /^the account \S+ is limited to \d+ \w+ a second/,
  /** `refound` must not take such a priest for one that has lost its vote. */
  'opening-ledger': /is still opening its ledger$/,
  /** Only one side has a secret. The advice names a flag, which a program does not have. */
  'secret-flag': /pass [^:]{0,40}--secret-file.*/,
  /** It has no law yet, or lags. */
  'secret-unknown': /this priest does not know the secret, /,
  'other-line-ends': /since one file has CRLF as line ends/,
  'requires-tls': /^this port requires TLS, so /,
} as const

export type FrozenText = keyof typeof FROZEN_TEXTS

export const says = (name: FrozenText, text: string | null | undefined): boolean => FROZEN_TEXTS[name].test(text ?? '')

/** The error that a priest has replied with. */
export function errorOfPriest(code: ErrorCode, message: string, outcome: Outcome): ParliamentError {
  return new ParliamentError(
    code,
    message,
    outcome,
    isAccountLimit({ code, message }) ? { reason: 'account-limit' } : {},
  )
}

/** Whether a reply tells of the limit of an account, and not of load. Released clients know no other code for it. */
export const isAccountLimit = ({ code, message }: Pick<ParliamentError, 'code' | 'message'>): boolean =>
  code === 'OVERLOADED' && says('account-limit', message)

const REASONS_OF_LAW = ['store-full', 'prefix-full', 'lock-queue-full', 'not-a-counter'] as const

export const reasonOfRefusal = (refusal: string): ErrorReason | undefined =>
  REASONS_OF_LAW.find((reason) => says(reason, refusal))

/** A limit of memory. That of the whole store has the empty prefix. */
export interface NamedLimit {
  readonly prefix: string
  readonly bytes: number
}

/** The limit for which the law has refused a write. */
export function limitInRefusal(refusal: string): NamedLimit | null {
  const [, prefix, bytes] = FROZEN_TEXTS['prefix-full'].exec(refusal) ?? []
  if (prefix !== undefined) return { prefix: JSON.parse(prefix), bytes: Number(bytes) }
  const [, ofStore] = FROZEN_TEXTS['store-full'].exec(refusal) ?? []
  return ofStore === undefined ? null : { prefix: '', bytes: Number(ofStore) }
}
