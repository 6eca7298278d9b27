import type { Opened } from '@paxon/ledger'
import { birthOf, type Founding, nameOf } from '@paxon/synod'
import { CLOSE, type PeerHello } from '@paxon/wire'
import { checkPeerHello, KnownBatches, peerMetEvent } from '../src/peer-hello.ts'

const SEATED = birthOf('a'.repeat(16))
const OTHER = birthOf('b'.repeat(16))
const beta = nameOf('beta')
const law = { name: 'key-value', version: 1 }
const founding: Founding = {
  parliament: '1'.repeat(32),
  roll: [{ name: beta, incarnation: 1, birth: SEATED, weight: 1 }],
  alpha: 8,
  law,
  format: 1,
}
const hello: PeerHello = {
  type: 'hello',
  versions: [1, 1],
  name: beta,
  incarnation: 1,
  birth: SEATED,
  founding: { ...founding, roll: [...founding.roll] },
  law,
  alpha: 8,
  start: 1,
  batch: 1,
  life: '0'.repeat(16),
  remembers: [],
  addresses: {},
}
const connected = (birth: typeof SEATED) => ({ name: beta, incarnation: 1, birth })
const isSeated = ({ birth }: { readonly birth: string }) => birth === SEATED
const facts = { founding, hasVotedAgainst: () => false, isSeated, law }
const unfounded = { ...facts, founding: null }

test('a peer of this parliament, or of none yet, may connect', () => {
  expect(checkPeerHello(hello, null, facts)).toBeNull()
  expect(checkPeerHello({ ...hello, founding: null, alpha: null }, null, facts)).toBeNull()
  expect(checkPeerHello(hello, null, unfounded)).toBeNull()
})

test('a peer of another parliament may not connect, and is told both parliaments', () => {
  const another = { ...founding, roll: [...founding.roll], parliament: '2'.repeat(32) }
  expect(checkPeerHello({ ...hello, founding: another }, null, facts)).toEqual({
    code: CLOSE.WRONG_PARLIAMENT,
    reason: `beta belongs to parliament ${'2'.repeat(32)}, this priest to ${'1'.repeat(32)}`,
  })
})

test('a peer with another law, or another version of it, may not connect', () => {
  for (const theirs of [
    { name: 'other', version: 1 },
    { name: 'key-value', version: 2 },
  ]) {
    for (const ours of [facts, unfounded]) {
      expect(checkPeerHello({ ...hello, law: theirs }, null, ours)).toMatchObject({ code: CLOSE.WRONG_PARLIAMENT })
    }
  }
})

test('of two processes with one name the one with the seat stays connected', () => {
  expect(checkPeerHello({ ...hello, birth: OTHER }, connected(SEATED), facts)).toMatchObject({
    code: CLOSE.WRONG_PARLIAMENT,
  })
  expect(checkPeerHello(hello, connected(OTHER), facts)).toBeNull()
  expect(checkPeerHello(hello, connected(SEATED), facts)).toBeNull()
  expect(checkPeerHello({ ...hello, birth: OTHER }, connected(OTHER), facts)).toBeNull()
})

test('a peer of another founding than the one voted for may not connect, but one without a founding may', () => {
  const voted = { ...unfounded, hasVotedAgainst: () => true }
  expect(checkPeerHello(hello, null, voted)).toEqual({
    code: CLOSE.WRONG_PARLIAMENT,
    reason: `beta belongs to parliament ${'1'.repeat(32)}; this priest has voted for another one`,
  })
  expect(checkPeerHello({ ...hello, founding: null, alpha: null }, null, voted)).toBeNull()
})

const birth = (n: number) => birthOf(n.toString(16).padStart(16, '0'))

test('the largest batch of each birth is remembered, for its last life and for those before', () => {
  const known = new KnownBatches()
  known.batchReceived(birth(3), 7)
  known.helloReceived(birth(1), { life: 'first', start: 1, batch: 3 })
  for (const batch of [9, 4]) known.batchReceived(birth(1), batch)
  known.helloReceived(birth(2), { life: 'only', start: 4, batch: 1 })
  expect(known.forHello()).toEqual([
    [birth(1), 'first', 1, 9, 0],
    [birth(2), 'only', 4, 1, 0],
  ])
  known.helloReceived(birth(2), { life: 'only', start: 4, batch: 2 })
  known.helloReceived(birth(1), { life: 'second', start: 2, batch: 9 })
  known.batchReceived(birth(1), 12)
  const last = [
    [birth(2), 'only', 4, 2, 0],
    [birth(1), 'second', 2, 12, 9],
  ]
  expect(known.forHello()).toEqual(last)
  // A late hello from an earlier life changes nothing (simulator seed 3002408).
  known.helloReceived(birth(1), { life: 'first', start: 1, batch: 5 })
  expect(known.forHello()).toEqual(last)
})

test('a birth with a seat is remembered, however many others come and go while it is silent', () => {
  const known = new KnownBatches((one) => one === birth(1))
  for (let n = 1; n <= 70; n++) known.helloReceived(birth(n), { life: 'only', start: 1, batch: n })
  expect(known.forHello()).toHaveLength(64)
  expect(known.forHello()[0]).toEqual([birth(1), 'only', 1, 1, 0])
})

test('what a peer remembers is told apart for this life of a priest and for earlier ones', () => {
  const me = { name: nameOf('alpha'), incarnation: 1, birth: birth(1) }
  const found = { case: 'whole', findings: [], snapshot: null, lacksSnapshot: false } as const
  const opened: Opened = { ...found, me, parliament: null, start: 3, batch: 7, format: 1 }
  const life = 'a'.repeat(16)
  const met = (...entries: PeerHello['remembers']) => {
    const { remembers, remembersBefore, remembersLater } = peerMetEvent(
      { ...hello, remembers: entries },
      { opened, life },
      false,
    )
    return [remembers, remembersBefore, remembersLater]
  }
  expect(met()).toEqual([0, 0, false])
  expect(met([birth(2), life, 3, 9, 8])).toEqual([0, 0, false])
  expect(met([birth(1), life, 3, 9, 8])).toEqual([9, 8, false])
  expect(met([birth(1), 'b'.repeat(16), 2, 9, 8])).toEqual([0, 9, false])
  // Starts are counted in the ledger. Another life with the same count existed only after the copy was taken, and is
  // lost.
  expect(met([birth(1), 'b'.repeat(16), 3, 6, 5])).toEqual([0, 6, true])
})

test('at most 64 births are remembered, and the one that was silent for longest is forgotten', () => {
  const known = new KnownBatches()
  known.helloReceived(birth(0), { life: 'life', start: 1, batch: 100 })
  for (let n = 1; n < 200; n++) {
    known.helloReceived(birth(n), { life: 'life', start: 1, batch: n })
    known.batchReceived(birth(0), 7)
  }
  expect(known.forHello()).toHaveLength(64)
  expect(known.forHello()).toContainEqual([birth(0), 'life', 1, 100, 0])
  expect(known.forHello()).toContainEqual([birth(199), 'life', 1, 199, 0])
})
