import { FakeParliament, FakePriest, openPort } from '../../../testing/citizen/fake-priest.js'
import { World } from '../../../testing/citizen/world.js'
import { eventually } from '../../../testing/eventually.js'
import { Follower } from '../src/live/follower.js'
import { absenceOf } from '../src/live/live-scene.js'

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
