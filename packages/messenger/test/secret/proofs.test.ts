import type { ProofFacts } from '@paxon/wire'
import * as fc from 'fast-check'
import { isSameText, type Mac, missingWebMacReason, nodeMac, SecretProofs, webMac } from '../../src/index.ts'

const proofOf = (secret: string | Uint8Array, facts: ProofFacts, mac: Mac = nodeMac): Promise<string> =>
  new Promise((resolve) => new SecretProofs(secret, mac).make(facts, resolve))
const holds = (secret: string, facts: ProofFacts, proof: string): Promise<boolean> =>
  new Promise((resolve) => new SecretProofs(secret, nodeMac).check(facts, proof, resolve))

const nonce = fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => Buffer.from(bytes).toString('hex'))
const facts = fc.record({
  door: fc.constantFrom('peer', 'citizen', 'god'),
  role: fc.constantFrom('dialler' as const, 'listener' as const),
  diallerNonce: nonce,
  listenerNonce: nonce,
})
/** White space around a secret does not count. */
const secret = fc.string({ minLength: 14 }).map((text) => `:${text}:`)

test('a proof is valid for its secret and its facts', async () => {
  await fc.assert(
    fc.asyncProperty(secret, facts, async (word, said) => {
      expect(await holds(word, said, await proofOf(word, said))).toBe(true)
    }),
  )
})

test('the secret of an account never changes, since services keep its URL', async () => {
  const proofs = new SecretProofs('the main secret of a test', nodeMac)
  const derived = await new Promise((resolve) => proofs.secretOfAccount('billing', 'a'.repeat(64), resolve))
  expect(derived).toBe('b54754200832d9d7d936f25cea1ea70316e344a69ae57969fa433bbe1cf16596')
})

test('a proof is not valid for any other secret, door, side or nonce, so it cannot be used for another connection or sent back', async () => {
  const pair = fc.tuple(secret, facts)
  await fc.assert(
    fc.asyncProperty(pair, pair, fc.boolean(), async ([word, said], [otherWord, other], sameWord) => {
      const asked = sameWord ? word : otherWord
      fc.pre(asked !== word || JSON.stringify(said) !== JSON.stringify(other))
      expect(await holds(asked, other, await proofOf(word, said))).toBe(false)
    }),
  )
})

test('a proof is not valid if a single fact differs', async () => {
  const changes = fc.tuple(secret, facts, facts, fc.constantFrom('door', 'role', 'diallerNonce', 'listenerNonce'))
  await fc.assert(
    fc.asyncProperty(changes, async ([word, said, other, which]) => {
      const key = which as keyof ProofFacts
      fc.pre(said[key] !== other[key])
      expect(await holds(word, { ...said, [key]: other[key] }, await proofOf(word, said))).toBe(false)
      const swapped = { ...said, diallerNonce: said.listenerNonce, listenerNonce: said.diallerNonce }
      fc.pre(said.diallerNonce !== said.listenerNonce)
      expect(await holds(word, swapped, await proofOf(word, said))).toBe(false)
    }),
  )
})

test('no other text is accepted as the proof', async () => {
  await fc.assert(
    fc.asyncProperty(secret, facts, fc.string(), fc.nat(63), async (word, said, other, at) => {
      const right = await proofOf(word, said)
      const flipped = right[at] === '0' ? '1' : '0'
      const wrong = [other, '', right.slice(1), `${right}0`, right.slice(0, at) + flipped + right.slice(at + 1)]
      for (const text of wrong) expect(await holds(word, said, text)).toBe(false)
    }),
  )
})

test('a browser makes the same proofs as Node', async () => {
  await fc.assert(
    fc.asyncProperty(secret, facts, async (word, said) => {
      expect(await proofOf(word, said, webMac)).toBe(await proofOf(word, said, nodeMac))
    }),
    { numRuns: 20 },
  )
})

test('isSameText compares whole texts', () => {
  expect([isSameText('ab', 'ab'), isSameText('ab', 'aB'), isSameText('ab', 'abc'), isSameText('', '')]).toEqual([
    true,
    false,
    false,
    true,
  ])
})

test('an empty or short secret is refused', () => {
  for (const weak of ['', 'fifteen letters', `fifteen letters\n`])
    expect(() => new SecretProofs(weak, nodeMac)).toThrow(expect.objectContaining({ code: 'USAGE' }))
  expect(() => new SecretProofs('fünfzehn Lettern', nodeMac)).not.toThrow()
})

test('a platform without WebCrypto names the reason', () => {
  const whole = Object.getOwnPropertyDescriptor(globalThis, 'crypto')
  expect(missingWebMacReason()).toBeNull()
  Object.defineProperty(globalThis, 'crypto', { configurable: true, value: { getRandomValues: () => {} } })
  try {
    expect(missingWebMacReason()).toMatch(/https or localhost/)
  } finally {
    if (whole !== undefined) Object.defineProperty(globalThis, 'crypto', whole)
  }
  expect(missingWebMacReason()).toBeNull()
})

test.each<[string, string | Uint8Array]>([
  ['with a line end', 'open sesame, please\n'],
  ['as Windows saves it', '\uFEFFopen sesame, please\r\n'],
  ['as bytes', Buffer.from('open sesame, please\n')],
  ['as bytes of UTF-16', Buffer.from('\uFEFFopen sesame, please\r\n', 'utf16le')],
])('the content of a secret file is the secret, %s', async (_, content) => {
  const said = { door: 'god', role: 'dialler', diallerNonce: 'a', listenerNonce: 'b' } as const
  expect(await proofOf(content, said)).toBe(await proofOf('open sesame, please', said))
})

test.each([
  [Buffer.from('\uFEFFopen sesame, please', 'utf16le').toString(), /UTF-16/],
  [Buffer.from('\uFEFFopen sesame, please', 'utf16le').swap16().toString(), /UTF-16/],
  // The file was read without `await`.
  [Promise.resolve('open sesame, please'), /object/],
  [1234567890123456, /number/],
])('a secret that was not read as meant is refused, and not shown: %p', (secret, why) => {
  expect(() => new SecretProofs(secret as string, nodeMac)).toThrow(why)
  expect(() => new SecretProofs(secret as string, nodeMac)).not.toThrow(/sesame|1234/)
})
