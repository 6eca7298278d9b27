import { Citizen } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { type Ballot, LegislatorCore } from '@paxon/synod'
import { Island } from '../../../testing/priest/island.js'
import { keyIsLinearizable } from '../src/checkers/linearizability.js'
import { History, type Reply, type Wish } from '../src/world/history.js'

afterEach(() => jest.restoreAllMocks())

/** Changes what a getter of one priest's core says, from now on. */
function plant(name: string, getter: 'presidentName' | 'vouchedBallot', value: () => unknown): void {
  const real = Object.getOwnPropertyDescriptor(LegislatorCore.prototype, getter)?.get
  jest.spyOn(LegislatorCore.prototype, getter, 'get').mockImplementation(function (this: LegislatorCore) {
    return this.me.name === name ? value() : real?.call(this)
  })
}

/**
 * The president is cut off and its clock stands still, so it stays in office while the others elect another one and
 * write. Then a follower forwards a read to the old president, which is safe as long as it does not vouch for it.
 * Seeds hardly ever get there, because the old president resigns at about the time of the election.
 */
async function readAtDeposedPresident(hasBug: boolean) {
  const vouches = jest.spyOn(LegislatorCore.prototype, 'vouchedBallot', 'get')
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const history = new History()
  const call = (at: string, wish: Wish, make: (citizen: Citizen) => Promise<Reply>) => {
    const network = new MemoryNetwork(island.hub, 'citizen')
    const citizen = new Citizen({
      network,
      clock: island.clock,
      chance: () => 0,
      at: island.host(at).url,
      learn: false,
    })
    const begun = history.begin(at, wish, 0)
    void make(citizen).then((reply) => history.end(begun, { kind: 'answered', reply }))
    return { isOver: () => begun.ended !== null, close: () => citizen.close() }
  }
  const put = (at: string, token: string) => call(at, { kind: 'put', key: 'k', token }, (one) => one.put('k', token))
  const get = (at: string) => call(at, { kind: 'get', key: 'k', level: 'linearizable' }, (one) => one.get('k'))
  const old = island.president
  const others = island.names.filter((name) => name !== old.name)
  const finish = async ({ isOver, close }: ReturnType<typeof call>) => {
    await until(isOver)
    close()
  }
  let slowness = 0
  const until = (isTrue: () => boolean) =>
    island.until(() => {
      old.skewMs -= slowness
      return isTrue()
    })

  await finish(put(old.name, 'old'))
  await finish(get(island.follower.name))
  const oldBallot: Ballot = vouches.mock.results.at(-1)?.value
  vouches.mockRestore()
  await island.pass(200)
  slowness = 1
  for (const name of others) {
    island.hub.cut(old.name, name)
    island.hub.cut(name, old.name)
  }
  const heard = () => others.map((name) => island.host(name).status.president)
  await until(() => heard().every((president) => president !== null && president !== old.name))
  const [successor] = heard()
  const follower = `${others.find((name) => name !== successor)}`
  await finish(put(`${successor}`, 'new'))

  island.hub.mend(follower, old.name)
  // The way back stays cut for a moment, or the follower would refuse an old heartbeat before it forwards the read.
  island.clock.after(50, () => island.hub.mend(old.name, follower))
  expect(old.status.president).toBe(old.name)
  plant(follower, 'presidentName', () => (old.status.president === old.name ? old.name : (successor ?? null)))
  if (hasBug) plant(follower, 'vouchedBallot', () => oldBallot)
  await finish(get(follower))
  return keyIsLinearizable(history.calls, new Map())
}

test('a read that a follower forwards to a deposed president is linearizable', async () => {
  expect(await readAtDeposedPresident(false)).toBe('yes')
})

test('the checker finds the planted bug that a follower vouches after a higher promise', async () => {
  expect(await readAtDeposedPresident(true)).toBe('no')
})
