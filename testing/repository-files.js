import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * The files that git tracks or would add, also in a downloaded archive and on a machine without git. Git is asked if
 * possible, since only it knows what this user ignores in all repositories, such as the files of an editor.
 * @param {string} root
 * @returns {string[]} paths from the root
 */
export function repositoryFiles(root) {
  const words = ['ls-files', '-co', '--exclude-standard', '-z']
  // Without .git, git would answer for a repository in which the archive was unpacked.
  const git = existsSync(join(root, '.git')) ? spawnSync('git', words, { cwd: root, encoding: 'utf8' }) : null
  if (git?.status !== 0) return unignoredFiles(root)
  return git.stdout.split('\0').filter((path) => path !== '' && existsSync(join(root, path)))
}

/** @param {string} root */
function unignoredFiles(root) {
  const lines = readFileSync(join(root, '.gitignore'), 'utf8').match(/^[^#\s].*/gm) ?? []
  const ignored = ['.git', ...lines].map(patternOf)
  /** @type {(folder: string) => string[]} */
  const filesIn = (folder) =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = `${folder}${entry.name}${entry.isDirectory() ? '/' : ''}`
      if (ignored.some((pattern) => pattern.test(`/${path}`))) return []
      return entry.isDirectory() ? filesIn(path) : [path]
    })
  return filesIn('')
}

/**
 * @param {string} line of .gitignore
 * @returns a test of paths that begin with a slash, and end with one for a folder
 */
function patternOf(line) {
  if (/[^\w./*-]|\*\*/.test(line)) throw new Error(`Without git, .gitignore can have only names, / and *: ${line}`)
  const name = line.replace(/^\//, '').replaceAll('.', '\\.').replaceAll('*', '[^/]*')
  return new RegExp(`${/\/./.test(line) ? '^' : ''}/${name}/?$`)
}
