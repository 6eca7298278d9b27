import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto'
import { ParliamentError } from '@paxon/wire'
import { Authority, DAY_MS } from '../../../../testing/messenger/authority.ts'
import { PEM_BYTES_MAX, type TlsOptions, tryCertificates } from '../../src/index.ts'
import { credentialsFrom } from '../../src/tls/certificate-checks.ts'

const root = new Authority()
const other = new Authority()
const middle = new Authority(root, { to: 50 })
const good = { ...root.issue(), ca: root.cert }
const below = middle.issue()
const read = (options: TlsOptions, url = 'wss://127.0.0.1:1') => credentialsFrom(options, [url], Date.now())
const daysLeft = (options: TlsOptions) => Math.round((Number(read(options).endsAt) - Date.now()) / DAY_MS)

describe('PEM is read like a clean file', () => {
  const utf16 = (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le')
  test.each<[string, (pem: string) => string | Uint8Array]>([
    ['with a byte order mark and CRLF', (pem) => Buffer.from(`\uFEFF${pem.replaceAll('\n', '\r\n')}`)],
    ['in UTF-16', (pem) => utf16(pem.replaceAll('\n', '\r\n'))],
    ['in UTF-16 with the high byte first', (pem) => utf16(pem).swap16()],
    ['with CR alone', (pem) => pem.replaceAll('\n', '\r')],
    ['indented, with spaces at the ends and empty lines', (pem) => pem.replaceAll('\n', ' \t\n\n    ')],
    ['behind attributes in a code page', (pem) => Buffer.from(`Bag Attributes\n  name: M\xfcller\n${pem}`, 'latin1')],
    ['from a variable, in quotes and with \\n', (pem) => JSON.stringify(pem)],
  ])('%s', (_, saved) => {
    expect(read({ cert: saved(good.cert), key: saved(good.key), ca: saved(good.ca) })).toEqual(read(good))
  })

  test('where files were joined without a line end, or certificate and key are in one', () => {
    const both = `${good.key.trim()}\uFEFF${good.cert.trim()}`
    const joined = read({ cert: both, key: both, ca: other.cert.trim() + root.cert })
    expect(joined).toEqual(read({ ...good, ca: [other.cert, root.cert] }))
    expect(joined.authorities).toHaveLength(2)
  })
})

const locked = (type: 'pkcs8' | 'sec1') =>
  createPrivateKey(good.key).export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'open sesame' })
const weakKey = () =>
  String(generateKeyPairSync('rsa', { modulusLength: 512 }).privateKey.export({ type: 'pkcs8', format: 'pem' }))
const lapsed = new Authority(undefined, { name: 'renewed', from: -2, to: -1 })

test.each<[string, () => TlsOptions, RegExp]>([
  ['an expired certificate', () => root.issue({ from: -2, to: -1 }), /^tls\.cert .*expired/],
  ['one that is not valid yet', () => root.issue({ from: 1 }), /^tls\.cert .*not valid before/],
  ['one for another name', () => root.issue({ names: 'DNS:b.test' }), /^tls\.cert .*b\.test.*127\.0\.0\.1/],
  ['one for clients', () => root.issue({ usage: 'clientAuth' }), /^tls\.cert .*serverAuth/],
  ['one of another authority', () => other.issue(), /^tls\.cert .*tls\.ca/],
  ['one without its intermediate authority', () => below, /^tls\.cert .*intermediate/],
  ['one whose root is not trusted', () => ({ ...below, ca: middle.cert }), /^tls\.cert .*root/],
  ['one of an expired authority', () => ({ ...lapsed.issue(), ca: lapsed.cert }), /^tls\.ca .*expired/],
  ['a chain that begins with an authority', () => ({ ...below, cert: middle.cert + below.cert }), /^tls\.cert .*order/],
  ['a key that does not fit', () => ({ key: below.key }), /^tls\.key .*tls\.cert/],
  ['a key with a passphrase', () => ({ key: locked('pkcs8') }), /^tls\.key .*passphrase/],
  ['the same in the older format', () => ({ key: locked('sec1') }), /^tls\.key .*passphrase/],
  ['a key that is too short', () => root.issue({ key: weakKey() }), /^tls\.cert .*too small/],
  ['a damaged key', () => ({ key: good.key.replace(/\n..../, '\n') }), /^tls\.key .*damaged/],
  ['a damaged certificate', () => ({ ca: root.cert + other.cert.replace(/\n..../, '\n') }), /^tls\.ca .*number 2/],
  ['a file that is half written', () => ({ ca: root.cert + other.cert.slice(0, 99) }), /^tls\.ca .*cut off/],
  ['key and certificate swapped', () => ({ cert: good.key, key: good.cert }), /^tls\.cert .*PRIVATE KEY/],
  ['a certificate without a key', () => ({ key: undefined }), /^tls\.cert .*tls\.key/],
  ['a key without a certificate', () => ({ cert: undefined }), /^tls\.key .*tls\.cert/],
  ['a path', () => ({ ca: './ca.crt' }), /^tls\.ca .*content/],
  ['an empty file', () => ({ ca: new Uint8Array() }), /^tls\.ca has no certificate/],
  ['an empty list', () => ({ ca: [] }), /^tls\.ca .*empty/],
  ['a number', () => ({ ca: 7 as never }), /^tls\.ca .*content/],
  ['DER', () => ({ cert: new X509Certificate(good.cert).raw }), /^tls\.cert .*DER/],
  ['UTF-16 without its mark', () => ({ key: Buffer.from(good.key, 'utf16le') }), /^tls\.key .*UTF-8/],
  ['too many bytes', () => ({ ca: ' '.repeat(PEM_BYTES_MAX) + root.cert }), /^tls\.ca has more than/],
])('%s is refused in one sentence that shows nothing of the files', (_, change, cause) => {
  const options = { ...good, ...change() }
  expect(() => read(options)).toThrow(ParliamentError)
  expect(() => read(options)).toThrow(expect.objectContaining({ code: 'USAGE', message: expect.stringMatching(cause) }))
  expect(() => read(options)).not.toThrow(/\n|[\w+/]{20}/)
})

