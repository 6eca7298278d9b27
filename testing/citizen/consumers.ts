import type { ConsumeOptions, KeyChange, Tx } from '@paxon/citizen'
import type { HostOptions } from '../priest/host.ts'
import { twoPrograms } from './two-programs.ts'

export type Handle = (changes: readonly KeyChange[], tx: Tx) => unknown
export const orders = (length: number) => Array.from({ length }, (_, i) => [`o/${i}`, 'paid'] as const)
export const add = async (tx: Tx, key: string, by: number) => tx.put(key, `${Number((await tx.get(key)).value) + by}`)
export const count: Handle = (changes, tx) => add(tx, 'count', changes.length)
export const countEach: Handle = (changes, tx) => Promise.all(changes.map(({ key }) => add(tx, `done/${key}`, 1)))

/** Two programs that can consume the orders under `o/`. */
export async function setUp(ofPriest: HostOptions = {}) {
  const world = await twoPrograms({}, ofPriest)
  const { ada, soon, island, read } = world
  return {
    ...world,
    consume: (handle: Handle, options?: ConsumeOptions, by = ada) => by.consume('c', { prefix: 'o/' }, handle, options),
    /** As a program does that follows a watch by itself. */
    async storeCursor() {
      const events = ada.watch({ prefix: 'o/' })
      await soon(ada.put('c', `${(await soon(events.next())).value?.cursor}`))
      await events.return?.()
    },
    async comesTo(key: string, value: string) {
      for (let i = 0; i < 100 && (await read(key)) !== value; i++) await island.pass(100)
      expect(await read(key)).toBe(value)
    },
  }
}

export const inOneDecree = (entries: readonly (readonly [string, string])[]) => ({
  then: entries.map(([put, value]) => ({ put, value })),
})
