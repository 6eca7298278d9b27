import { accountSecretText, decoded, doorKeyText, ParliamentError, type ProofFacts, proofText, utf8 } from '@paxon/wire'

/**
 * The least length of a secret, in bytes of UTF-8. A listener gets a proof from each dialler and can try guesses on it,
 * so a secret must be too long to guess.
 */
export const SECRET_BYTES_MIN = 16

/** A secret, or the content of its file: programs read that with or without an encoding. */
export type Secret = string | Uint8Array

/** What is wrong with a secret, as the end of a sentence that begins with its name; null for a good one. */
export function secretWeakness(secret: Secret): string | null {
  if (typeof secret !== 'string' && !ArrayBuffer.isView(secret)) return `is of the type ${typeof secret}, and not text`
  const text = secretText(secret)
  if (text === '') return 'is empty'
  if (MISREAD_UTF16.test(text)) return 'was read as UTF-8, but its file is in UTF-16'
  const bytes = utf8(text).length
  return bytes < SECRET_BYTES_MIN ? `has ${bytes} bytes, but needs at least ${SECRET_BYTES_MIN}` : null
}

/** Two bytes of a mark that are not UTF-8, then ASCII with a zero before or behind each character. */
const MISREAD_UTF16 = /^\uFFFD\uFFFD(?:(?:[^\0]\0)+|(?:\0[^\0])+)$/

/** The secret without white space around it, since files end with a line end. */
export const secretText = (secret: Secret): string =>
  (typeof secret === 'string' ? secret : (decoded(secret) ?? String(secret))).trim()

/**
 * HMAC-SHA-256 of `bytes` by `key`, which is not empty. Node calls back within the call, so that a simulated run
 * stays in order. Browsers only have an asynchronous one.
 */
export type Mac = (key: Uint8Array, bytes: Uint8Array, done: (mac: Uint8Array) => void) => void

/**
 * Makes and checks proofs that a secret is known. The secret itself is never sent, and each door has a key of its
 * own.
 */
export class SecretProofs {
  readonly #secret: Uint8Array
  readonly #mac: Mac
  readonly #keys = new Map<string, Uint8Array>()

  /** @throws ParliamentError USAGE for a secret that is empty or too short */
  constructor(secret: Secret, mac: Mac) {
    const weakness = secretWeakness(secret)
    if (weakness !== null)
      throw new ParliamentError('USAGE', `the secret ${weakness}: give the text of the file that has the main secret`)
    this.#secret = utf8(secretText(secret))
    this.#mac = mac
  }

  /** @param done gets the proof in hex, once */
  make(facts: ProofFacts, done: (proof: string) => void): void {
    this.keyOf(facts.door, (key) => this.#mac(key, proofText(facts), (mac) => done(hexOf(mac))))
  }

  /** @param done gets whether this is the proof for these facts, once */
  check(facts: ProofFacts, proof: string, done: (isValid: boolean) => void): void {
    this.make(facts, (valid) => done(isSameText(valid, proof)))
  }

  /** @param done gets the secret that this main secret and this salt give the account, once */
  secretOfAccount(name: string, salt: string, done: (secret: string) => void): void {
    this.#mac(this.#secret, accountSecretText(name, salt), (mac) => done(hexOf(mac)))
  }

  /** @param done gets the key of this door, once */
  keyOf(door: string, done: (key: Uint8Array) => void): void {
    const known = this.#keys.get(door)
    if (known !== undefined) return done(known)
    this.#mac(this.#secret, doorKeyText(door), (key) => {
      this.#keys.set(door, key)
      done(key)
    })
  }
}

export const hexOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')

/**
 * Compares two texts in a time that does not depend on where they differ, so that nobody can guess a proof digit by
 * digit.
 */
export function isSameText(one: string, other: string): boolean {
  let difference = one.length ^ other.length
  for (let i = 0; i < one.length; i++) difference |= one.charCodeAt(i) ^ other.charCodeAt(i)
  return difference === 0
}

const HMAC = { name: 'HMAC', hash: 'SHA-256' } as const

/** By WebCrypto, which browsers and Node have. */
export const webMac: Mac = (key, bytes, done) => {
  void sign(key, bytes).then(done)
}

async function sign(key: Uint8Array, bytes: Uint8Array): Promise<Uint8Array> {
  const { subtle } = globalThis.crypto
  const imported = await subtle.importKey('raw', key, HMAC, false, ['sign'])
  return new Uint8Array(await subtle.sign(HMAC, imported, bytes))
}

/** Why this platform cannot make proofs by WebCrypto, as a sentence; null if it can. */
export const missingWebMacReason = (): string | null =>
  globalThis.crypto?.subtle === undefined
    ? 'This page cannot prove a secret: browsers offer crypto.subtle only to pages of https or localhost.'
    : null
