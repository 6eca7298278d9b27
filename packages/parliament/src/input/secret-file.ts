import { secretWeakness } from '@paxon/messenger'
import { fileText, ParliamentError, type ParliamentUrl } from '@paxon/wire'
import { fileBytes, shownPath } from './value-parsers.ts'

/** The maximum size of a secret. A larger file is assumed to be the wrong file. */
export const SECRET_BYTES_MAX = 4_096

/**
 * Reads the secret, trimmed of white space.
 * @param path if null, the secret of `url` is used, if any
 * @returns an object to spread into options
 * @throws ParliamentError USAGE, which never reveals the file's content
 */
export function secretFrom(path: string | null, url?: ParliamentUrl | null): { readonly secret?: string } {
  if (path === null) return url?.secret === undefined ? {} : { secret: url.secret }
  try {
    return { secret: secretIn(fileBytes(path, SECRET_BYTES_MAX)) }
  } catch (error) {
    throw unusableSecretFile(path, error)
  }
}

/** @param cause the error from reading `--secret-file`, or from {@link secretIn} */
export function unusableSecretFile(path: string, cause: unknown): ParliamentError {
  const why =
    cause instanceof RangeError
      ? cause.message
      : `cannot be read (${(cause as NodeJS.ErrnoException).code}): name another with --secret-file, or make it readable`
  return new ParliamentError('USAGE', `the secret file ${shownPath(path)} ${why}`, 'none', { cause })
}

/**
 * Parses a secret file. All its lines form one secret: `openssl rand -base64 64` writes two.
 * @throws RangeError whose message is meant to follow the file name
 */
export function secretIn(bytes: Uint8Array): string {
  const secret = fileText(bytes).trim()
  const weakness = secretWeakness(secret)
  if (weakness === null) return secret
  throw new RangeError(`${weakness}: write a secret into it, such as openssl rand -hex 32 prints`)
}
