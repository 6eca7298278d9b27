import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Makes a certificate for this machine and these hosts. @returns its files, and the text of its authority */
export function makeCertificate(folder, hosts = []) {
  const script = join(import.meta.dirname, 'make-certificates.sh')
  execFileSync('sh', [script, folder, 'tls', ...hosts])
  const [cert, key, ca] = ['tls.crt', 'tls.key', 'ca.crt'].map((name) => join(folder, 'tls', name))
  return { cert, key, ca: readFileSync(ca, 'utf8') }
}
