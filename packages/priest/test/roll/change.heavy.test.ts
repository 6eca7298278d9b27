import { decodeEnvelope } from '@paxon/law'
import { DISK_RESERVE_BYTES } from '@paxon/ledger'
import type { Message } from '@paxon/synod'
import { logged, RollIsland, seatsOf, watched } from '../../../../testing/priest/roll-island.ts'
import { TwistedLaw } from '../../../../testing/priest/twisted-law.ts'

/** Each test plays the schedule that one rule of "Changing the roll" in docs/internals/PROTOCOL.md is there for. */

const THREE = ['alpha', 'beta', 'gamma']

const isEnrolment = (decree: Uint8Array) => decodeEnvelope(decree)?.kind === 'enrol'
const proposesEnrolment = (message: Message) => message.type === 'BeginBallot' && message.decrees.some(isEnrolment)

describe('the president waits for a new roll that can work', () => {
  /** Asks for a change and finds that it is not made, while writes go on. */
  async function waiting(island: RollIsland, wish: { add?: string[]; remove?: string[] }) {
    const citizen = island.client('alpha')
    const before = island.core('alpha').roll
    const { call } = watched(citizen.changeRoll(wish))
    await island.pass(800)
    await island.done(citizen.put('colour', 'blue'), 100)
    expect(island.core('alpha').roll).toEqual(before)
    return { call, unready: (await island.done(citizen.roll())).unready.map(({ name }) => name) }
  }

  test('beta keeps its seat if gamma has died just before, until gamma is back', async () => {
    const island = await RollIsland.of(THREE)
    island.host('gamma').kill()
    const { call, unready } = await waiting(island, { remove: ['beta'] })
    expect(unready).toEqual(['gamma'])
    void island.host('gamma').start()
    expect(seatsOf(await island.done(call))).toEqual(['alpha', 'gamma'])
  })

  /** Each makes a priest unfit, and returns the cure. */
  const AILMENTS: Record<string, (island: RollIsland, name: string) => Promise<() => void>> = {
    'is behind': async (island, name) => {
      island.lose((_from, to, { type }) => to === name && (type === 'Page' || type === 'BeginBallot'))
      const citizen = island.client('alpha')
      await island.done(Promise.all(Array.from({ length: 20 }, (_, i) => citizen.put('count', `${i}`))))
      return () => island.loseNothing()
    },
    'has a full disk': async (island, name) => {
      const { disk } = island.host(name)
      disk.capacityBytes = DISK_RESERVE_BYTES
      await island.pass(600)
      return () => Object.assign(disk, { capacityBytes: Number.POSITIVE_INFINITY })
    },
    'has a wrong law': async (island, name) => {
      const law = Object.assign(new TwistedLaw(), { twist: () => Uint8Array.of(1) })
      const host = await island.restart(name, { law })
      await island.done(island.client('alpha').put('colour', 'red'))
      await island.until(() => host.status.law?.state === 'not deterministic')
      return () => {
        host.kill()
        void host.start()
      }
    },
  }

  describe.each(Object.entries(AILMENTS))('one that %s', (_what, makeUnfit) => {
    test.each([
      ['gets no seat, although a majority would be ready', 'delta', { add: ['delta'] }],
      ['does not count for the majority', 'gamma', { remove: ['beta'] }],
    ])('%s', async (_how, name, wish) => {
      const island = await RollIsland.of(THREE)
      if (name === 'delta') await island.start([name])
      const cure = await makeUnfit(island, name)
      const { call, unready } = await waiting(island, wish)
      expect(unready).toEqual([name])
      cure()
      await island.done(call)
    })
  })

  test('a lost ledger is readmitted while a change waits', async () => {
    const island = await RollIsland.of(THREE)
    const { call } = await waiting(island, { add: ['delta'] })
    const gamma = island.host('gamma')
    gamma.kill()
    gamma.wipe()
    await island.start(['gamma'])
    await island.until(() => gamma.status.state === 'legislator')
    await island.start(['delta'])
    expect(seatsOf(await island.done(call))).toEqual([...THREE, 'delta'])
  })
})

test('a read that the old roll has not confirmed is confirmed by the new one, and holds up no later read', async () => {
  const island = await RollIsland.of(THREE)
  let isProposed = false
  island.lose((_from, to, message) => {
    isProposed ||= proposesEnrolment(message)
    return isProposed && to === 'alpha'
  })
  const { call } = watched(island.client('alpha').changeRoll({ remove: ['beta', 'gamma'] }))
  await island.until(() => isProposed)
  const read = island.client('alpha', false, 'reader').get('colour')
  await island.pass(20)
  island.lose((_from, _to, { type }) => type === 'BeatAnswer')
  expect(await island.done(read, 1_000)).toMatchObject({ value: null })
  expect(seatsOf(await island.done(call, 1_000))).toEqual(['alpha'])
})

