import { existsSync } from 'node:fs'
import { createRequire, registerHooks } from 'node:module'
import { delimiter, dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'

/**
 * Resolves a law's import of `paxon` to the running copy if the package is not installed near the law, as with a global
 * install or the Docker image. Running from the sources always lends them, since `dist/` may be missing or stale.
 * It must run before the import, since Node caches failures.
 */
export function lendPackageTo(law: string): void {
  const own = ownPackageFor(law)
  if (own === null) return
  const found = { url: pathToFileURL(own).href, shortCircuit: true }
  registerHooks({ resolve: (name, context, next) => (name === 'paxon' ? found : next(name, context)) })
}

function ownPackageFor(law: string): string | null {
  if (import.meta.url.endsWith('.ts')) return join(import.meta.dirname, '../library.ts')
  return canImportPackage(law) ? null : packageFor(import.meta.url)
}

/** Whether the law can `import` `paxon`. Unlike `require`, `import` ignores NODE_PATH, which a global pnpm sets. */
function canImportPackage(law: string): boolean {
  for (let path = law; dirname(path) !== path; path = dirname(path))
    if (existsSync(join(dirname(path), 'node_modules/paxon'))) return true
  const isInNodePath = process.env.NODE_PATH?.split(delimiter).some((folder) => existsSync(join(folder, 'paxon')))
  return !isInNodePath && packageFor(law) !== null
}

function packageFor(module: string): string | null {
  try {
    return createRequire(module).resolve('paxon')
  } catch {
    return null
  }
}
