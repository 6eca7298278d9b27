import { Citizen, ParliamentError } from '@paxon/citizen'

/** What test-browser.js runs in a page. Each function returns its result as JSON. */
const SCENARIOS = {
  /** Puts, swaps and reads; a value that needs several packets; many calls at the same time. */
  async readsAndWrites({ at, secret }) {
    const citizen = await Citizen.connect({ at, secret })
    const { version } = await citizen.put('page', 'was here')
    const swapped = await citizen.cas('page', { ifVersion: version, to: 'is here' })
    const lost = await citizen.cas('page', { ifVersion: version, to: 'is not' })
    const long = 'ö'.repeat(100_000)
    await citizen.put('long', long)
    const calls = Array.from({ length: 200 }, (_, n) => citizen.put(`key ${n}`, `${n}`))
    const decrees = (await Promise.all(calls)).map(({ decree }) => decree)
    const { value } = await citizen.get('page')
    const isLong = (await citizen.get('long')).value === long
    citizen.close()
    return { value, swapped: swapped.ok, lost: lost.ok, isLong, different: new Set(decrees).size }
  },
  /** Several keys at once, page by page, and as they change. */
  async manyKeys({ at, secret }) {
    const citizen = await Citizen.connect({ at, secret })
    const names = ['a', 'ö', '漢', '🏛']
    const events = citizen.watch({ prefix: 'many/' })
    const { value: first } = await events.next()
    const { ok } = await citizen.transact({ then: names.map((name) => ({ put: `many/${name}`, value: name })) })
    let change
    do change = (await events.next()).value
    while (change.kind === 'seen')
    await events.return()
    const { value } = await citizen.update('many/a', (old) => `${old}!`)
    const { entries, next } = await citizen.page({ prefix: 'many/' }, { limit: 1 })
    const { entries: rest } = await citizen.page({ prefix: 'many/' }, { after: next })
    const listed = []
    for await (const { key } of citizen.list({ prefix: 'many/' })) listed.push(key.slice('many/'.length))
    citizen.close()
    return {
      before: first.entries.length,
      ok,
      changed: change.changes.length,
      value,
      paged: [entries.length, rest.length],
      listed: listed.join(' '),
    }
  },
  /** Computes for twice the TTL of its lock, and awaits only entries that have arrived already. */
  async backlog({ at, secret }) {
    const citizen = await Citizen.connect({ at, secret })
    const held = await citizen.acquire('backlog', { ttlMs: 2_000 })
    let count = 0
    for await (const _ of citizen.list({ prefix: 'key ' })) {
      count += 1
      for (const end = performance.now() + 20; performance.now() < end;);
    }
    const wasHeld = await held.release()
    citizen.close()
    return { count, wasHeld }
  },
  /** Two clients want a lock. */
  async lock({ at, secret }) {
    const [ada, bob] = await Promise.all([Citizen.connect({ at, secret }), Citizen.connect({ at, secret })])
    const adas = await ada.acquire('lock')
    const refused = await bob.acquire('lock', { waitMs: 0 })
    const waiting = bob.acquire('lock')
    const wasHeld = await adas.release()
    const bobs = await waiting
    await bobs.release()
    ada.close()
    bob.close()
    return { isLater: bobs.token > adas.token, refused, wasHeld }
  },
  /** Writes one after the other, and watches. The test kills the president meanwhile. */
  async manyWrites({ at, secret, count }) {
    const citizen = await Citizen.connect({ at, secret })
    const events = citizen.watch({ key: 'count' })
    await events.next()
    for (let n = 1; n <= count; n++) {
      await citizen.put('count', `${n}`)
      await fetch('/progress', { method: 'POST', body: `${n}` })
    }
    const { value } = await citizen.get('count')
    const seen = []
    while (seen.length < count) {
      const { value: event } = await events.next()
      if (event.kind === 'change') seen.push(event.changes[0].value)
      else if (event.kind === 'state') break
    }
    citizen.close()
    return { value, seen: seen.join(' ') }
  },
  /** The test kills the only priest that the page knows, and `up` starts it again. */
  async comesBack({ at, secret }) {
    let violations = 0
    addEventListener('securitypolicyviolation', () => violations++)
    const citizen = await Citizen.connect({ at, secret, learn: false, deadlineMs: 30_000 })
    await fetch('/progress', { method: 'POST' })
    await citizen.put('back', 'yes')
    const { value } = await citizen.get('back')
    citizen.close()
    return { value, repeatsViolation: violations > 1 }
  },
  /** A connection that must be refused. */
  async refused({ at, secret }) {
    try {
      const citizen = await Citizen.connect({ at, ...(secret === null ? {} : { secret }), deadlineMs: 3_000 })
      citizen.close()
      return { code: null }
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      return { code: error.code, outcome: error.outcome, message: error.message }
    }
  },
}

const uncaught = []
addEventListener('error', ({ message }) => uncaught.push(message))
addEventListener('unhandledrejection', ({ reason }) => uncaught.push(String(reason)))

/** Runs a scenario and sends its result to the server of the page. */
export async function main({ scenario, ...options }) {
  let result
  try {
    result = await SCENARIOS[scenario](options)
  } catch (error) {
    result = { threw: String(error?.stack ?? error) }
  }
  await fetch('/result', { method: 'POST', body: JSON.stringify({ ...result, uncaught }) })
}
