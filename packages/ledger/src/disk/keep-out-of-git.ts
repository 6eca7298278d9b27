import { readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDiskFullError } from './disk.js'

/** `npm pack` reads this file too, in every folder that has no `.npmignore`. */
export const IGNORE_FILE = '.gitignore'

/**
 * Keeps a folder with secrets or data out of `git add` and `npm pack`. The working folder, and one with files of the
 * user, are left alone, since `--dir .` must not hide a project. So is an ignore file that exists.
 * It never throws: a priest has to start on a full disk too.
 * @param isOwn whether a name in the folder is one of ours
 */
export function keepOutOfGit(folder: string, isOwn: (name: string) => boolean = () => false): void {
  const path = join(folder, IGNORE_FILE)
  try {
    const names = readdirSync(folder)
    if (names.includes(IGNORE_FILE) || !names.every(isOwn) || realpathSync(folder) === process.cwd()) return
    try {
      writeFileSync(path, '# Paxon keeps secrets or data in this folder.\n*\n', { flag: 'wx', mode: 0o600 })
    } catch (error) {
      // An empty file would never be written again.
      if (isDiskFullError(error)) rmSync(path)
    }
  } catch {
    // Whoever writes the data reports a folder that cannot be used.
  }
}

/** Whether the folder has an ignore file that names all of its files. */
export function isKeptOutOfGit(folder: string): boolean {
  try {
    return /^\*$/m.test(readFileSync(join(folder, IGNORE_FILE), 'utf8'))
  } catch {
    return false
  }
}
