import { existsSync } from 'node:fs'
import Module, { createRequire } from 'node:module'
import { delimiter, dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'

type Resolve = (specifier: string, context: object) => unknown
/** Node has `registerHooks` from 22.15 on. It needs no thread, and also serves `require`. */
const { registerHooks } = Module as {
  registerHooks?: (hooks: { resolve(specifier: string, context: object, next: Resolve): unknown }) => void
}

/**
 * Lets a law import `paxon` where that is not installed, as beside a global install or in the image: it gets the copy
 * that is running. This cannot wait until an import has failed, since Node remembers the failure.
 */
export function lendPackageTo(law: string): void {
  if (canImportPackage(law)) return
  // The second place is the root of a clone, whose scoped packages run without bundles.
  const own = packageFor(import.meta.url) ?? packageFor(new URL('../../../../', import.meta.url).href)
  if (own === null) return
  const found = { url: pathToFileURL(own).href, shortCircuit: true }
  if (registerHooks !== undefined)
    return registerHooks({ resolve: (name, context, next) => (name === 'paxon' ? found : next(name, context)) })
  const hook = `export const resolve = (name, context, next) => name === 'paxon' ? ${JSON.stringify(found)} : next(name, context)`
  Module.register(`data:text/javascript,${encodeURIComponent(hook)}`)
}

/** `require` also looks in NODE_PATH, as a global pnpm sets it, but `import` does not. */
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
