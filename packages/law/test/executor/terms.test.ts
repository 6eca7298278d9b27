import { Bank } from '../../../../testing/law/bank.js'
import { textOf } from '../../../../testing/law/helpers.js'
import {
  type AmendEnvelope,
  callBody,
  decodeEnvelope,
  type Envelope,
  encodeEnvelope,
  firstStateOf,
  LawExecutor,
} from '../../src/index.js'

const amend = (after: number, mode: AmendEnvelope['mode'], ...commands: string[]): Envelope => ({
  kind: 'amend',
  after,
  mode,
  commands,
})
const DEPOSIT: Envelope = {
  kind: 'decree',
  session: 1,
  seq: 1,
  acked: 0,
  time: 0,
  body: callBody('command', 'deposit', ['ada', 100]),
}

/** Decree 1 has opened a session. */
function setUp(level = 6) {
  const executor = new LawExecutor(Bank.makeLaw(), { seats: [], alpha: 1, level })
  const pass = (envelope: Envelope): string => {
    const outcome = executor.apply(executor.number + 1, encodeEnvelope(envelope))
    return outcome.kind === 'answered' ? textOf(outcome.bytes) : outcome.kind
  }
  pass({ kind: 'session', time: 0, uniqueId: 0 })
  return { executor, pass }
}

test('the bytes of feature level 6, which lower levels do not read', () => {
  const decree = amend(0, 'running', 'transfer')
  const bytes = encodeEnvelope(decree)
  expect(textOf(bytes)).toBe('\u0001\u000f[0,"running",["transfer"]]')
  expect([decodeEnvelope(bytes), decodeEnvelope(Uint8Array.of(...bytes, 32))]).toEqual([decree, null])
  const { executor, pass } = setUp()
  expect([decree, DEPOSIT].map(pass)).toEqual(['amended', '{"error":"bad call","why":"it is not in force"}'])
  expect(Buffer.from(executor.snapshot()).includes('[2,"running",["transfer"],0]')).toBe(true)
  expect([decree, DEPOSIT].map(setUp(5).pass)).toEqual(['unreadable', '{"wrote":"fa27988726b08307"}'])
})

test('the witnesses stay until a decree names others, also in a snapshot', () => {
  const decree: Envelope = { kind: 'amend', after: 0, mode: 'running', commands: null, witnesses: ['a'] }
  expect(textOf(encodeEnvelope(decree))).toBe('\u0001\u000f[0,"running",null,["a"]]')
  const { executor, pass } = setUp()
  expect([decree, amend(2, 'paused')].map(pass)).toEqual(['amended', 'save'])
  expect(Buffer.from(executor.snapshot()).includes('[3,"paused",[],3,["a"]]')).toBe(true)
  const other = setUp().executor
  other.restore(executor.snapshot())
  expect(other.terms.witnesses).toEqual(['a'])
})

test('decrees that pass late neither end a pause nor are carried out in it', () => {
  const decrees = [amend(0, 'paused'), amend(0, 'running', 'deposit'), DEPOSIT, amend(2, 'running', 'deposit'), DEPOSIT]
  expect(decrees.map(setUp().pass)).toEqual([
    'save',
    'out of turn',
    'paused',
    'amended',
    '{"wrote":"fa27988726b08307"}',
  ])
})

test('a snapshot has the terms, and a parliament that is restored from it has none', () => {
  const { executor, pass } = setUp()
  pass(amend(0, 'paused'))
  const other = setUp().executor
  other.restore(executor.snapshot())
  expect(other.terms).toEqual({ amendedAt: 2, mode: 'paused', commands: [], pausedAt: 2 })
  other.restore(firstStateOf(executor.snapshot(), { number: 100, seats: [] }).snapshot)
  expect(other.terms).toEqual({ amendedAt: 0, mode: 'running', commands: null, pausedAt: 0 })
})
