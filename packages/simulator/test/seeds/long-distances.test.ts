import { Citizen, type CitizenOptions, type WatchEvent } from '@paxon/citizen'
import { God, type GodOptions } from '@paxon/god'
import { MemoryNetwork } from '@paxon/messenger'
import { Priest, silentLog } from '@paxon/priest'
import { type Effects, LegislatorCore, nameOf } from '@paxon/synod'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

const SECRET = 'a secret of more than sixteen bytes'
const THREE = ['alpha', 'beta', 'gamma']
const STEP_MS = 25

// Ten minutes of heartbeats are some seconds of work, which a busy machine does slowly.
jest.setTimeout(300_000)

/** Priests, god and citizens in virtual time, all with a secret. */
class World extends Island {
  #citizens = 0

  /** @param roundTripMs between any two hosts, but for those that are `near` each other */
  setDistance(roundTripMs: number, near: readonly string[] = []): void {
    this.delayMs = (from, to) => (near.includes(from) && near.includes(to) ? 0 : roundTripMs / 2)
  }

  get priests(): Host[] {
    return this.names.map((name) => this.host(name))
  }

  start(host: Host, options: HostOptions): void {
    void host.start({ secret: SECRET, ...options })
  }

  /** Each priest and god get the round trip; the first priests the `others` instead. */
  async found(roundTripMs: number, others: readonly number[] = []): Promise<God> {
    const god = await this.realGod({ roundTripMs })
    for (const [at, host] of this.priests.entries()) this.start(host, { roundTripMs: others[at] ?? roundTripMs })
    await this.until(() => this.priests.every((host) => host.get('/ready')?.status === 200))
    return god
  }

  async realGod(options: Partial<GodOptions>): Promise<God> {
    const nothing = () => {}
    const god = new God({
      ...this.#machine('god'),
      names: this.names,
      host: 'god',
      port: 4700,
      isCautious: true,
      logger: silentLog as unknown as GodOptions['logger'],
      listener: { onMet: nothing, onLost: nothing, onFounded: nothing, onStopped: nothing, onDown: async () => {} },
      ...options,
    })
    await this.done(god.enter())
    return god
  }

  client(options: Partial<CitizenOptions>, host = `citizen-${++this.#citizens}`): Citizen {
    return new Citizen({ ...this.#machine(host), at: this.priests.map(({ url }) => url), ...options })
  }

  #machine(host: string) {
    const { clock, chance, hub } = this
    const randomHex = (bytes: number) =>
      Array.from({ length: 2 * bytes }, () => Math.floor(16 * chance()).toString(16)).join('')
    return { network: new MemoryNetwork(hub, host), clock, chance, randomHex, secret: SECRET }
  }

  override async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) {
      this.clock.advance(STEP_MS)
      await new Promise((resolve) => setImmediate(resolve))
    }
  }

  override until(isTrue: () => boolean, ms = 200_000): Promise<void> {
    return super.until(isTrue, ms / STEP_MS)
  }

  async done<T>(call: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([call]).then(() => {
      isSettled = true
    })
    await this.until(() => isSettled)
    return await call
  }
}

afterEach(() => jest.restoreAllMocks())

const linesOf = (host: Host, event: string) => host.lines.filter((line) => line.event === event)

async function nextChange(events: AsyncIterator<WatchEvent, undefined>): Promise<WatchEvent | undefined> {
  const { value } = await events.next()
  return value?.kind === 'seen' ? await nextChange(events) : value
}

test.each([800, 2_000])(
  'with round trips of %i ms a parliament is founded, keeps its president, serves clients, and elects another',
  async (roundTripMs) => {
    const world = new World(...THREE)
    world.setDistance(roundTripMs)
    await world.found(roundTripMs)
    const { president } = world
    const { ballot } = president.status
    expect(ballot).not.toBeNull()
    world.clock.advance(600_000)

    const [citizen, other] = [world.client({ roundTripMs }), world.client({ roundTripMs })]
    const mirror = other.mirror({ prefix: '' })
    const events = other.watch({ key: 'colour' })
    expect((await world.done(events.next())).value).toMatchObject({ kind: 'state' })
    const { decree } = await world.done(citizen.put('colour', 'blue'))
    expect(await world.done(nextChange(events))).toMatchObject({ kind: 'change', decree })
    expect(await world.done(other.get('colour'))).toMatchObject({ value: 'blue' })
    const held = await world.done(citizen.acquire('printer'))
    await world.until(() => mirror.inTouch)
    for (let trips = 0; trips < 15; trips++) {
      await world.pass(roundTripMs)
      expect(mirror.inTouch).toBe(true)
    }
    expect(world.priests.map(({ status }) => status.ballot)).toEqual([ballot, ballot, ballot])
    expect(world.priests.flatMap(({ lines }) => lines.filter(({ level }) => level === 'warn'))).toEqual([])

    const next = other.acquire('printer')
    president.kill()
    const after = await world.done(citizen.put('colour', 'red'))
    expect(world.president).not.toBe(president)
    // A priest at which nobody has watched before tells of the write in a state.
    const told = await world.done(nextChange(events))
    expect(told?.kind === 'state' ? told.entries[0]?.version : told?.decree).toBe(after.decree)
    expect(await world.done(held.release())).toBe(true)
    expect((await world.done(next)).token).toBeGreaterThan(held.token)
  },
)

