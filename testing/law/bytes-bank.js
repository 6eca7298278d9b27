/**
 * A law: the state machine that the parliament replicates. This one has accounts, and transfers between them that
 * happen completely or not at all. Every priest executes the same transfers in the same order and must come to the same
 * state. So a law may use no clock, no random numbers and nothing from outside. It must not throw at a decree, whatever
 * its bytes are.
 */
export default class Bank {
  name = 'bank'
  version = 1
  #accounts = new Map()

  /** Executes a decree, `{ from, to, amount }`; `from` is null to pay money in. Answers `{ ok }`. */
  apply(decree) {
    return bytesOf({ ok: this.#transfer(read(decree)) })
  }

  /** Answers a question, `{ account }`, with `{ balance }`. It must not change anything. */
  query(question) {
    return bytesOf({ balance: this.#accounts.get(read(question)?.account) ?? 0 })
  }

  /** The whole state as bytes. Sorted, so that equal states give equal bytes. */
  snapshot() {
    return bytesOf([...this.#accounts].sort(([a], [b]) => (a < b ? -1 : 1)))
  }

  /** Replaces the state by one that `snapshot` gave. */
  restore(snapshot) {
    this.#accounts = new Map(read(snapshot))
  }

  #transfer(transfer) {
    const { from, to, amount } = transfer ?? {}
    if (typeof to !== 'string' || !Number.isSafeInteger(amount) || amount <= 0) return false
    // Beyond the safe integers a sum would be rounded.
    if (!Number.isSafeInteger((this.#accounts.get(to) ?? 0) + amount)) return false
    if (from !== null) {
      const balance = this.#accounts.get(from) ?? 0
      if (balance < amount) return false
      this.#accounts.set(from, balance - amount)
    }
    this.#accounts.set(to, (this.#accounts.get(to) ?? 0) + amount)
    return true
  }
}

export const bytesOf = (value) => new TextEncoder().encode(JSON.stringify(value))

/** Null if the bytes are not JSON. */
export function read(bytes) {
  try {
    return JSON.parse(new TextDecoder().decode(bytes))
  } catch {
    return null
  }
}
