import { statSync } from 'node:fs'
import { SECRET_BYTES_MAX, secretIn } from '../input/secret-file.ts'
import { warningsOnStderr } from './certificates.ts'
import { Reread } from './reread.ts'

/**
 * Rereads a command's secret file while it runs, so that `lock` and `watch` survive a secret rotation.
 * @param first the secret read at startup; a pipe cannot be read again
 * @returns a function that stops rereading
 */
export async function followSecret(
  path: string | null,
  first: string | null,
  use: (secret: string) => void,
): Promise<() => void> {
  if (path === null || first === null || !statSync(path, { throwIfNoEntry: false })?.isFile()) return () => {}
  const secret = await Reread.start<string>('the secrets', async (files, before) =>
    before === null ? first : files.read('the secret file', path, SECRET_BYTES_MAX, secretIn),
  )
  return secret.follow(warningsOnStderr, use)
}
