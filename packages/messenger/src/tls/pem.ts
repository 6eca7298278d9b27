import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { fileText, ParliamentError } from '@paxon/wire'
import { PEM_BYTES_MAX, type Pem } from './option-types.ts'

// Parses loosely formatted PEM. Errors never quote its content, since a private key may have been given as a
// certificate.

/** @param origin the name of the option or file, which begins the error message */
export const unusable = (origin: string, why: string): ParliamentError =>
  new ParliamentError('USAGE', `${origin} ${why}`)

/**
 * @returns at least one certificate, in file order
 * @throws ParliamentError USAGE
 */
export function certificatesIn(pem: Pem, origin: string): [X509Certificate, ...X509Certificate[]] {
  const blocks = blocksIn(pem, origin)
  const [first, ...others] = blocks
    .filter(({ label }) => label === 'CERTIFICATE')
    .map(({ text }, index) => {
      try {
        return new X509Certificate(text)
      } catch {
        throw unusable(origin, `has a damaged certificate, number ${index + 1}: copy the file again`)
      }
    })
  if (first === undefined) throw lacking('certificate', blocks, origin)
  return [first, ...others]
}

/** @throws ParliamentError USAGE */
export function privateKeyIn(pem: Pem, origin: string): KeyObject {
  const blocks = blocksIn(pem, origin)
  const block = blocks.find(({ label }) => label.endsWith('PRIVATE KEY'))
  if (block === undefined) throw lacking('private key', blocks, origin)
  // A key in the legacy format is marked by a header that ends in `,ENCRYPTED`. The key's base64 data has no commas, so
  // it cannot match by chance.
  if (block.label.startsWith('ENCRYPTED') || block.text.includes(',ENCRYPTED'))
    throw unusable(origin, 'has a key with a passphrase: remove that with "openssl pkey -in FILE -out NEW"')
  try {
    return createPrivateKey(block.text)
  } catch {
    throw unusable(origin, 'has a key that is damaged or of an unknown kind: copy the file again, or make another key')
  }
}

interface Block {
  readonly label: string
  /** From BEGIN to END, as OpenSSL reads it. */
  readonly text: string
}

function lacking(what: string, [other]: readonly Block[], origin: string): ParliamentError {
  if (other !== undefined)
    return unusable(origin, `has no ${what}, but a block "${other.label}": check that it is the right file`)
  return unusable(origin, `has no ${what}: give the content of a PEM file, which has a line with -----BEGIN`)
}

/**
 * Splits PEM into blocks, skipping text between them, such as the attributes that a conversion from PKCS #12 writes.
 */
function blocksIn(pem: Pem, origin: string): Block[] {
  const [, ...parts] = textOf(pem, origin).split('-----BEGIN ')
  return parts.map((part) => {
    const [, label, body] = /^([A-Z0-9 ]{1,40})-----(.*?)-----END \1-----/s.exec(part) ?? []
    if (label === undefined || body === undefined)
      throw unusable(origin, 'is cut off, since a BEGIN has no END: copy the file again')
    // PEM from environment variables often has a literal \n or spaces in place of line breaks.
    const lines = body.split(/\s|\\[rn]/).filter((line) => line !== '')
    return { label, text: `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n` }
  })
}

/** Detects the start of DER: a SEQUENCE tag, with a length that is not a printable character. */
const isBinary = (bytes: Uint8Array): boolean => bytes[0] === 0x30 && ((bytes[1] ?? 0) >= 0x80 || bytes[2] === 0x02)

function textOf(pem: Pem, origin: string): string {
  if (typeof pem !== 'string' && !ArrayBuffer.isView(pem))
    throw unusable(origin, 'is neither text nor bytes: give the content of a PEM file')
  if (pem.length > PEM_BYTES_MAX)
    throw unusable(origin, `has more than ${PEM_BYTES_MAX} bytes: check that it is the right file`)
  if (typeof pem === 'string') return pem
  if (isBinary(pem))
    throw unusable(origin, 'is binary, as DER and PKCS #12 are: convert it to PEM with openssl x509, pkey or pkcs12')
  try {
    return fileText(pem)
  } catch {
    // Fall back on Latin-1: the PEM blocks are ASCII, whatever the encoding of the text between them.
    if (!pem.includes(0)) return Buffer.from(pem).toString('latin1')
    throw unusable(origin, 'is not text, or is UTF-16 without a byte order mark: save it as UTF-8')
  }
}
