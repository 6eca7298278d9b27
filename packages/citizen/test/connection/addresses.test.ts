import { AddressBook } from '../../src/connection/addresses.ts'
import { addressesFrom, Citizen } from '../../src/index.ts'

describe('addressesFrom', () => {
  test('keeps the order, drops repeats, and gives each address one spelling', () => {
    expect(addressesFrom(['ws://beta:4702', 'ws://127.0.0.1:4701/', ' WS://Beta:4702', 'wss://alpha:80'])).toEqual([
      'ws://beta:4702',
      'ws://127.0.0.1:4701',
      'wss://alpha:80',
    ])
  })

  test("keeps the scheme's own port and addresses of IPv6", () => {
    expect(addressesFrom(['ws://alpha:80', 'ws://[::1]:4701'])).toEqual(['ws://alpha:80', 'ws://[::1]:4701'])
  })

  test.each([
    ['ws://a:1, ws://b:2,'],
    ['ws://a:1 ws://b:2\r\n'],
    ['"ws://a:1","ws://b:2"'],
    [['ws://a:1,', '', ' ws://b:2']],
    ['\uFEFFws://a:1,\u200Bws://b:2'],
  ])('takes a list as people write it: %j', (list) => {
    expect(addressesFrom(list)).toEqual(['ws://a:1', 'ws://b:2'])
  })

  test('reads an address that was put together from a line of a file with the line end of Windows', () => {
    expect(addressesFrom('ws://alpha\r:4701')).toEqual(['ws://alpha:4701'])
  })

  test('keeps the path of a reverse proxy, whose port may be left out', () => {
    const given = [
      'ws://proxy:8080/Parliament/',
      'wss://proxy/a/b',
      'ws://proxy/a',
      'wss://proxy',
      'wss://proxy:443/a/b',
    ]
    expect(addressesFrom(given)).toEqual([
      'ws://proxy:8080/Parliament',
      'wss://proxy:443/a/b',
      'ws://proxy:80/a',
      'wss://proxy:443',
    ])
  })

  test('shows characters that cannot be seen', () => {
    expect(() => addressesFrom(['ws://al\u00A0pha:1'])).toThrow('"ws://al\\u{a0}pha:1"')
  })

  test.each<[unknown, string]>([
    [undefined, 'No address was given: name at least one priest, such as ws://127.0.0.1:4701.'],
    [new URL('ws://alpha:1'), 'An address is an object instead of a string: write it as ws://host:port.'],
    [[undefined], 'An address is undefined instead of a string: write it as ws://host:port.'],
  ])('refuses what a program without types may pass: %p', (given, message) => {
    const at = given as string[]
    expect(() => new Citizen({ at })).toThrow(expect.objectContaining({ code: 'USAGE', outcome: 'none', message }))
  })

  test.each([
    ['', 'No address was given: name at least one priest, such as ws://127.0.0.1:4701.'],
    ['alpha:4701', 'The address "alpha:4701" does not begin with ws://: write it as ws://host:port.'],
    ['http://alpha:4701', 'The address "http://alpha:4701" does not begin with ws://: write it as ws://host:port.'],
    ['https://alpha:4701', 'The address "https://alpha:4701" does not begin with wss://: write it as wss://host:port.'],
    ['ws://', 'The address "ws://" cannot be read: write it as ws://host:port, the port from 1 to 65535.'],
    [
      'ws://alpha:70000',
      'The address "ws://alpha:70000" cannot be read: write it as ws://host:port, the port from 1 to 65535.',
    ],
    ['ws://alpha', 'The address "ws://alpha" has no port: write it as ws://alpha:4701.'],
    ['ws://alpha:0', 'The address "ws://alpha:0" has no port: write it as ws://alpha:4701.'],
    [
      'ws://alpha:4701/citizen',
      'The address "ws://alpha:4701/citizen" has something after its host and port: write it as ws://alpha:4701.',
    ],
    [
      'ws://alpha:4701?a=b',
      'The address "ws://alpha:4701?a=b" has something after its host and port: write it as ws://alpha:4701.',
    ],
    [
      'ws://me:pw@alpha:4701',
      'The address of alpha:4701 holds a name or password: give the secret as a separate setting.',
    ],
  ])('refuses %p, and says what to write instead', (address, message) => {
    expect(() => addressesFrom([address])).toThrow(expect.objectContaining({ code: 'USAGE', outcome: 'none', message }))
  })

  test.each([
    'me:pw@alpha:4701',
    'http://me:pw@alpha:4701',
    'ws://me:pw@alpha:70000',
    'ws://me:p/w@pw@alpha:4701',
    'ws://me/pw@alpha:4701',
  ])('hides the password in the message when it refuses %p for another reason', (address) => {
    const message = expect.stringMatching(/^The address "(\w+:\/\/)?\*{8}@alpha:\d+" /)
    expect(() => addressesFrom([address])).toThrow(expect.objectContaining({ message }))
  })

  test('refuses an empty list', () => {
    expect(() => addressesFrom([])).toThrow(expect.objectContaining({ code: 'USAGE' }))
  })
})

describe('AddressBook', () => {
  test('gives the given addresses in turn, then the learnt ones', () => {
    const book = new AddressBook(['ws://a:1', 'ws://b:1'])
    book.learn(['ws://c:1', 'ws://b:1'], 'p', true)
    expect(book.all()).toEqual(['ws://a:1', 'ws://b:1', 'ws://c:1'])
  })

  test('always keeps the given addresses, and of the learnt ones the latest', () => {
    const book = new AddressBook(['ws://a:1'])
    book.learn(['ws://b:1', 'ws://c:1'], 'p', true)
    book.learn(['ws://d:1'], 'p', true)
    expect(book.all()).toEqual(['ws://a:1', 'ws://d:1'])
    book.learn([], 'p', true)
    expect(book.all()).toEqual(['ws://a:1', 'ws://d:1'])
  })

  test('keeps the confirmed addresses, however many a priest without a president names', () => {
    const book = new AddressBook(['ws://a:1'])
    book.learn(['ws://b:1'], 'p', true)
    for (const host of ['c', 'd'])
      book.learn(
        Array.from({ length: 63 }, (_, i) => `ws://${host}${i}:1`),
        'p',
        false,
      )
    expect(book.all()).toContain('ws://b:1')
    expect(book.all()).toHaveLength(1 + 31 + 1)
  })

  test('learns no more addresses than a parliament has priests, and no invalid ones', () => {
    const book = new AddressBook(['ws://a:1'])
    book.learn(['javascript:alert(1)', 'ws://b', ...Array.from({ length: 100 }, (_, i) => `ws://c${i}:1`)], 'p', true)
    expect(book.all()).toHaveLength(1 + 31)
  })
})

test('a citizen that was given only wss:// learns no plain address', () => {
  const learntBeside = (...given: string[]) => {
    const book = new AddressBook(given)
    book.learn(['ws://alpha:1', 'ws://beta:1'], 'a'.repeat(32), true)
    return book.all().slice(given.length)
  }
  expect(learntBeside('wss://alpha:1')).toEqual(['wss://beta:1'])
  expect(learntBeside('wss://gamma:1', 'ws://alpha:1')).toEqual(['ws://beta:1'])
})
