import { setTimeout as sleep } from 'node:timers/promises'
import type { PriestStatus } from '@paxon/citizen'
import { nameOf } from '@paxon/synod'
import { FakeParliament, FakePriest, openPort } from '../../../testing/citizen/fake-priest.ts'
import { World } from '../../../testing/citizen/world.ts'
import { eventually } from '../../../testing/eventually.js'
import { Follower } from '../src/live/follower.ts'
import { absenceOf, presides } from '../src/live/live-scene.ts'

test('a page that nobody sees asks no priest, and a closed one leaves no connection', async () => {
  const alpha = new FakePriest(new World(), 'alpha', new FakeParliament())
  const listener = await openPort(alpha)
  let see = () => {}
  let isHidden = false
  let rounds = 0
  const follower = new Follower({
    priests: [{ name: 'alpha', url: `ws://127.0.0.1:${listener.port}` }],
    secret: null,
    whenSeen: async () => {
      isHidden = true
      rounds += 1
      await new Promise<void>((resolve) => {
        see = resolve
      })
      isHidden = false
    },
    onChange: () => {},
    onWrongSecret: () => {},
  })
  const asked = () => alpha.asked('status').filter((request) => 'decrees' in request).length
  try {
    // A round does not wait for a slow answer, so on a busy machine it may take more than two.
    await eventually('the priest was asked twice, and the page is hidden', () => {
      if (isHidden && asked() >= 2) return true
      see()
      return null
    })
  } finally {
    follower.close()
    see()
    await eventually('all connections are closed', () => (alpha.connections.size === 0 ? true : null))
    await new Promise<void>((done) => listener.close(done))
  }
  expect(asked()).toBeLessThanOrEqual(rounds)
})

test('a priest that god has frozen is shown so in the first round that it does not answer', async () => {
  let isFrozen = false
  const alpha = new FakePriest(new World(), 'alpha', new FakeParliament(), {
    script: (request, priest) => (isFrozen ? null : priest.answer(request)),
  })
  const listener = await openPort(alpha)
  const shown: unknown[] = []
  const follower: Follower = new Follower({
    priests: [{ name: 'alpha', url: `ws://127.0.0.1:${listener.port}` }],
    secret: null,
    // This is called after each round.
    whenSeen: async () => {
      if (isFrozen) shown.push(...follower.priests.map(absenceOf))
      isFrozen ||= follower.priests.every(({ status, silence }) => status !== null && silence === null)
      if (isFrozen) follower.troubles = { alpha: 'frozen' }
    },
    onChange: () => {},
    onWrongSecret: () => {},
  })
  try {
    await eventually('a round has ended', () => (shown.length > 0 ? true : null))
    expect(shown[0]).toBe('frozen')
  } finally {
    follower.close()
    await new Promise<void>((done) => listener.close(done))
  }
})

/** Follows priests that add to their statuses what `told` gives. With null they stay silent. */
async function following(
  told: (name: string) => Partial<PriestStatus> | null,
  check: (follower: Follower) => unknown,
  delayMs = (_name: string) => 0,
) {
  const [world, parliament] = [new World(), new FakeParliament()]
  const open = async (name: string) => {
    const priest = new FakePriest(world, name, parliament, {
      script: (request, self) => {
        const [reply, more] = [self.answer(request), told(name)]
        if (more === null) return null
        if (reply?.type !== 'status') return reply
        const changed = { ...reply, status: { ...reply.status, ...more } }
        if (delayMs(name) === 0) return changed
        setTimeout(() => self.say(changed), delayMs(name))
        return null
      },
    })
    const listener = await openPort(priest)
    return { name, url: `ws://127.0.0.1:${listener.port}`, listener }
  }
  const priests = await Promise.all(NAMES.map(open))
  const nothing = async () => {}
  const follower = new Follower({ priests, secret: null, whenSeen: nothing, onChange: nothing, onWrongSecret: nothing })
  try {
    await check(follower)
  } finally {
    follower.close()
    await Promise.all(priests.map(({ listener }) => new Promise<void>((done) => listener.close(done))))
  }
}

const NAMES = ['alpha', 'beta', 'gamma']

test('the parliament counts as replaced when most priests name another, and not for a stray or a silent one', async () => {
  const [own, other] = ['a'.repeat(32), 'b'.repeat(32)]
  const [others, silent] = [new Set<string>(), new Set<string>()]
  await following(
    (name) => (silent.has(name) ? null : { parliament: others.has(name) ? other : own }),
    async (follower) => {
      await eventually('all have answered', () => follower.priests.every(({ status }) => status !== null))
      others.add('alpha')
      await eventually('alpha names another', () => follower.priests[0]?.status?.parliament === other)
      expect(follower.isReplaced).toBe(false)
      silent.add('beta')
      await eventually('beta is silent', () => typeof follower.priests[1]?.silence === 'string')
      expect(follower.isReplaced).toBe(false)
      silent.clear()
      others.add('beta')
      await eventually('the parliament counts as replaced', () => follower.isReplaced)
    },
  )
})

