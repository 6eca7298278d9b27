import type { Log, Priest } from '@paxon/priest'
import type { TlsFiles } from './certificates.ts'
import type { Reread } from './reread.ts'
import type { SecretFiles } from './secrets.ts'

/** Gives a priest its secrets and certificates whenever their files change, until it has ended. */
export function followFiles(priest: Priest, log: Log, secrets: Reread<SecretFiles> | null, tlsFiles: TlsFiles): void {
  priest.hasUnusableFiles = () => secrets?.isUnusable === true || tlsFiles.isUnusable?.() === true
  const stops = [
    secrets?.follow(log, (files) => priest.setSecrets(files.secrets)),
    tlsFiles.follow(log, (certificates) => priest.setTls(certificates)),
  ]
  const end = () => {
    for (const stop of stops) stop?.()
  }
  priest.done.then(end, end)
}
