// @ts-check
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { builtProgram } from '../../scripts/build-stamp.ts'

// A release is the name of an archive in chaos/released, such as `0.14.0`, or the folder of a built clone.

/** The release that is being worked on. */
export const THIS_BUILD = resolve(fileURLToPath(import.meta.url), '../../..')
/** The release whose programs and types are kept, and its feature level. */
export const LAST = { release: '0.14.0', level: 9 }
const STORED = join(THIS_BUILD, 'chaos/released')
/** Here a release finds the packages that others have written. */
const UNPACKED = join(THIS_BUILD, 'node_modules/.cache/paxon-releases')
/** @type {string | undefined} */
let ownProgram

/** The file of its command line. @throws if this build is older than its sources */
export function programOf(release = THIS_BUILD) {
  if (resolve(release) !== THIS_BUILD) return fileOf(release, 'bin/paxon.js', 'parliament/bin/parliament.js')
  ownProgram ??= builtProgram()
  return ownProgram
}

/** The file of its client library. */
export const clientFileOf = (release = THIS_BUILD) => fileOf(release, 'dist/entries/client.js', 'citizen/dist/index.js')

/** Its client library. Jest cannot load it. @returns {Promise<typeof import('paxon/client')>} */
export const libraryOf = (release = THIS_BUILD) => import(pathToFileURL(clientFileOf(release)).href)

/** Unpacks one of the archives in chaos/released. @param {string} archive @param {string} to */
export function unpack(archive, to) {
  mkdirSync(to, { recursive: true })
  execFileSync('tar', ['-xzf', join(STORED, archive), '-C', to])
}

/**
 * Archives have no bundles.
 * @param {string} release
 * @param {string} bundle
 * @param {string} inPackages
 */
function fileOf(release, bundle, inPackages) {
  const archive = `${release}-packages.tar.gz`
  if (existsSync(join(STORED, archive))) return join(packagesOf(archive), inPackages)
  return resolve(release, bundle)
}

/** Unpacks the packages at their first use. @param {string} archive */
function packagesOf(archive) {
  const folder = join(UNPACKED, `${archive}-${statSync(join(STORED, archive)).mtimeMs}`)
  const [scope, own] = ['node_modules/@paxon', 'parliament/node_modules']
  if (existsSync(folder)) return join(folder, scope)
  mkdirSync(UNPACKED, { recursive: true })
  const part = mkdtempSync(`${folder}-`)
  unpack(archive, join(part, scope))
  const link = join(part, scope, own)
  symlinkSync(relative(dirname(link), join(THIS_BUILD, 'packages', own)), link)
  try {
    renameSync(part, folder)
  } catch (error) {
    // Another process may have been faster.
    if (!existsSync(folder)) throw error
    rmSync(part, { recursive: true })
  }
  return join(folder, scope)
}
