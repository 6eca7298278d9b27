import { KeyValueLaw, LawExecutor } from '@paxon/law'
import { nameOf } from '@paxon/synod'
import type { PeerHello } from '@paxon/wire'
import { Island } from '../../../../testing/priest/island.ts'
import { helloOf } from '../../../../testing/wire/builders.ts'
import { DigestFile } from '../../src/law/digest-file.ts'
import { ReplayCheck } from '../../src/law/replay-check.ts'
import { type LawFacts, NO_TROUBLE, verdictOn } from '../../src/law/verdict.ts'

/** Alpha has replayed one decree, and is connected to beta, the other priest of its roll. */
function replayed(loadedAt: number, facts: Partial<LawFacts> = {}) {
  const island = new Island()
  const seatOf = ({ name, birth, incarnation }: PeerHello) => ({ name, birth, incarnation, weight: 1 })
  const me = seatOf(helloOf(nameOf('alpha')))
  const peer = helloOf(nameOf('beta'), { ownLaw: { digest: null, boundary: null, base: 0, loadedAt } })
  const executor = new LawExecutor(new KeyValueLaw())
  executor.apply(1, new Uint8Array(0))
  const lastState = new DigestFile(island.host('alpha').disk, 'last-state', 'parliament')
  const check = new ReplayCheck({
    ...{ me: me.birth, executor, clock: island.clock, lastState },
    past: { base: 0, reproducedTo: 0, isChecked: true },
    keeper: { verdict: verdictOn({ ...NO_TROUBLE, ...facts }) },
    core: { me, roll: [me, seatOf(peer)], presides: false },
    ledger: { snapshots: { all: [] } },
    hellos: () => [peer],
  })
  return { check, lastState }
}

test('a peer that has started with later decrees does not count, since its hello may lack a pause', () => {
  expect([1, 2].map((loadedAt) => replayed(loadedAt).check.isPassed)).toEqual([true, false])
})

test.each([
  ['is good', {}, 1],
  ['is being rebuilt', { isRebuilding: true }, undefined],
  ['is disputed', { isDisputed: true }, undefined],
])('the state of a law that %s is recorded only if it can be trusted', (_, facts, number) => {
  const { check, lastState } = replayed(0, facts)
  const write = jest.spyOn(lastState, 'write')
  check.record()
  expect(write.mock.lastCall?.[0]).toBe(number)
})
