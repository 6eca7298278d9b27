import { lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/**
 * Resolves symlinks, even to a file that does not exist yet, so that a rename replaces the target and the link stays.
 * @throws the errors of the file system, such as ELOOP
 */
export function behindLinks(path: string): string {
  if (statSync(path, { throwIfNoEntry: false }) !== undefined) return realpathSync(path)
  if (lstatSync(path, { throwIfNoEntry: false }) === undefined) return path
  return behindLinks(resolve(realpathSync(dirname(path)), readlinkSync(path)))
}

/** What to do if a file cannot be replaced by a rename. A file that is mounted by itself fails with EBUSY. */
export const REPLACED_FILE_ADVICE =
  'The file is replaced by a rename, so its folder must be writable. In a container, mount that folder and not the file'
