import fs from 'node:fs'
import { createRequire } from 'node:module'
import { hostname } from 'node:os'
import { ParliamentError } from '@paxon/wire'
import { errorCode } from './disk.ts'

const PACKAGE = 'fs-native-extensions'
/** Must match package.json. Later versions hide their binary, and it needs `fcntl64`, which Alpine lacks. */
const WANTED = `${PACKAGE}@1.5.1`

/** The native addon of `fs-native-extensions`. */
interface Addon {
  /** Locks bytes of an open file. @throws EAGAIN where another descriptor has the lock */
  tryLock(fd: number, offset: number, length: number, isExclusive: boolean): void
}

/**
 * Loads the native addon. Called at the first lock, so that programs that lock nothing also run on platforms without a
 * build.
 *
 * We load the binary by its path, because on Alpine the package's own loader would look for a musl build, which does
 * not exist. The standard build works with musl too, so all priests on a machine take the same kind of lock.
 * @throws ParliamentError USAGE if the package is missing, or has no build for this system
 */
function loadAddon(): Addon {
  const system = `${process.platform}-${process.arch}`
  try {
    // In a bundle that is CommonJS, `import.meta` is empty.
    return createRequire(import.meta.url ?? __filename)(`${PACKAGE}/prebuilds/${system}/${PACKAGE}.node`) as Addon
  } catch (cause) {
    const why = cause instanceof Error ? (cause.message.split('\n', 1)[0] ?? '') : String(cause)
    // The package has builds for these systems, so on them this error means that it is not installed or has the wrong
    // version.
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

/** Tries to lock the file exclusively. Returns false if the lock is already held. */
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
 * Takes an exclusive kernel lock on a file, creating the file if needed. The kernel releases the lock however the
 * process dies.
 *
 * @param signed whether to write the holder's process id into the file
 * @returns the function that releases the lock, or null if another process holds it
 */
export function takeKernelLock(path: string, signed?: 'signed'): (() => void) | null {
  const fd = lockedDescriptor(path)
  if (fd === null) return null
  if (signed !== undefined) signLock(fd)
  return () => closeDescriptor(fd)
}

/**
 * Like `takeKernelLock`, but returns the locked descriptor. A child process that inherits the descriptor shares the
 * lock, which is released when the last holder closes it.
 *
 * @returns null if another process holds the lock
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
 * Writes this process's id and host into the lock file, for people and programs that may have to kill the holder. The
 * lock does not depend on this text, so errors such as a full disk are ignored.
 */
function signLock(fd: number): void {
  try {
    fs.ftruncateSync(fd, 0)
    fs.writeSync(fd, `${JSON.stringify({ pid: process.pid, host: hostname() })}\n`)
  } catch {}
}

/**
 * Returns the id of the process that holds a lock, or null if unknown. Call only for a lock that is held.
 *
 * The result is safe to signal. The id in the file may come from another container or machine, so on Linux we verify
 * that our process of that id has the file open.
 * @param known a process id that the holder reported by other means, as a fallback; used on Linux only
 */
export function lockHolder(path: string, known: number | null = null): number | null {
  const signed = signerOf(path)
  if (process.platform !== 'linux') return signed
  return [signed, known].find((pid) => pid !== null && hasOpen(pid, path)) ?? null
}

/** Returns the process id in the lock file, or null if there is none or it belongs to another host. */
function signerOf(path: string): number | null {
  try {
    const { pid, host } = JSON.parse(fs.readFileSync(path, 'utf8'))
    return Number.isSafeInteger(pid) && pid > 0 && host === hostname() ? pid : null
  } catch {
    return null
  }
}

/** Whether process `pid` has the file open. Also false if /proc does not let us check. */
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
 * Closes a file descriptor. Most errors are ignored: Linux frees the descriptor even if close(2) fails, and the failure
 * concerns only unsynced bytes. EBADF is thrown, because a double close could hit a descriptor that was reused for
 * another file.
 */
export function closeDescriptor(fd: number): void {
  try {
    fs.closeSync(fd)
  } catch (error) {
    if (errorCode(error) === 'EBADF') throw error
  }
}