test('a priest that gets answers too late logs a round trip with which there is a president', async () => {
  const world = new World(...THREE)
  await world.found(300)
  world.setDistance(900)
  const { president, follower } = world
  president.kill()
  await world.until(() => linesOf(follower, 'cannot take part').length > 0)
  const [line] = linesOf(follower, 'cannot take part')
  expect(line).toMatchObject({ why: 'too far away', roundTripMs: 900, setRoundTripMs: 1_200 })
  expect(line?.msg).toContain('--round-trip 1200ms')
  for (const host of world.priests) if (host.isUp) host.kill()
  for (const host of world.priests) world.start(host, { roundTripMs: 1_200 })
  await world.until(() => follower.status.president !== null)
})

test.each([
  ['does not vote', {}, false],
  ['would vote if it waited for one round trip only', { enterMs: 800 }, true],
])('before the hellos of those who remember more have come, an old copy of a ledger %s', async (_, timing, votes) => {
  const roundTripMs = 800
  const world = new World(...THREE, 'delta', 'epsilon')
  await world.found(roundTripMs)
  const [copied, near] = world.priests.filter((host) => host !== world.president) as [Host, Host]
  near.kill()
  copied.kill()
  const copy = copied.copy()
  world.start(copied, { roundTripMs })
  const citizen = world.client({ roundTripMs })
  await world.until(() => copied.status.president !== null)
  for (const value of 'ab') await world.done(citizen.put('key', value))
  // Its answers to heartbeats tell how far its ledger has got.
  await world.pass(1_000)
  copied.kill()
  copied.restore(copy)
  world.start(near, { roundTripMs })
  await world.until(() => near.get('/ready')?.status === 200)
  await world.done(citizen.preside(near.name))

  world.setDistance(roundTripMs, [near.name, copied.name, 'citizen-1'])
  world.start(copied, { roundTripMs, timing })
  const { mock } = jest.spyOn(LegislatorCore.prototype, 'step')
  await world.until(() => {
    citizen.put('key', 'more').catch(() => {})
    return linesOf(copied, 'in doubt').length > 0
  })
  const answers = mock.results.flatMap(({ value }, at): Effects['afterSync'] =>
    (mock.contexts[at] as LegislatorCore).me.name === copied.name ? value.afterSync : [],
  )
  expect(answers.some(({ message }) => message.type === 'Voted')).toBe(votes)
})

test('a god that is given one name waits for priests that are far away before it founds a second parliament', async () => {
  const world = new World(...THREE)
  const god = await world.found(2_000)
  const alpha = world.host('alpha')
  const parliament = alpha.lines.find((line) => line.parliament !== undefined)?.parliament
  const before = alpha.lines.length
  await world.done(god.close())
  alpha.kill()
  alpha.wipe()
  world.setDistance(2_000, ['god', 'alpha'])
  await world.realGod({ roundTripMs: 2_000, names: [nameOf('alpha')] })
  world.start(alpha, { roundTripMs: 2_000 })
  const joined = () => alpha.lines.slice(before).find(({ parliament }) => parliament !== undefined)
  await world.until(() => joined() !== undefined)
  expect(joined()).toMatchObject({ parliament })
})

test('the shortest lease is kept through a follower, and is lost after four fifths, also if priests disagree', async () => {
  const [roundTripMs, ttlMs] = [800, 9_600]
  const world = new World(...THREE)
  world.setDistance(roundTripMs)
  await world.found(roundTripMs, [2_000, 1_200])
  const holder = world.client({ roundTripMs, at: world.follower.url, learn: false }, 'holder')
  const held = await world.done(holder.acquire('printer', { ttlMs }))
  const next = world.client({ roundTripMs }).acquire('printer')
  await world.pass(3 * ttlMs)
  expect(held.signal.aborted).toBe(false)

  for (const name of world.names) world.hub.cut('holder', name)
  let lostAt = Number.POSITIVE_INFINITY
  held.signal.addEventListener('abort', () => {
    lostAt = world.clock.now()
  })
  await world.done(next)
  expect(world.clock.now() - lostAt).toBeGreaterThanOrEqual(ttlMs / 5)
  expect(held.signal.reason.message).toContain(` ${(4 / 5) * ttlMs} ms`)
})

test('a ttlMs that is too short for the round trip is refused before anything is sent', async () => {
  const citizen = new World(...THREE).client({ roundTripMs: 800 })
  const options = { ttlMs: 9_599 }
  const refusal = { code: 'BAD_REQUEST', message: expect.stringContaining('9600') }
  await expect(citizen.lease(options)).rejects.toMatchObject(refusal)
  await expect(citizen.acquire('printer', options)).rejects.toMatchObject(refusal)
  await expect(citizen.locks.request('printer', options, () => {})).rejects.toMatchObject(refusal)
})

test.each(['800', -1, 0, 2_001, Number.NaN, null])('a roundTripMs of %p is refused', async (given) => {
  const roundTripMs = given as number
  const world = new World(...THREE)
  const refusal = expect.objectContaining({ code: 'BAD_REQUEST', message: expect.stringContaining('roundTripMs') })
  expect(() => world.client({ roundTripMs })).toThrow(refusal)
  expect(() => new Priest({ name: 'alpha', dir: 'island', roundTripMs })).toThrow(refusal)
  await expect(world.realGod({ roundTripMs })).rejects.toEqual(refusal)
})
