import { foundersFrom } from '../src/charter/hosts.ts'
import { placeOf } from '../src/serving/place.ts'

const FOUNDERS = foundersFrom(['a.example.org', 'ab.example.org', '10.0.0.3', '10.0.0.4:4711', '10.0.0.4:4712'])
const place = (host: string | undefined, name = 'elsewhere', addresses: string[] = []) => {
  const me = placeOf(FOUNDERS, host, { name, addresses })
  return `${me.name} ${me.url}`
}

test.each([
  ['A.example.org', 'alpha wss://a.example.org:4701'],
  ['10.0.0.4:4712', 'epsilon wss://10.0.0.4:4712'],
  ['delta=10.0.0.4', 'delta wss://10.0.0.4:4711'],
  ['zeta=z.example.org', 'zeta wss://z.example.org:4701'],
  ['alpha=moved.example.org:5000', 'alpha wss://moved.example.org:5000'],
])('the host %s is %s', (host, expected) => expect(place(host)).toBe(expected))

test('without a host, the name of the machine or one of its addresses tells', () => {
  expect(place(undefined, 'a')).toMatch(/^alpha /)
  expect(place(undefined, 'ab.example.org')).toMatch(/^beta /)
  expect(place(undefined, 'other', ['127.0.0.1', '10.0.0.3'])).toMatch(/^gamma /)
})

test.each([
  ['z.example.org', [], 'delta=z.example.org'],
  ['10.0.0.4', [], 'one of 10.0.0.4:4711, 10.0.0.4:4712 as'],
  ['https://a.example.org', [], 'is not a host'],
  [undefined, [], 'this machine'],
  [undefined, ['10.0.0.4'], 'several'],
])('the host %s with the addresses %j is refused', (host, addresses, words) =>
  expect(() => place(host, '10', addresses)).toThrow(words),
)
