import { flag, list, type Reader, type Setting, value } from '../input/settings.ts'
import { secretPath } from '../input/value-parsers.ts'

/**
 * Detects that the user gave the content of a PEM file (plain, or in base64 as Kubernetes shows it) instead of its
 * path. The "file not found" error would otherwise print the private key.
 */
const CONTENT = /-----BEGIN|^\W*LS0tLS1CRUdJT|[\w+=]{64}\s+[\w+/=]{16}|[\w+=/]{512}/

const pemPath: Reader<string> = Object.assign(
  (given: string): string => {
    if (CONTENT.test(given)) throw new RangeError('write the path of a file, and not what is in it')
    return secretPath(given)
  },
  { isPath: true },
)

const pemFile = (describe: string, env: `PARLIAMENT_${string}`, defaultText: string): Setting<string | null> =>
  value<string | null>(describe, pemPath, { env, defaultText, default: null, isSecret: true })

export const tlsCa = pemFile(
  'a PEM file with the authorities to trust for wss://',
  'PARLIAMENT_TLS_CA',
  'those that Node knows',
)

export const tlsName = list<readonly string[]>(
  "another name or IP address for the certificate that it issues, such as a load balancer's; repeatable",
  (texts) => texts,
  { env: 'PARLIAMENT_TLS_NAME', defaultText: 'none', default: [] },
)

/** The flags of `god` and `priest`. */
export const tlsSettings = {
  'tls-cert': pemFile('a PEM file with its certificate; it then requires TLS', 'PARLIAMENT_TLS_CERT', 'no TLS'),
  'tls-key': pemFile('a PEM file with the key of that certificate', 'PARLIAMENT_TLS_KEY', 'no TLS'),
  'tls-ca': tlsCa,
  'allow-plain': { ...flag('accept ws:// too, while a parliament changes to TLS'), env: 'PARLIAMENT_ALLOW_PLAIN' },
} as const
