import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { REPEAT_MS } from '../../src/signals.ts'
import { nothingIsLeft } from './leftovers.ts'
import { Load } from './load.ts'

/** Priests that are told to leave, and priests that hang. */

const DECREES = 100

let island: Cluster
async function start(count: number): Promise<void> {
  island = new Cluster({ mode: 'up', count })
  await island.start('--log-level', 'info')
}
afterEach(() => island.remove())

const everyone = () => [island.ready.god, ...island.urls]

/**
 * Tells a priest to leave, and waits for its end. A priest that takes too long is ended without having left. How long
 * that is, and the hand-over, are tested in packages/priest (times.test.ts), with a clock that no other process can
 * delay.
 */
async function leave(name: string): Promise<void> {
  await island.signal(name, 'SIGTERM')
  const ended = await island.up.logs((line) => line.event === 'priest ended' && line.priest === name)
  expect(ended).toMatchObject({ code: 0 })
  expect(readFileSync(join(island.dir, name, 'log.jsonl'), 'utf8')).toMatch(/"event":"left(?: late)?"/)
}

test('priests leave on SIGTERM without errors for citizens, and a president that hung does not answer from old state', async () => {
  await start(3)
  const follower = (await island.president()) === 'beta' ? 'gamma' : 'beta'
  await leave(follower)
  await island.becomes(follower, 'is back', (status) => status.president !== null)

  const leaver = await island.president()
  const others = island.names.filter((name) => name !== leaver)
  const citizens = [island.citizen(), ...others.map((name) => island.citizen(name))]
  const loads = citizens.map((citizen) => new Load(citizen, 0))
  try {
    await Promise.all(loads.map((load) => load.more(DECREES)))
    await leave(leaver)
    await Promise.all(loads.map((load) => load.more(DECREES)))
    await Promise.all(loads.map((load) => load.stop()))
  } finally {
    for (const citizen of citizens) citizen.close()
  }

  const president = await island.president()
  const behind = island.citizen(president)
  const rest = island.priests.filter(({ name }) => name !== president)
  const ahead = new Citizen({ at: rest.map(({ url }) => url), learn: false })
  try {
    const { decree: old } = await behind.put('x', 'old')
    await island.signal(president, 'SIGSTOP')
    const { decree } = await ahead.put('x', 'new')
    expect(decree).toBeGreaterThan(old)

    const inquiry = behind.get('x')
    island.thaw()
    const answer = await inquiry
    expect(answer).toMatchObject({ value: 'new', version: decree })
    expect(answer.decree).toBeGreaterThanOrEqual(decree)
  } finally {
    behind.close()
    ahead.close()
  }

  // How long this takes is tested in packages/god, with a clock that no other process can delay.
  await island.signal('beta', 'SIGSTOP')
  island.up.kill('SIGINT')
  expect(await island.up.end()).toBe(0)
  await nothingIsLeft(island.dir, everyone())
})

test('a Ctrl-C that comes twice at once, as through npx, counts once: priests that can leave do so', async () => {
  await start(2)
  // A priest that hangs keeps the island from ending before the second signal.
  await island.signal('beta', 'SIGSTOP')
  const began = Date.now()
  island.up.kill('SIGINT')
  await island.up.logs('all leave')
  island.up.kill('SIGINT')
  expect(await island.up.end()).toBe(0)
  const second = island.up.logged.find(({ event }) => event === 'all killed')
  // On a machine that is too busy to deliver it in time, the second signal counts.
  if (second !== undefined) return expect(Number(second.time) - began).toBeGreaterThanOrEqual(REPEAT_MS - 1)
  expect(island.up.logged).toContainEqual(expect.objectContaining({ event: 'priest ended', priest: 'alpha', code: 0 }))
})

// That a second SIGINT counts after a while is tested in signals.test.ts.
test('a second signal kills priests that hang, and leaves nothing behind', async () => {
  await start(2)
  for (const { name } of island.priests) await island.signal(name, 'SIGSTOP')
  island.up.kill('SIGINT')
  island.up.kill('SIGTERM')
  await island.up.logs('all killed')
  expect(await island.up.end()).toBe(0)
  await nothingIsLeft(island.dir, everyone())
})
