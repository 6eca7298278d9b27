import { jsonOf, textOf } from '../../../../testing/law/helpers.ts'
import {
  type Envelope,
  encodeEnvelope,
  endBody,
  getQuestion,
  KeyValueLaw,
  LawExecutor,
  leaseBody,
  limitPrefixBody,
  lockBody,
  putBody,
  renewQuestion,
  shareBody,
  stealBody,
  unlockBody,
} from '../../src/index.ts'

/** What feature level 10 takes from accounts and counts against them, and that level 9 answers as before. */

function parliament(level = 10) {
  const law = new KeyValueLaw()
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
  const pass = (envelope: Envelope) => executor.apply(executor.number + 1, encodeEnvelope(envelope))
  const set = (name: string, write: string[] | null) => {
    const terms = write && { read: [], write, rate: null, bandwidth: null, salts: ['a'.repeat(64)] }
    expect(pass({ kind: 'account', after: executor.number, name, terms }).kind).toBe('account')
  }
  /** Opens a session, of the main secret if there is no `owner`. Each request has the account's current version. */
  const open = (owner?: string) => {
    const sender = () => {
      const stamp = owner && executor.accounts.named(owner)?.secrets[0]?.version
      return { ...(owner && { owner }), ...(stamp && { stamp }) }
    }
    pass({ kind: 'session', time: 0, uniqueId: 1, ...sender() })
    const session = executor.number
    let last = 0
    const ask = (body: Uint8Array, seq = ++last) => {
      const outcome = pass({ kind: 'decree', session, seq, acked: seq - 1, time: 0, body, ...sender() })
      return outcome.kind === 'answered' ? jsonOf(outcome.bytes) : outcome.kind
    }
    const lease = () => {
      expect(ask(leaseBody(60_000))).toEqual({ lease: executor.number })
      return executor.number
    }
    return { ask, lease, lock: (name: string, id: number) => ask(lockBody(name, { ...WAITING, lease: id })) }
  }
  /** Replaces the state by its own snapshot, which counts all totals again. */
  const reload = () => executor.restore(executor.snapshot())
  return { law, executor, pass, set, open, reload, operator: open() }
}

const WAITING = { permits: 1, value: '', wait: true }
const GRANTED = { token: expect.any(Number) }
const refusal = (prefix: string, bytes: number, others: string) => ({
  refused: `the keys with the prefix "${prefix}" may take ${bytes} bytes of memory, and so may ${others}, which this would exceed: release some, or set a higher limit`,
})

describe('a new account with the name of a removed one', () => {
  function inherited(level: number) {
    const all = parliament(level)
    all.set('worker', ['billing/'])
    const old = all.open('worker')
    const lease = old.lease()
    old.lock('billing/run', lease)
    old.ask(putBody('billing/a', '1'))
    all.set('worker', null)
    all.set('worker', ['billing/'])
    return { ...all, old, lease }
  }

  test.each([
    [9, { version: 6 }],
    [10, 'ended'],
  ])('at level %i gets %j from an old session', (level, expected) => {
    expect(inherited(level).old.ask(putBody('billing/b', '2'), 3)).toEqual(expected)
  })

  test.each([9, 10])('can renew and end an old lease only below level 10: %i', (level) => {
    const { law, open, lease } = inherited(level)
    const inherits = level < 10
    expect(textOf(law.query(renewQuestion([lease]), 0, 'worker')).includes('billing/run')).toBe(inherits)
    const heir = open('worker')
    expect(heir.ask(unlockBody('billing/run', lease))).toEqual({ released: inherits })
    expect(heir.ask(endBody(lease))).toEqual({ ended: inherits })
  })

  test.each([
    [9, '[4,60000,"worker"]'],
    [10, '[4,60000]'],
  ])('at level %i finds the old lease saved as %s, with its lock until it expires', (level, line) => {
    const { law, lease, reload } = inherited(level)
    expect(textOf(law.snapshot()).split('\n').slice(1, 3)).toEqual([line, '[null,"billing/run",4,1,"",5,0]'])
    const { use } = law
    reload()
    expect(law.use).toEqual(use)
    law.expire([lease], 100, 0)
    expect(law.lockCount.locks).toBe(0)
  })
})

