import fs from 'node:fs'
import { createRequire } from 'node:module'
import { hostname } from 'node:os'
import { ParliamentError } from '@paxon/wire'
import { errorCode } from './disk.js'

const PACKAGE = 'fs-native-extensions'
/** As in package.json. Later versions do not export the file that is loaded here. */
const WANTED = `${PACKAGE}@1.5.1`

/** The native part of that package. */
interface Addon {
  /** Locks bytes of an open file. @throws EAGAIN where another descriptor has the lock */
  tryLock(fd: number, offset: number, length: number, isExclusive: boolean): void
}

/**
 * Loaded at the first lock, so that programs which lock nothing run where there is no build of it. The file is named
 * here because the package would look for another build on Alpine, and there is none. This one needs nothing that musl
 * lacks, and so all priests of a machine take the same kind of lock.
 * @throws ParliamentError USAGE where the package is missing, or has no build for this system
 */
function loadAddon(): Addon {
  const system = `${process.platform}-${process.arch}`
  try {
    // In a bundle that is CommonJS, `import.meta` is empty.
    return createRequire(import.meta.url ?? __filename)(`${PACKAGE}/prebuilds/${system}/${PACKAGE}.node`) as Addon
  } catch (cause) {
    const why = cause instanceof Error ? (cause.message.split('\n', 1)[0] ?? '') : String(cause)
    // The package has a build for each of these systems, so there it is missing itself, or has another version.
    const isMissing =
      ['MODULE_NOT_FOUND', 'ERR_PACKAGE_PATH_NOT_EXPORTED'].some((code) => code === errorCode(cause)) &&
      /^(linux|darwin)-(x64|arm64)$/.test(system)
    const message = isMissing
      ? `the package ${WANTED}, which locks files, was not found. A bundle cannot contain it: leave paxon out of the bundle, or run "npm install -E ${WANTED}" or "pnpm add -E ${WANTED}" where the program runs`
      : `files cannot be locked on this system, ${system} (${why}): run priests and god on Linux or macOS, on x64 or arm64`
    throw new ParliamentError('USAGE', message, 'none', { cause })
  }
}

let addon: Addon | null = null

/** Whether the descriptor got the lock. */
function tryLock(fd: number): boolean {
  addon ??= loadAddon()
  try {
    addon.tryLock(fd, 0, 0, true)
    return true
  } catch (error) {
    if (errorCode(error) === 'EAGAIN') return false
    throw error
  }
}

/**
 * Takes an exclusive lock of the kernel on a file, which it makes if there is none. The kernel releases the lock when
 * the process dies, however it dies.
 * @param signed whether to write into the file which process holds the lock
 * @returns null when another process holds it, else the function that releases it
 */
export function takeKernelLock(path: string, signed?: 'signed'): (() => void) | null {
  const fd = lockedDescriptor(path)
  if (fd === null) return null
  if (signed !== undefined) signLock(fd)
  return () => closeDescriptor(fd)
}

/**
 * Takes the same lock, and gives its descriptor. A child process that inherits it holds the lock too, which is released
 * when the last of them has closed it.
 * @returns null when another process holds it
 */
export function lockedDescriptor(path: string): number | null {
  const fd = fs.openSync(path, 'a+', 0o600)
  try {
    if (tryLock(fd)) return fd
  } catch (error) {
    closeDescriptor(fd)
    throw error
  }
  closeDescriptor(fd)
  return null
}

/**
 * Writes into the file of a lock which process holds it, for people and programs that may have to end that process. The
 * lock does not depend on it, so that on a full disk the text is left out.
 */
function signLock(fd: number): void {
  try {
    fs.ftruncateSync(fd, 0)
    fs.writeSync(fd, `${JSON.stringify({ pid: process.pid, host: hostname() })}\n`)
  } catch {}
}

/**
 * The id of the process that holds a lock, which must be held. It is safe to signal that process: another container, or
 * another machine, may use the same id for another process, so on Linux the process must have the file open. Null where
 * the holder cannot be told.
 * @param known an id that the holder has told by other ways, in case the file names none; believed on Linux only
 */
export function lockHolder(path: string, known: number | null = null): number | null {
  const signed = signerOf(path)
  if (process.platform !== 'linux') return signed
  return [signed, known].find((pid) => pid !== null && hasOpen(pid, path)) ?? null
}

/** The process that is named in the file of a lock. Null where there is none, or one of another host. */
function signerOf(path: string): number | null {
  try {
    const { pid, host } = JSON.parse(fs.readFileSync(path, 'utf8'))
    return Number.isSafeInteger(pid) && pid > 0 && host === hostname() ? pid : null
  } catch {
    return null
  }
}

/** Whether a process of this machine has the file open. False also where that cannot be seen. */
function hasOpen(pid: number, path: string): boolean {
  try {
    const { dev, ino } = fs.statSync(path)
    const isSame = (descriptor: string) => {
      // A descriptor may be closed meanwhile.
      const file = fs.statSync(`/proc/${pid}/fd/${descriptor}`, { throwIfNoEntry: false })
      return file?.ino === ino && file.dev === dev
    }
    return fs.readdirSync(`/proc/${pid}/fd`).some(isSame)
  } catch {
    return false
  }
}

/**
 * Closes a file descriptor. On Linux it is free even if close(2) fails, and such a failure is about bytes that nobody
 * has synced. Only EBADF is thrown: it means that the descriptor was closed before, and could by now belong to another
 * file.
 */
export function closeDescriptor(fd: number): void {
  try {
    fs.closeSync(fd)
  } catch (error) {
    if (errorCode(error) === 'EBADF') throw error
  }
}
