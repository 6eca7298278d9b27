import { Citizen } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { Island } from '../../../../testing/priest/island.ts'

/** Of every link. Disks take no time. */
const ROUND_TRIP_MS = 40

type Role = 'president' | 'follower'

/** The call that is counted. If it returns a number, that is the time at which it counts as done. */
type Call = () => Promise<unknown>

/** Each row prepares a call. The benchmark `round-trips` counts the same with real processes. */
const ROWS: readonly [what: string, roundTrips: number, prepare: () => Promise<Call>][] = [
  ['put at the president', 2, at('president', put)],
  ['put at a follower', 3, at('follower', put)],
  ['get at the president', 2, at('president', get)],
  ['get at a follower', 2, at('follower', get)],
  ['get at the president, while others read', 2, getBesideOthers],
  ['update at the president', 4, at('president', update)],
  ['update at a follower', 5, at('follower', update)],
  ['a free lock at the president, until its work begins', 2, at('president', lock)],
  ['a free lock at a follower, until its work begins', 3, at('follower', lock)],
  ['a free lock at the president after a quiet minute', 2, afterQuietMinute(at('president', lock))],
  ['a list of 5 free locks at the president, taken and released', 4, at('president', lockList)],
  ['connecting to a follower, and a get', 4, async () => () => get(citizenAt('follower'))],
  ['connecting to a follower, and a put', 5, async () => () => put(citizenAt('follower'))],
  ['connecting to a follower, and a lock', 5, async () => () => lock(citizenAt('follower'))],
  ['from a put to its event at a follower', 2.5, putAndEvent],
  ['32 updates of one key by one client', 4, at('president', (one) => Promise.all(times(32, () => update(one))))],
  ['8 clients that want one lock, 3 times each', 65.5, wantedLock],
]

let island: Island
let citizens: Citizen[]
let stopOthers: () => void

beforeEach(async () => {
  island = await Island.founded('alpha', 'beta', 'gamma')
  for (const name of island.names) island.host(name).syncMs = () => 0
  island.delayMs = () => ROUND_TRIP_MS / 2
  citizens = []
  stopOthers = () => {}
})

afterEach(() => {
  stopOthers()
  for (const citizen of citizens) citizen.close()
})

test.each(ROWS)('%s: %d round trips', async (_, roundTrips, prepare) => {
  const call = await told(prepare())
  await island.pass(5 * ROUND_TRIP_MS)
  const began = island.clock.now()
  const ended = await told(call().then((result) => (typeof result === 'number' ? result : island.clock.now())))
  expect(Math.round((10 * (ended - began)) / ROUND_TRIP_MS) / 10).toBe(roundTrips)
})

function put(citizen: Citizen) {
  return citizen.put('key', '0')
}

function get(citizen: Citizen) {
  return citizen.get('key')
}

function update(citizen: Citizen) {
  return citizen.update('key', (value) => `${Number(value) + 1}`)
}

function lock(citizen: Citizen) {
  return citizen.lock('lock', () => island.clock.now())
}

function lockList(citizen: Citizen) {
  return citizen.lock(['a', 'b', 'c', 'd', 'e'], () => {})
}

/** The call is made once before, so that the citizen has its connection, its session and its lease. */
function at(place: Role, call: (citizen: Citizen) => Promise<unknown>) {
  return async (): Promise<Call> => {
    const citizen = citizenAt(place)
    await call(citizen)
    return () => call(citizen)
  }
}

async function getBesideOthers(): Promise<Call> {
  const other = citizenAt('president')
  const read = () => {
    get(other).catch(() => {})
    stopOthers = island.clock.after(ROUND_TRIP_MS / 4, read)
  }
  read()
  const call = await at('president', get)()
  // Its reads come at all phases of the others' rounds, so the slowest counts.
  return async () => {
    const began = island.clock.now()
    const took = times(8, async (i) => {
      await new Promise<void>((resolve) => island.clock.after(i * (3 * ROUND_TRIP_MS + 7), resolve))
      const asked = island.clock.now()
      await call()
      return island.clock.now() - asked
    })
    return began + Math.max(...(await Promise.all(took)))
  }
}

function afterQuietMinute(prepare: () => Promise<Call>) {
  return async (): Promise<Call> => {
    const call = await prepare()
    await new Promise<void>((resolve) => island.clock.after(60_000, resolve))
    return call
  }
}

async function putAndEvent(): Promise<Call> {
  let value = 0
  const call = await at('president', (citizen) => citizen.put('key', `${++value}`))()
  const mirror = citizenAt('follower').mirror({ prefix: 'key' })
  await mirror.ready
  return () => Promise.all([new Promise((resolve) => mirror.onChange(resolve)), call()])
}

async function wantedLock(): Promise<Call> {
  const all = times(8, (i) => citizenAt(i % 3 === 0 ? 'president' : 'follower'))
  await Promise.all(all.map((citizen, i) => citizen.lock(`own/${i}`, () => {})))
  const thrice = async (citizen: Citizen) => {
    for (let i = 0; i < 3; i++) await lock(citizen)
  }
  return () => Promise.all(all.map(thrice))
}

function citizenAt(place: Role): Citizen {
  const network = new MemoryNetwork(island.hub, 'citizen')
  const citizen = new Citizen({
    network,
    clock: island.clock,
    chance: island.chance,
    at: island[place].url,
    learn: false,
  })
  citizens.push(citizen)
  return citizen
}

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index))
}

/** Lets time pass until the promise has settled. */
async function told<T>(promise: Promise<T>): Promise<T> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  promise.then(settle, settle)
  await island.until(() => isSettled, 65_000)
  return await promise
}