test("a removal ends all of the account's sessions", () => {
  const { set, open } = parliament()
  set('worker', ['billing/'])
  const sessions = [open('worker'), open('worker'), open('worker')]
  set('worker', null)
  set('worker', ['billing/'])
  expect(sessions.map(({ ask }) => ask(putBody('billing/a', '1')))).toEqual(['ended', 'ended', 'ended'])
})

test('a removal changes neither the sessions and leases of others, nor a snapshot in progress', () => {
  const { law, executor, set, open, reload } = parliament()
  for (const name of ['shop', 'worker']) set(name, [`${name}/`])
  const shop = open('shop')
  const lease = shop.lease()
  const worker = open('worker')
  worker.lock('worker/a', worker.lease())
  const [before, inProgress] = [executor.snapshot(), executor.snapshotInPieces()]
  set('worker', null)
  expect(Buffer.concat([...inProgress]).equals(before)).toBe(true)
  const later = open('shop')
  reload()
  expect([executor.sessionCount, law.leaseBytesOf('worker')]).toEqual([3, 0])
  expect([shop.lock('shop/a', lease), later.ask(endBody(lease))]).toEqual([GRANTED, { ended: true }])
})

test.each([9, 10])('an account releases something in a lost prefix only below level 10: %i', (level) => {
  const { law, set, open, operator } = parliament(level)
  set('mailer', ['billing/', 'mail/'])
  const mailer = open('mailer')
  const [withKey, withLocks, inside] = [mailer.lease(), mailer.lease(), mailer.lease()]
  mailer.ask(putBody('billing/a', '1', withKey))
  operator.lock('billing/busy', operator.lease())
  for (const name of ['billing/run', 'billing/busy', 'mail/run']) mailer.lock(name, withLocks)
  mailer.ask(putBody('mail/a', '1', inside))
  set('mailer', ['mail/'])
  const may = level < 10
  expect([
    mailer.ask(unlockBody('billing/run', withLocks)),
    mailer.ask(unlockBody('billing/busy', withLocks)),
    mailer.ask(unlockBody('mail/run', withLocks)),
    ...[withKey, withLocks, inside].map((lease) => mailer.ask(endBody(lease))),
  ]).toEqual([
    { released: may },
    { released: true },
    { released: true },
    { ended: may },
    { ended: may },
    { ended: true },
  ])
  expect(jsonOf(law.query(getQuestion('billing/a')))).toMatchObject({ value: may ? null : '1' })
})

