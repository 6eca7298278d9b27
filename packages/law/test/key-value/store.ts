import { jsonOf } from '../../../../testing/law/helpers.ts'
import {
  type Change,
  endBody,
  freeBody,
  KeyValueLaw,
  type ListRange,
  leaseBody,
  listQuestion,
  lockBody,
  lockQuestion,
  putBody,
  renewQuestion,
  shareBody,
  stealBody,
  type Transaction,
  transactBody,
  unlockBody,
} from '../../src/index.ts'

/** A key-value law of feature level 3 that gives each decree the next number, and the time 100 times that. */
export class Store {
  readonly law: KeyValueLaw
  number = 0
  /** What the law has told of each decree that changed something. */
  readonly told: [number: number, changes: readonly Change[]][] = []

  constructor(law = new KeyValueLaw(), level = 3) {
    this.law = law
    law.founded(level)
    law.onChanges = (number, changes) => this.told.push([number, changes])
  }

  pass(body: Uint8Array): unknown {
    this.number += 1
    return jsonOf(this.law.apply(body, this.number, 100 * this.number))
  }

  put = (key: string, value: string, lease?: number) => this.pass(putBody(key, value, lease))
  transact = (transaction: Transaction) => this.pass(transactBody(transaction))
  end = (lease: number) => this.pass(endBody(lease))
  unlock = (lock: string, lease: number) => this.pass(unlockBody(lock, lease))
  lock = (lock: string, lease: number, { permits = 1, value = '', wait = true } = {}) =>
    this.pass(lockBody(lock, { lease, permits, value, wait }))
  share = (lock: string, lease: number, { value = '', wait = true } = {}) =>
    this.pass(shareBody(lock, { lease, value, wait }))
  steal = (lock: string, lease: number, value = '') => this.pass(stealBody(lock, lease, value))
  free = (lock: string, lease: number, token: number) => this.pass(freeBody(lock, lease, token))

  /** @returns the number of the lease */
  lease(ttl = 10_000): number {
    expect(this.pass(leaseBody(ttl))).toEqual({ lease: this.number })
    return this.number
  }

  expire(...leases: number[]): readonly number[] {
    this.number += 1
    return this.law.expire(leases, this.number, 100 * this.number)
  }

  ask = (question: Uint8Array): unknown => jsonOf(this.law.query(question, 100 * this.number))
  list = (range: ListRange = {}) => this.ask(listQuestion(range))
  stateOf = (lock: string) => this.ask(lockQuestion(lock))
  renew = (...leases: number[]) => this.ask(renewQuestion(leases))
  keys = (): string[] => (this.list() as { entries: [string][] }).entries.map(([key]) => key)
}
