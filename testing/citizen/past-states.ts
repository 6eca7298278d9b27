import type { Watched } from '@paxon/citizen'
import type { HostOptions } from '../priest/host.ts'
import { Island } from '../priest/island.ts'
import { citizenOf, failure, settled } from './citizen.ts'

export const SHORT = { history: 0, snapshotIntervals: { decrees: 20 } }

export async function collect<T>(entries: AsyncIterable<T>): Promise<T[]> {
  const got: T[] = []
  for await (const entry of entries) got.push(entry)
  return got
}

/** Priests in memory with a short history, and a citizen that reads earlier states. */
export async function setUp(options: HostOptions = SHORT, names = ['alpha']) {
  const island = await Island.foundedWith(options, ...names)
  const citizen = citizenOf(island, names)
  const alpha = island.host('alpha')
  const soon = <T>(call: Promise<T>) => settled(island, call, 60_000)
  const past = (what: Watched, before: number, reader = citizen) =>
    failure(island, collect(reader.past(what, { before })))
  /** Writes until that decree has left the history of alpha. */
  async function cutPast(decree: number) {
    while ((alpha.status.historyFrom ?? 1) <= decree) await soon(citizen.put('other', 'x'.repeat(5_000)))
  }
  async function snapshots(count: number) {
    for (let i = 0; i < count; i++) {
      const { passed } = alpha.status
      while ((alpha.status.snapshot?.decree ?? 0) <= passed) await soon(citizen.put('other', 'x'.repeat(100_000)))
    }
    await island.pass(1_000)
  }
  /**
   * Puts 1.5 MB in 15 keys into a snapshot, which is more than a reader has room for.
   * @returns the decree that overwrites the last key
   */
  async function oldKeys() {
    for (let i = 10; i < 25; i++) await soon(citizen.put(`old/${i}`, `${i}`.repeat(50_000)))
    await snapshots(1)
    return (await soon(citizen.put('old/24', 'a mistake'))).decree
  }
  return { island, alpha, citizen, soon, past, cutPast, snapshots, oldKeys }
}
