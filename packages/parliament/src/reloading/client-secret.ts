import { statSync } from 'node:fs'
import { SECRET_BYTES_MAX, secretIn } from '../settings/shared-flags.js'
import { warningsOnStderr } from './certificates.js'
import { Reread } from './reread.js'

/**
 * Reads the secret of a command again while it runs, so that `lock` and `watch` outlive a change of the secret.
 * @param first what the file had at the start; a pipe has nothing more after that
 * @returns stops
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
