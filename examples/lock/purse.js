/** What the lock protects: a file or a database elsewhere, which knows nothing of locks. */
export class Purse {
  constructor(coins) {
    this.coins = coins
  }

  write(coins) {
    this.coins = coins
  }
}

/** A purse with fencing: it rejects a write whose token is lower than one it has already seen. */
export class FencedPurse extends Purse {
  #highest = 0

  /** @returns whether it was written */
  write(coins, token) {
    if (token < this.#highest) return false
    this.#highest = token
    super.write(coins)
    return true
  }
}
