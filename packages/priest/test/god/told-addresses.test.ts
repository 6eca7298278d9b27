import { nameOf } from '@paxon/synod'
import { PeerAddressBook } from '../../src/god/address-book.ts'

test('a greeting has the addresses that are of use, and only the latest few of priests that are gone', () => {
  const at = (name: string) => ({ peer: `ws://${name}:1`, citizens: `ws://${name}:1` })
  let knowsRoll = false
  const book = new PeerAddressBook(nameOf('alpha'), at('alpha'), new Map(), {
    isNeeded: (name) => (knowsRoll ? name === 'p0' : null),
    isMet: (name) => name === 'p1',
  })
  for (let i = 0; i < 60; i++) book.learn({ [`p${i}`]: at(`p${i}`) }, () => 'fresh')
  expect(book.forPeers.size).toBe(61)
  knowsRoll = true
  expect([...book.forPeers.keys()].join(' ')).toBe('alpha p0 p1 p52 p53 p54 p55 p56 p57 p58 p59')
})
