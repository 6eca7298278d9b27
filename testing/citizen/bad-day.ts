import type { CitizenOptions } from '@paxon/citizen'
import { Island } from '../priest/island.ts'
import { citizenOf, settled } from './citizen.ts'
import { run } from './manual.ts'

const NAMES = ['alpha', 'beta', 'gamma']
export const SHORT_HISTORY = { snapshotIntervals: { decrees: 100 }, pageBytes: 65_536, history: 1 }

/** Three priests in virtual time, the programs of the manual, and what can happen to them. */
export async function badDay(
  founding: Promise<Island> = Island.foundedWith(SHORT_HISTORY, ...NAMES),
  of: Partial<CitizenOptions> = {},
) {
  const island = await founding
  const connect = (options?: Partial<CitizenOptions>) => citizenOf(island, island.names, { ...of, ...options })
  const shop = connect()
  const soon = <T>(call: Promise<T>) => settled(island, call, 120_000)
  const setTimeout = (call: () => void, ms: number) => ({ unref() {}, stop: island.clock.after(ms, call) })

  const performance = { now: () => island.clock.now() }

  /** As `setTimeout` of `node:timers/promises`. */
  const pause = (ms: number, _value?: null, { signal }: { signal?: AbortSignal } = {}) =>
    new Promise<void>((done, fail) => {
      const abort = () => fail(signal?.reason)
      if (signal?.aborted) return abort()
      signal?.addEventListener('abort', abort)
      island.clock.after(ms, () => {
        signal?.removeEventListener('abort', abort)
        done()
      })
    })

  /** Long times pass in larger steps than those of the island. */
  async function pass(ms: number) {
    for (let left = ms; left > 0; left -= 20) {
      await island.pass(0)
      island.clock.advance(20)
    }
  }

  return {
    island,
    connect,
    shop,
    soon,
    pass,
    pause,
    values: async (prefix: string) => (await soon(shop.page({ prefix }))).entries.map(({ value }) => value),

    /** Starts an instance of a service. */
    start(code: string, names: object = {}, citizen = connect()) {
      const [stopping, console] = [new AbortController(), { log: jest.fn(), error: jest.fn() }]
      const done = run(code, { citizen, shutdown: stopping.signal, console, setTimeout, pause, performance, ...names })
      done.catch(() => {})
      const stop = async () => {
        stopping.abort()
        await soon(done)
        citizen.close()
      }
      return { citizen, console, done, stop }
    },

    /** The priests are killed at once, before this first waits. */
    async loseMajority(ms = 30_000) {
      const lost = [island.president, island.follower]
      for (const host of lost) host.kill()
      await pass(ms)
      for (const host of lost) void host.start(SHORT_HISTORY)
      await soon(shop.put('back', ''))
    },

    /** Others write until no priest has the present decree in its history. */
    async moveHistoryOn() {
      const { decree } = await soon(shop.put('reports', ''))
      for (let i = 0; NAMES.some((name) => (island.host(name).status.historyFrom ?? 0) <= decree); i++) {
        if (i === 50) throw new Error('the history does not move on')
        await soon(Promise.all(Array.from({ length: 100 }, () => shop.put('reports', 'x'.repeat(500)))))
        await pass(1_000)
      }
    },
  }
}

/** The same with one priest, for a program whose troubles lie elsewhere. */
export const calmDay = () => badDay(Island.founded('alpha'))
