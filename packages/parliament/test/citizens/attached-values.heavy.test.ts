import type { Citizen } from '@paxon/citizen'
import { attachedPut, isAttachedForm, KeyValueLaw, VALUE_BYTES_MAX } from '@paxon/law'
import { readLedger } from '@paxon/ledger'
import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { HttpIsland, linesOf } from '../../../../testing/http/http-island.ts'
import type { HostOptions } from '../../../../testing/priest/host.ts'
import type { Island } from '../../../../testing/priest/island.ts'

/** Values that travel beside their JSON, and priests that cannot take them so. */

// Some cases need about 10 s of a processor.
jest.setTimeout(120_000)

const subclass = () => ({ law: new (class extends KeyValueLaw {})() })
const latest = () => ({})
const tooLarge = said('TOO_LARGE', 'none')
const QUOTES = '"'.repeat(VALUE_BYTES_MAX)
const FEW_QUOTES = '"'.repeat(40)

async function atFollower(options: () => HostOptions, act: (citizen: Citizen, island: Island) => Promise<void>) {
  const island = await RightsIsland.with({}, options)
  await settled(island, act(island.as('shared'), island))
}

async function collect<T>(all: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = []
  for await (const each of all) found.push(each)
  return found
}

async function nextNews(events: AsyncIterator<{ readonly kind: string }>): Promise<unknown> {
  const { value } = await events.next()
  return value?.kind === 'seen' ? await nextNews(events) : value
}

function putOfFormIsAttached({ president: { disk, name } }: Island): boolean | undefined {
  const last = [...(readLedger(disk, `island/${name}`)?.decrees() ?? [])].findLast(({ decree }) =>
    Buffer.from(decree).includes('"key":"form"'),
  )
  return last && isAttachedForm(last.decree)
}

describe.each(['"', '\u0001'])('1 MiB of %j', (char) => {
  const value = char.repeat(VALUE_BYTES_MAX)
  /** A failure would print megabytes without it. */
  const short = (found: unknown) => JSON.parse(JSON.stringify(found, (_, each) => (each === value ? 'whole' : each)))
  const whole = { value: 'whole' }

  test('fits into each write and answer', () =>
    atFollower(latest, async (citizen) => {
      const { version } = await citizen.put('a', value)
      expect(short(await citizen.get('a'))).toMatchObject(whole)
      expect(short(await citizen.cas('a', { ifAbsent: true, to: value }))).toMatchObject({ ok: false, ...whole })
      expect((await citizen.cas('a', { ifVersion: version, to: value })).ok).toBe(true)
      expect(short(await citizen.update('a', (old) => `${old}`))).toMatchObject(whole)
      expect((await citizen.cas('a', { if: value, to: '' })).ok).toBe(true)
      await citizen.update('a', () => value)
      const { results } = await citizen.transact({ then: [{ put: 'b', value }, { get: 'a' }] })
      expect(short(results)).toMatchObject([{}, whole])
      await citizen.register('c', value)
      expect(short(await collect(citizen.list({ prefix: '' })))).toMatchObject([whole, whole, whole])
    }))

  test('fits into each event and state', () =>
    atFollower(latest, async (citizen) => {
      const { decree: after } = await citizen.put('a', value)
      const live = citizen.watch({ key: 'a' })
      expect(short((await live.next()).value)).toMatchObject({ entries: [whole] })
      await citizen.put('a', value)
      for (const events of [live, citizen.watch({ prefix: '' }, { after })])
        expect(short(await nextNews(events))).toMatchObject({ changes: [whole] })
      await citizen.put('b', value)
      const mirror = citizen.mirror({ prefix: '' })
      await mirror.ready
      expect(short([mirror.get('a'), mirror.get('b')])).toEqual(['whole', 'whole'])
      expect(short(await collect(citizen.history({ key: 'a' })))).toMatchObject([whole, whole])
    }))

  test('passes through HTTP', async () => {
    // The priest shares this process, which megabytes of escapes can stop for seconds on a busy machine.
    const island = await HttpIsland.start({ limits: { outOfTouchMs: 60_000 } })
    try {
      const put = async () => (await island.ask('/v1/keys/a', { method: 'PUT', body: value })).status
      expect(await put()).toBe(200)
      expect(short((await island.ask('/v1/keys/a')).text)).toBe('whole')
      expect(short(await island.call('get', { key: 'a' }))).toMatchObject(whole)
      const lines = linesOf(await island.open('/v1/watch?key=a'))
      expect(short(await nextNews(lines))).toMatchObject({ entries: [whole] })
      await put()
      expect(short(await nextNews(lines))).toMatchObject({ changes: [whole] })
      await lines.return(undefined)
    } finally {
      await island.stop()
    }
  })
})

test('rights see a key that is attached', async () => {
  const island = await RightsIsland.with({ app: { read: ['own/'], write: ['own/'] } })
  const citizen = island.as('app')
  const callsWith = (key: string) => [
    () => citizen.put(key, FEW_QUOTES),
    () => citizen.get(key),
    () => citizen.page({ prefix: key }),
    () => citizen.transact({ then: [{ put: 'own/a', value: '' }, { deletePrefix: key }] }),
  ]
  for (const call of callsWith(`own/${FEW_QUOTES}`)) await settled<unknown>(island, call())
  for (const call of callsWith(`other/${FEW_QUOTES}`))
    expect(await failure(island, call())).toEqual(said('FORBIDDEN', 'none', /other/))
})

test('decrees are attached at the latest level', () =>
  atFollower(latest, async (citizen, island) => {
    for (const key of ['form', 'later', 'later']) await citizen.put(key, FEW_QUOTES)
    expect(putOfFormIsAttached(island)).toBe(true)
  }))

test('with a subclass, decrees are JSON, and nothing is written of what is too large for that', () =>
  atFollower(subclass, async (citizen, island) => {
    await expect(citizen.put('k/b', QUOTES)).rejects.toMatchObject(tooLarge)
    await expect(citizen.putAll(new Map(Object.entries({ 'k/a': 'small', 'k/b': QUOTES })))).rejects.toMatchObject(
      tooLarge,
    )
    for (const key of ['form', 'later', 'later']) await citizen.put(key, FEW_QUOTES)
    expect(putOfFormIsAttached(island)).toBe(false)
    expect((await citizen.get('k/a')).value).toBeNull()
  }))

test('a law of the user gets bytes that only look attached as they are', () => {
  const echo = (bytes: Uint8Array) => new Uint8Array(bytes)
  const law = { name: 'echo', version: 1, apply: echo, query: echo, snapshot: () => Uint8Array.of(), restore() {} }
  return atFollower(
    () => ({ law: { ...law } }),
    async (citizen) => {
      for (const bytes of [Uint8Array.of(0xff), Uint8Array.of(1, 0xff), attachedPut('k', FEW_QUOTES)])
        for (const { answer } of [await citizen.propose(bytes), await citizen.inquire(bytes)])
          expect([...answer]).toEqual([...bytes])
    },
  )
})
