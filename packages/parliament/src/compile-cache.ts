import { lstatSync, mkdirSync } from 'node:fs'
import Module from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/**
 * Lets Node 22 and later keep the compiled code of this program for its next start. Only the command line calls this,
 * since the setting belongs to the whole process. Without a folder that it can write to, the program only starts later.
 */
export function useCompileCache(): void {
  const enable: unknown = Reflect.get(Module, 'enableCompileCache')
  if (typeof enable !== 'function' || process.env.NODE_DISABLE_COMPILE_CACHE !== undefined) return
  const folder = privateFolder(tmpdir())
  if (folder !== null) enable(folder)
}

/**
 * Node runs what it finds in the cache, so no other user may be able to write there. Its default folder is shared.
 * @returns null if there can be no such folder
 */
export function privateFolder(parent: string): string | null {
  const user = process.geteuid?.()
  // Without the dot it could be the folder of a priest, as for `audit /tmp` in docker-compose.yml.
  const folder = join(parent, `.paxon-compile-cache-${user}`)
  try {
    if (lstatSync(folder, { throwIfNoEntry: false }) === undefined) mkdirSync(folder, { mode: 0o700 })
    const stats = lstatSync(folder)
    return stats.isDirectory() && stats.uid === user && (stats.mode & 0o077) === 0 ? folder : null
  } catch {
    return null
  }
}