describe('the quota of a prefix', () => {
  /** Each lock below takes 653 bytes, and each lease of `team` 128. */
  function limited(level = 10) {
    const all = parliament(level)
    all.set('team', ['a/'])
    all.operator.ask(limitPrefixBody('a/', 1_400))
    const team = all.open('team')
    return { ...all, team, lease: team.lease() }
  }
  const NO_LOCK = refusal('a/', 1_400, 'its locks')

  test('bounds its holders and waiters, of any caller and mode, until one leaves', () => {
    const { law, team, lease, operator, reload } = limited()
    const other = operator.lease()
    expect([team.lock('a/1', lease), operator.lock('a/1', other)]).toEqual([GRANTED, { token: null, waiting: 1 }])
    for (const step of [() => {}, reload]) {
      step()
      expect(law.prefixUse).toEqual([
        { prefix: 'a/', usedBytes: 0, lockBytes: 1_306, limitBytes: 1_400, usedPercent: 93 },
      ])
      expect([team.lock('a/2', lease), operator.ask(shareBody('a/2', { ...WAITING, lease: other }))]).toEqual([
        NO_LOCK,
        NO_LOCK,
      ])
    }
    expect([team.lock('a/1', lease), operator.lock('b/1', other)]).toEqual([GRANTED, GRANTED])
    operator.ask(endBody(other))
    expect(team.lock('a/2', lease)).toEqual(GRANTED)
    team.ask(endBody(lease))
    expect(law.prefixUse).toEqual([{ prefix: 'a/', usedBytes: 0, limitBytes: 1_400, usedPercent: 0 }])
  })

  test('counts keys and locks apart, and lets a held lock be stolen', () => {
    const { team, lease } = limited()
    expect(team.ask(putBody('a/1', 'x'.repeat(1_197)))).toHaveProperty('version')
    expect(team.ask(putBody('a/2', ''))).toHaveProperty('refused')
    expect([team.lock('a/1', team.lease()), team.lock('a/2', team.lease())]).toEqual([GRANTED, GRANTED])
    expect(team.ask(putBody('a/1', 'y'.repeat(1_197)))).toHaveProperty('version')
    expect(['a/1', 'a/3'].map((name) => team.ask(stealBody(name, lease, '')))).toEqual([GRANTED, NO_LOCK])
  })

  test('counts the locks from before it was set, and holds within an inner prefix', () => {
    const { team, lease, operator } = limited()
    team.lock('a/1', lease)
    operator.ask(limitPrefixBody('a', 700))
    expect(team.lock('a/2', lease)).toEqual(refusal('a', 700, 'its locks'))
  })

  test('counts the locks of an inner prefix with a quota of its own, as they come and go', () => {
    const { team, lease, operator } = limited()
    operator.ask(limitPrefixBody('a/b/', 9_000))
    expect(['a/b/1', 'a/b/2', 'a/b/3'].map((name) => team.lock(name, lease))).toEqual([GRANTED, GRANTED, NO_LOCK])
    team.ask(unlockBody('a/b/1', lease))
    expect(team.lock('a/1', lease)).toEqual(GRANTED)
  })

  test('bounds the leases of each account that writes there, and of nobody else', () => {
    const { team, lease, set, open, reload } = limited()
    for (let count = 1; count < 10; count++) team.lease()
    reload()
    expect(team.ask(leaseBody(1_000))).toEqual(refusal('a/', 1_400, 'the leases of the account team'))
    set('next', ['a/'])
    set('all', [''])
    open('next').lease()
    for (const free of [open('all'), open('entry'), open()]) for (let count = 0; count < 20; count++) free.lease()
    team.ask(endBody(lease))
    team.lease()
    set('team', null)
    set('team', ['a/'])
    open('team').lease()
  })

  test('bounds leases by the largest quota of an account, and each prefix by its smallest', () => {
    const { team, set, operator } = limited()
    set('team', ['a/', 'b/c/', 'd/'])
    for (const [prefix, bytes] of Object.entries({ 'b/': 2_000, 'b/c/': 9_000 }))
      operator.ask(limitPrefixBody(prefix, bytes))
    for (let count = 1; count < 15; count++) team.lease()
    expect(team.ask(leaseBody(1_000))).toEqual(refusal('b/', 2_000, 'the leases of the account team'))
  })

  test('bounds neither at level 9, and counts those of that time once the level has risen', () => {
    const { law, team, lease, pass } = limited(9)
    for (let count = 0; count < 20; count++) expect(team.lock(`a/${count}`, team.lease())).toEqual(GRANTED)
    expect(law.prefixUse).toEqual([{ prefix: 'a/', usedBytes: 0, limitBytes: 1_400, usedPercent: 0 }])
    pass({ kind: 'raise', level: 10 })
    expect(team.lock('a/x', lease)).toEqual(NO_LOCK)
    expect(team.ask(leaseBody(1_000))).toHaveProperty('refused')
  })
})

test('adding and removing a name at level 10 clears what its account of level 9 has left', () => {
  const { set, open, pass } = parliament(9)
  set('worker', ['billing/'])
  const old = open('worker')
  const lease = old.lease()
  set('worker', null)
  pass({ kind: 'raise', level: 10 })
  for (const write of [['billing/'], null, ['billing/']]) set('worker', write)
  expect(old.ask(putBody('billing/a', '1'))).toBe('ended')
  expect(open('worker').ask(endBody(lease))).toEqual({ ended: false })
})