test('a removed president that has told nobody keeps its ledger, and the other of two learns from it', async () => {
  const island = await RollIsland.of(['alpha', 'beta'])
  const { birth } = island.core('alpha').me
  let isProposed = false
  island.lose((from, _to, message) => {
    const isLost = isProposed && from === 'alpha'
    isProposed ||= proposesEnrolment(message)
    return isLost
  })
  const { call } = watched(island.client('beta').changeRoll({ remove: ['alpha'] }))
  await island.until(() => island.core('alpha').passedTo > island.core('beta').passedTo + 10)
  await island.pass(800)
  await island.restart('alpha')
  await island.pass(100)
  expect(island.core('beta').roll).toHaveLength(2)
  island.loseNothing()
  expect(await island.done(call, 5_000)).toMatchObject({ president: 'beta', wanted: ['beta'] })
  expect(island.core('alpha').me.birth).toBe(birth)
})

test('three priests that do not know of their seats learn it from the questions of the removed ones', async () => {
  const island = await RollIsland.of(THREE)
  const newcomers = ['delta', 'epsilon', 'zeta']
  await island.start(newcomers)
  const tried = () => THREE.map((name) => island.core(name).lastTried)
  const triedBefore = tried()
  let isProposed = false
  island.lose((_from, to, message) => {
    isProposed ||= proposesEnrolment(message)
    return isProposed && newcomers.includes(to)
  })
  const { call } = watched(island.client('alpha').changeRoll({ add: newcomers, remove: THREE }))
  await island.until(() => THREE.every((name) => island.core(name).isRemoved) && !island.core('alpha').presides)
  await island.pass(100)
  expect(newcomers.map((name) => island.core(name).wantsSeat)).toEqual([true, true, true])
  // The newcomers vote for a while without hearing each other, so that a removed priest could stand first.
  island.lose((from, to) => newcomers.includes(from) && newcomers.includes(to))
  await island.pass(2_000)
  expect(tried()).toEqual(triedBefore)
  island.loseNothing()
  expect(seatsOf(await island.done(call, 5_000)).sort()).toEqual(newcomers)
})

test('a change ends only when a majority of the new roll has synced that the decrees of the old one have passed', async () => {
  const island = await RollIsland.of(THREE)
  await island.start(['delta'])
  const [alpha, beta, gamma] = [island.host('alpha'), island.host('beta'), island.host('gamma')]
  // Delta learns of its seat and of nothing after it. The disk of beta hangs once beta has voted for the window.
  let enrolledAt = Number.POSITIVE_INFINITY
  island.filter = (from, to, message) => {
    if (message.type === 'BeginBallot' && proposesEnrolment(message)) enrolledAt = message.from
    if (message.type === 'Voted' && message.from === enrolledAt) {
      if (from === 'gamma') return null
      beta.disk.hang()
    }
    if (to !== 'delta' || message.type !== 'Page') return message
    return { ...message, decrees: message.decrees.slice(0, Math.max(0, enrolledAt + 1 - message.from)) }
  }
  const citizen = island.client('beta')
  const change = watched(island.client('alpha').changeRoll({ add: ['delta'], remove: ['gamma'] }))
  await island.until(() => island.core('beta').heldTo > enrolledAt)
  const next = watched(island.client('alpha').changeRoll({ add: ['omega'] }))
  await island.pass(500)
  expect(island.core('delta').heldTo).toBe(enrolledAt)
  expect(change.hasEnded()).toBe(false)
  expect(await island.done(island.client('alpha').roll())).toMatchObject({
    leaving: ['gamma'],
    wanted: ['alpha', 'beta', 'delta'],
  })
  beta.disk.release()
  await island.done(change.call)
  expect(next.hasEnded()).toBe(false)
  for (const host of [alpha, gamma]) host.kill()
  beta.kill()
  beta.disk.crash()
  island.loseNothing()
  void beta.start()
  await island.done(citizen.put('colour', 'blue'))
})

