import { FakeParliament, FakePriest, openPort } from '../../citizen/test/fake-priest.js'
import { World } from '../../citizen/test/world.js'
import { eventually } from '../../parliament/test/processes/eventually.js'
import { Follower } from '../src/live/follower.js'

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