test('the first verdict does not wait to the end for a priest that the others miss', async () => {
  const seats = NAMES.map((name) => ({ name: nameOf(name), present: name !== 'gamma' }))
  await following(
    (name) => (name === 'gamma' ? null : { seats }),
    async (follower) => {
      await eventually('there is a verdict', () => follower.verdict)
      expect(follower.priests.at(-1)?.silence).toContain('yet')
    },
  )
})

describe('when the others have elected a successor', () => {
  const ALPHA_PRESIDES: Partial<PriestStatus> = { president: 'alpha', ballot: [1, 'alpha'] }
  const BETA_PRESIDES: Partial<PriestStatus> = {
    president: 'beta',
    ballot: [2, 'beta'],
    seats: NAMES.map((name) => ({ name: nameOf(name), present: name !== 'alpha' })),
  }
  const presidents = ({ priests }: Follower) => priests.filter(presides).map(({ name }) => name)

  test('a president that has stopped answering is absent at once', async () => {
    let isDead = false
    await following(
      (name) => (!isDead ? ALPHA_PRESIDES : name === 'alpha' ? null : BETA_PRESIDES),
      async (follower) => {
        await eventually('all have answered', () => follower.priests.every(({ status }) => status !== null))
        isDead = true
        await eventually('beta presides', () => presidents(follower).includes('beta'))
        expect(presidents(follower)).toEqual(['beta'])
        expect(follower.verdict?.text).not.toContain('cut off')
        expect(follower.priests.map(absenceOf)).toEqual(['absent', null, null])
      },
    )
  })

  test('a president that was cut off and came back is absent at once when it stops answering', async () => {
    let ofAlpha: Partial<PriestStatus> | null = ALPHA_PRESIDES
    let ofOthers = BETA_PRESIDES
    await following(
      (name) => (name === 'alpha' ? ofAlpha : ofOthers),
      async (follower) => {
        // Alpha's last answer must come after the others' new status, and one answer may already be on its way.
        async function alphaAnswersThrice() {
          for (let answer = 0; answer < 3; answer++) {
            const before = follower.priests[0]?.status ?? null
            await eventually('alpha answers', () => (follower.priests[0]?.status ?? null) !== before)
          }
        }
        await alphaAnswersThrice()
        ofOthers = ALPHA_PRESIDES
        await alphaAnswersThrice()
        ofAlpha = null
        ofOthers = BETA_PRESIDES
        await eventually('beta presides', () => presidents(follower).includes('beta'))
        expect(presidents(follower)).toEqual(['beta'])
      },
    )
  })

  test('a president that still answers, even slowly, is shown as cut off', async () => {
    await following(
      (name) => (name === 'alpha' ? ALPHA_PRESIDES : BETA_PRESIDES),
      async (follower) => {
        await eventually('both preside', () => presidents(follower).length === 2)
        // Only an answer that comes after beta's report shows that alpha is cut off, and the first may come before it.
        const first = follower.priests[0]?.status
        await eventually('alpha answers again', () => follower.priests[0]?.status !== first)
        for (let look = 0; look < 30; look++) {
          expect(presidents(follower)).toEqual(['alpha', 'beta'])
          await sleep(50)
        }
      },
      (name) => (name === 'alpha' ? 250 : 0),
    )
  })
})

test('a page that has not written yet writes nothing into a parliament that has replaced the one it has shown', async () => {
  const script = (request, priest) => {
    const reply = priest.answer(request)
    return reply?.type === 'status'
      ? { ...reply, status: { ...reply.status, parliament: priest.parliament.id } }
      : reply
  }
  const [first, second] = ['a', 'b'].map(
    (id) => new FakePriest(new World(), 'alpha', new FakeParliament(id.repeat(32)), { script }),
  )
  let present = first
  const listener = await openPort({ meet: (connection) => present.meet(connection) })
  const seen = Promise.withResolvers<void>()
  const follower: Follower = new Follower({
    priests: [{ name: 'alpha', url: `ws://127.0.0.1:${listener.port}` }],
    secret: null,
    // The page is hidden once it has shown the first parliament, so it does not notice the second.
    whenSeen: async () => (follower.parliament === null ? undefined : seen.promise),
    onChange: () => {},
    onWrongSecret: () => {},
  })
  try {
    await eventually('the page shows the parliament', () => follower.parliament)
    present = second
    await expect(follower.writer.put('k', 'v')).rejects.toMatchObject({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
    expect(second.parliament.executed).toEqual([])
  } finally {
    follower.close()
    seen.resolve()
    await new Promise<void>((done) => listener.close(done))
  }
})
