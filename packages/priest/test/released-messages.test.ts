import { LawExecutor } from '@paxon/law'
import { birthOf, nameOf } from '@paxon/synod'
import { Bank } from '../../../testing/law/bank.ts'
import { Confirmations } from '../src/law/confirmations.ts'
import type { DigestText } from '../src/law/digest-comparison.ts'
import { NO_TROUBLE, verdictOn } from '../src/law/verdict.ts'

test('the question for a confirmation and its answer keep the bytes of feature level 6', () => {
  const beta = { name: nameOf('beta'), incarnation: 1, birth: birthOf('b'.repeat(16)), weight: 1 }
  const executor = new LawExecutor(Bank.makeLaw())
  executor.apply(1, new Uint8Array())
  const forward = jest.fn()
  const confirmations = new Confirmations({
    me: birthOf('a'.repeat(16)),
    executor,
    keeper: { verdict: verdictOn(NO_TROUBLE) },
    past: {
      owesAnswers: false,
      boundTo: 0,
      digestAt: (number) => ({ number, decrees: 'd'.repeat(16) as DigestText, answers: 'e'.repeat(16) as DigestText }),
    },
    core: { roll: [beta] },
    loop: { schedule: () => {} },
    messenger: { forward, isConnected: () => true },
  })
  confirmations.ask(1)
  confirmations.received(beta, forward.mock.calls[0][1])
  confirmations.iterationEnds()
  const digest = '020000000000000001ddddddddddddddddeeeeeeeeeeeeeeee'
  expect(forward.mock.calls.map(([, part]) => Buffer.from(part).toString('hex'))).toEqual([
    `0500${digest}`,
    `0501${digest}`,
  ])
})
