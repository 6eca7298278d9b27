import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/**
 * A write with a TTL from one president passes between two sweeps of another, whose clock is ahead.
 *
 * 1. A priest presides for 10 s over an idle parliament. Then it hands over, or is cut off with writes in flight. It
 *    now knows a time that is 10 s ahead of its successor's.
 * 2. The successor's links stall, but late answers keep it in office. The first priest is elected again, and sweeps.
 * 3. A second later it proposes a put, which is lost, and another sweep, which is voted for. Then it dies.
 * 4. The stalled president has proposed a key with a TTL under the lost put's number. It stands again, and passes both.
 */

const TTL_MS = 1_000

/** @returns the time from sending the key until a read misses it; null if the third priest won the election */
async function lifeMs(how: 'handover' | 'cut', startMs: number): Promise<number | null> {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { hub, clock } = island
  const soon = <T>(call: Promise<T>) => settled(island, call)
  const presides = (name: string) => island.host(name).status.president === name
  const first = island.president.name
  const others = island.names.filter((name) => name !== first)
  const program = (at: string) => citizenOf(island, [at], { network: new MemoryNetwork(hub, `near-${at}`) })
  const [bob, near] = [program(first), new Map(others.map((name) => [name, program(name)]))]
  for (const citizen of near.values()) await soon(citizen.put('earlier', 'v'))
  await soon(bob.put('day', 'v', { ttlMs: 86_400_000 }))
  await island.pass(10_000)
  if (how === 'handover') await soon(bob.preside(others[0] ?? ''))
  else {
    for (const name of others) hub.cut(first, name)
    for (const key of ['p', 'q', 'r']) bob.put(key, 'v', { deadlineMs: 100 }).catch(() => {})
    await island.until(() => others.some(presides))
    for (const name of others) hub.reset(first, name)
    for (const name of others) hub.mend(first, name)
  }
  await island.pass(startMs)
  const stalled = others.find(presides) ?? first
  const third = others.find((name) => name !== stalled) ?? ''
  const ada = near.get(stalled) ?? bob

  // The third priest's answers come later and later, and then it hears the president no more.
  const since = clock.now()
  island.delayMs = (from, to) => (from === third && to === stalled ? 2.5 * (clock.now() - since) : 0)
  hub.cut(first, stalled)
  hub.cut(stalled, first)
  await island.pass(900)
  hub.cut(stalled, third)
  await island.until(() => presides(first) || presides(third))
  if (!presides(first)) return null
  await island.pass(1_010)

  // Each president proposes a sweep before a write with a TTL.
  hub.cut(first, third)
  bob.put('lost', 'v').catch(() => {})
  await island.pass(1)
  hub.reset(first, third)
  hub.mend(first, third)
  await island.pass(5)
  bob.put('other', 'v', { ttlMs: 60_000 }).catch(() => {})
  const sentAt = clock.now()
  ada.put('before', 'v').catch(() => {})
  const put = ada.put('key', 'v', { ttlMs: TTL_MS })
  await island.pass(5)
  island.host(first).kill()
  await island.pass(60)

  island.delayMs = () => 0
  hub.reset(stalled, third)
  hub.mend(stalled, third)
  await soon(put)
  while ((await soon(ada.get('key'))).value !== null) await island.pass(10)
  for (const citizen of [bob, ...near.values()]) citizen.close()
  return clock.now() - sentAt
}

test.each(['handover', 'cut'] as const)(
  "a stalled president's key lives for its whole TTL, after a %s",
  async (how) => {
    const lives: number[] = []
    for (const startMs of [1_500, 1_525, 1_550]) {
      const ms = await lifeMs(how, startMs)
      if (ms !== null) lives.push(ms)
    }
    expect(lives).not.toEqual([])
    expect(lives.filter((ms) => ms < TTL_MS || ms > 5 * TTL_MS)).toEqual([])
  },
)