test('a certificate ends with the first of its authorities', () => {
  expect(daysLeft(good)).toBe(100)
  expect(daysLeft({ ...below, cert: below.cert + middle.cert })).toBe(50)
  expect(daysLeft({ ...below, ca: root.cert + middle.cert })).toBe(50)
})

test('an authority that has expired does no harm beside the one that has renewed or replaced it', () => {
  const renewed = new Authority(undefined, { name: 'renewed', key: lapsed.key })
  expect(daysLeft({ ...lapsed.issue(), ca: [lapsed.cert, renewed.cert] })).toBe(100)
  expect(daysLeft({ ...good, ca: [lapsed.cert, root.cert] })).toBe(100)
})

test('a certificate that signs itself is its own authority', () => {
  const own = new Authority(undefined, { name: 'a.test' })
  expect(read({ cert: own.cert, key: own.key, ca: own.cert }, 'wss://a.test:1').identity).not.toBeNull()
})

test('names are judged as diallers judge them', () => {
  const wild = root.issue({ names: 'DNS:*.pods.test,DNS:*.short,IP:::1' })
  for (const host of ['a.pods.test', '[::1]']) expect(read(wild, `wss://${host}:1`).identity).not.toBeNull()
  for (const host of ['a.b.pods.test', 'a.short']) expect(() => read(wild, `wss://${host}:1`)).toThrow(host)
})

describe('OpenSSL has the last word', () => {
  const renewed = new Authority(undefined, { name: 'new-root' })
  const crossed = (wanted = {}) => new Authority(root, { name: 'new-root', key: renewed.key, ...wanted }).cert
  const belowNew = renewed.issue()

  test.each<[string, () => TlsOptions]>([
    ['its root before the intermediate', () => ({ ...below, cert: below.cert + root.cert + middle.cert })],
    ['its own certificate twice', () => ({ ...below, cert: below.cert + below.cert + middle.cert })],
    ['the intermediate twice', () => ({ ...below, cert: below.cert + middle.cert + middle.cert })],
    ['a cross-signed root', () => ({ ...belowNew, cert: belowNew.cert + crossed() + root.cert + renewed.cert })],
    [
      'an expired one before it',
      () => ({ ...belowNew, cert: belowNew.cert + crossed({ from: -2, to: -1 }) + crossed() }),
    ],
    ['only names that the handshake does not ask for', () => root.issue({ names: 'DNS:b.test' })],
  ])('and accepts a chain with %s', async (_, chain) => {
    expect(await tryCertificates({ ca: root.cert, ...chain() })).toBeNull()
  })

  test.each([
    ['basicConstraints=CA:TRUE\nnameConstraints=permitted;DNS:corp.test', /subtree/],
    ['basicConstraints=CA:TRUE,pathlen:0', /path length/],
    ['basicConstraints=CA:FALSE', /not accepted/],
    ['basicConstraints=CA:TRUE\nextendedKeyUsage=clientAuth', /purpose/],
  ])('and refuses what is below an authority with %j', async (extensions, cause) => {
    const limited = new Authority(root, { extensions })
    const issuer = new Authority(limited)
    const { cert, key } = issuer.issue()
    expect(await tryCertificates({ cert: cert + issuer.cert + limited.cert, key, ca: root.cert })).toMatch(cause)
  })
})