test('a newcomer that loses its ledger while it is enrolled is readmitted, and the change ends', async () => {
  const island = await RollIsland.of(THREE)
  await island.start(['delta', 'epsilon'])
  let isProposed = false
  island.filter = (_from, _to, message) => {
    isProposed ||= proposesEnrolment(message)
    return message
  }
  const { call } = watched(island.client('alpha').changeRoll({ add: ['delta', 'epsilon'], remove: ['alpha', 'beta'] }))
  await island.until(() => isProposed)
  const delta = island.host('delta')
  delta.kill()
  delta.wipe()
  void delta.start()
  await island.done(call)
  for (const name of ['alpha', 'beta']) island.host(name).kill()
  await island.until(() => delta.status.state === 'legislator')
  expect(delta.status.incarnation).toBe(2)
})

test('a single priest that gets two more goes on presiding, although they answer late', async () => {
  const island = await RollIsland.of(['alpha'])
  await island.start(['beta', 'gamma'])
  const { lastTried } = island.core('alpha')
  island.delayMs = (from, to) => (from === 'citizen' || to === 'citizen' ? 0 : 30)
  await island.done(island.client('alpha').changeRoll({ add: ['beta', 'gamma'] }))
  expect(island.core('alpha').presidingBallot).toEqual(lastTried)
})

test('a wish for which only a dead president had voted passes after a later one, and has no effect', async () => {
  const island = await RollIsland.of(THREE)
  const [early, late] = [island.client('alpha', false), island.client('beta')]
  await island.done(early.put('count', '0'))
  let wishedAt = 0
  island.lose((_from, _to, message) => {
    if (message.type !== 'BeginBallot') return false
    const at = message.decrees.findIndex((decree) => decodeEnvelope(decree)?.kind === 'want')
    if (at >= 0) wishedAt = message.from + at
    return true
  })
  for (let i = 0; i < 10; i++) watched(early.put('count', `${i}`))
  watched(early.changeRoll({ remove: ['beta'] }))
  await island.until(() => wishedAt > 0)
  await island.pass(10)
  early.close()
  island.host('alpha').kill()
  island.loseNothing()
  expect((await island.done(late.changeRoll({ add: ['beta'] }))).decree).toBeLessThan(wishedAt)
  await island.start(['alpha'])
  // Without gamma the next ballot needs the LastVote of alpha.
  island.host('gamma').kill()
  await island.restart('beta')
  await island.until(() => island.core('alpha').heldTo >= wishedAt)
  expect((await island.done(late.roll())).wanted).toEqual(THREE)
})

test('a removed priest begins anew when its name is wanted again, above all incarnations that the name had', async () => {
  const island = await RollIsland.of(THREE)
  const [citizen, gamma] = [island.client('alpha'), island.host('gamma')]
  gamma.kill()
  gamma.wipe()
  await island.start(['gamma'])
  await island.until(() => gamma.status.state === 'legislator')
  const before = island.core('gamma').me
  expect(before.incarnation).toBe(2)
  // Its volume is kept, and it knows nothing of its removal.
  gamma.kill()
  await island.done(citizen.changeRoll({ remove: ['gamma'] }))
  const { call } = watched(citizen.changeRoll({ add: ['gamma'] }))
  void gamma.start()
  await island.done(call, 5_000)
  await island.until(() => gamma.status.state === 'legislator')
  expect(island.core('gamma').me.incarnation).toBe(3)
  expect(island.core('gamma').me.birth).not.toBe(before.birth)
})

test('an old copy of a removed ledger is noticed, also after all others were started again', async () => {
  const island = await RollIsland.of(THREE)
  const [citizen, gamma] = [island.client('alpha'), island.host('gamma')]
  const copy = gamma.copy()
  await island.done(citizen.changeRoll({ remove: ['gamma'] }))
  gamma.kill()
  await island.pass(300)
  await island.done(citizen.put('colour', 'blue'))
  await island.pass(300)
  for (const name of ['alpha', 'beta']) await island.restart(name)
  gamma.restore(copy)
  void gamma.start()
  await island.until(() => logged(gamma, 'in doubt').length > 0, 1_000)
})

test('a priest that is about to break an invariant stops, and the others go on', async () => {
  const island = await RollIsland.of(THREE)
  const { passedTo } = island.core('gamma')
  const pages = [1, 2].map((byte) => ({ from: passedTo + 5, decrees: [Uint8Array.of(byte)], passedTo }))
  island.filter = (_from, to, message) => {
    const page = to === 'gamma' ? pages.pop() : undefined
    return page === undefined ? message : { type: 'Page', ...page }
  }
  await island.until(() => island.host('gamma').end !== null)
  expect(island.host('gamma').end).toMatchObject({ code: 'INVARIANT_BROKEN' })
  await island.done(island.client('alpha').put('colour', 'blue'))
})
