import { lstatSync, mkdirSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/**
 * Enables Node's compile cache, for a faster next start. Only the command line calls this, since the
 * setting is process-wide. Without a writable folder, the program merely starts more slowly.
 */
export function useCompileCache(): void {
  if (process.env.NODE_DISABLE_COMPILE_CACHE !== undefined) return
  const folder = privateFolder(tmpdir())
  if (folder !== null) enableCompileCache(folder)
}

/**
 * Returns a cache folder that only this user can access, or null. Node executes what it finds in the cache, so its
 * default folder, which all users share, is not safe.
 */
export function privateFolder(parent: string): string | null {
  const user = process.geteuid?.()
  // The leading dot keeps it from being taken for a priest's folder, as by `audit /tmp` in docker-compose.yml.
  const folder = join(parent, `.paxon-compile-cache-${user}`)
  try {
    if (lstatSync(folder, { throwIfNoEntry: false }) === undefined) mkdirSync(folder, { mode: 0o700 })
    const stats = lstatSync(folder)
    return stats.isDirectory() && stats.uid === user && (stats.mode & 0o077) === 0 ? folder : null
  } catch {
    return null
  }
}
