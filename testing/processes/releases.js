import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { builtProgram } from '../../scripts/build-stamp.ts'

// A release is `LAST.release`, which is archived in testing/releases, or the folder of a built clone.

/** The release that is being worked on. */
export const THIS_BUILD = resolve(fileURLToPath(import.meta.url), '../../..')
/** The release whose programs and types are kept, and its feature level. */
export const LAST = { release: '0.15.0', level: 10 }
const STORED = join(THIS_BUILD, 'testing/releases')
/** Here a release finds the packages that others have written. */
const UNPACKED = join(THIS_BUILD, 'node_modules/.cache/paxon-releases')
/** @type {string | undefined} */
let ownProgram

/** The file of its command line. @throws if this build is older than its sources */
export function programOf(release = THIS_BUILD) {
  if (resolve(release) !== THIS_BUILD) return join(folderOf(release), 'bin/paxon.js')
  ownProgram ??= builtProgram()
  return ownProgram
}

/** The file of its client library. */
export const clientFileOf = (release = THIS_BUILD) => join(folderOf(release), 'dist/entries/client.js')

/** Its client library. Jest cannot load it. @returns {Promise<typeof import('paxon/client')>} */
export const libraryOf = (release = THIS_BUILD) => import(pathToFileURL(clientFileOf(release)).href)

/** Unpacks one of the archives in testing/releases. @param {string} archive @param {string} to */
export function unpack(archive, to) {
  mkdirSync(to, { recursive: true })
  execFileSync('tar', ['-xzf', join(STORED, archive), '-C', to])
}

/** The folder with its `bin` and `dist`. The archive is unpacked at its first use. @param {string} release */
export function folderOf(release) {
  if (release !== LAST.release) return resolve(release)
  const archive = `${release}-package.tar.gz`
  const folder = join(UNPACKED, `${release}-${statSync(join(STORED, archive)).mtimeMs}`)
  if (existsSync(folder)) return folder
  mkdirSync(UNPACKED, { recursive: true })
  const part = mkdtempSync(`${folder}-`)
  unpack(archive, part)
  try {
    renameSync(part, folder)
  } catch (error) {
    // Another process may have been faster.
    if (!existsSync(folder)) throw error
    rmSync(part, { recursive: true })
  }
  return folder
}
