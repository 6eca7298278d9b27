import {
  accountSecretText,
  decoded,
  doorKeyText,
  ParliamentError,
  type ProofFacts,
  proofText,
  secretTagText,
  TAG_BYTES,
  utf8,
} from '@paxon/wire'

/**
 * The minimum length of a secret, in UTF-8 bytes. A dialler sends an HMAC made with the secret before the listener has
 * authenticated. From that HMAC, a fake listener could brute-force a short secret offline.
 */
export const SECRET_BYTES_MIN = 16

/** A secret, as a string or as the raw bytes of its file. */
export type Secret = string | Uint8Array

/** Returns why a secret is unusable, as a phrase such as "is empty"; null if it is usable. */
export function secretWeakness(secret: Secret): string | null {
  if (typeof secret !== 'string' && !ArrayBuffer.isView(secret)) return `is of the type ${typeof secret}, and not text`
  const text = secretText(secret)
  if (text === '') return 'is empty'
  if (MISREAD_UTF16.test(text)) return 'was read as UTF-8, but its file is in UTF-16'
  const bytes = utf8(text).length
  return bytes < SECRET_BYTES_MIN ? `has ${bytes} bytes, but needs at least ${SECRET_BYTES_MIN}` : null
}

/**
 * Matches UTF-16 misread as UTF-8: an undecodable byte order mark, then ASCII with a zero before or after each
 * character.
 */
const MISREAD_UTF16 = /^\uFFFD\uFFFD(?:(?:[^\0]\0)+|(?:\0[^\0])+)$/

/** Returns the secret as a trimmed string, since files usually end with a newline. */
export const secretText = (secret: Secret): string =>
  (typeof secret === 'string' ? secret : (decoded(secret) ?? String(secret))).trim()

/**
 * Computes the HMAC-SHA-256 of `bytes` with a non-empty `key`. Node's version calls back synchronously, which keeps
 * simulations deterministic. Browsers only have an asynchronous one.
 */
export type Mac = (key: Uint8Array, bytes: Uint8Array, done: (mac: Uint8Array) => void) => void

/**
 * Creates and checks HMAC proofs of knowing a secret. The secret itself is never sent, and each endpoint (door) has its
 * own derived key.
 */
export class SecretProofs {
  readonly #secret: Uint8Array
  readonly #mac: Mac
  readonly #keys = new Map<string, Uint8Array>()
  #tag: string | undefined

  /** @throws ParliamentError USAGE for a secret that is empty or too short */
  constructor(secret: Secret, mac: Mac) {
    const weakness = secretWeakness(secret)
    if (weakness !== null)
      throw new ParliamentError('USAGE', `the secret ${weakness}: give the text of the file that has the main secret`)
    this.#secret = utf8(secretText(secret))
    this.#mac = mac
  }

  /** Computes the proof for `facts`, and passes it to `done` in hex. */
  make(facts: ProofFacts, done: (proof: string) => void): void {
    this.keyOf(facts.door, (key) => this.#mac(key, proofText(facts), (mac) => done(hexOf(mac))))
  }

  /** Checks `proof` against `facts`, and passes the result to `done`. */
  check(facts: ProofFacts, proof: string, done: (isValid: boolean) => void): void {
    this.make(facts, (valid) => done(isSameText(valid, proof)))
  }

  /** Passes the secret's tag to `done`. The tag identifies the secret to those who know it, and proves nothing. */
  tag(done: (tag: string) => void): void {
    if (this.#tag !== undefined) return done(this.#tag)
    this.#mac(this.#secret, secretTagText(), (mac) => {
      this.#tag = hexOf(mac.subarray(0, TAG_BYTES))
      done(this.#tag)
    })
  }

  /** Derives an account's secret from this main secret and `salt`, and passes it to `done`. */
  secretOfAccount(name: string, salt: string, done: (secret: string) => void): void {
    this.#mac(this.#secret, accountSecretText(name, salt), (mac) => done(hexOf(mac)))
  }

  /** Derives the key for the endpoint `door`, and passes it to `done`. */
  keyOf(door: string, done: (key: Uint8Array) => void): void {
    const known = this.#keys.get(door)
    if (known !== undefined) return done(known)
    this.#mac(this.#secret, doorKeyText(door), (key) => {
      this.#keys.set(door, key)
      done(key)
    })
  }
}

const HEX_OF_BYTE = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

export const hexOf = (bytes: Uint8Array): string => bytes.reduce((hex, byte) => hex + HEX_OF_BYTE[byte], '')

/** Compares two strings in constant time, so that an attacker cannot guess a proof digit by digit. */
export function isSameText(one: string, other: string): boolean {
  let difference = one.length ^ other.length
  for (let i = 0; i < one.length; i++) difference |= one.charCodeAt(i) ^ other.charCodeAt(i)
  return difference === 0
}

const HMAC = { name: 'HMAC', hash: 'SHA-256' } as const

/** A `Mac` that uses WebCrypto, which both browsers and Node have. */
export const webMac: Mac = (key, bytes, done) => {
  void sign(key, bytes).then(done)
}

async function sign(key: Uint8Array, bytes: Uint8Array): Promise<Uint8Array> {
  const { subtle } = globalThis.crypto
  const imported = await subtle.importKey('raw', new Uint8Array(key), HMAC, false, ['sign'])
  return new Uint8Array(await subtle.sign(HMAC, imported, new Uint8Array(bytes)))
}

/** Returns an error message if WebCrypto is unavailable; otherwise null. */
export const missingWebMacReason = (): string | null =>
  globalThis.crypto?.subtle === undefined
    ? 'This page cannot prove a secret: browsers offer crypto.subtle only to pages of https or localhost.'
    : null
