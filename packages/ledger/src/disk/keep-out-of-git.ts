import { readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDiskFullError } from './disk.ts'

/** `npm pack` reads this file too, in every folder that has no `.npmignore`. */
export const IGNORE_FILE = '.gitignore'

/**
 * Writes a `.gitignore` that keeps a folder with secrets or data out of `git add` and `npm pack`. Skips the working
 * directory and folders that contain the user's files, since `--dir .` must not hide a project. Never overwrites an
 * ignore file.
 *
 * Never throws, since a priest must start even on a full disk.
 *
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
      // Remove the empty file that a full disk leaves, or later calls would find it and never write the contents.
      if (isDiskFullError(error)) rmSync(path)
    }
  } catch {
    // If the folder is unusable, the code that writes the data will report it.
  }
}

/** Whether the folder has a `.gitignore` that ignores all of its files. */
export function isKeptOutOfGit(folder: string): boolean {
  try {
    return /^\*$/m.test(readFileSync(join(folder, IGNORE_FILE), 'utf8'))
  } catch {
    return false
  }
}
