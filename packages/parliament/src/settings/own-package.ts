import Module, { createRequire } from 'node:module'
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
  if (packageFor(law) !== null) return
  // The second place is the root of a clone, whose scoped packages run without bundles.
  const own = packageFor(import.meta.url) ?? packageFor(new URL('../../../../', import.meta.url).href)
  if (own === null) return
  const found = { url: pathToFileURL(own).href, shortCircuit: true }
  if (registerHooks !== undefined)
    return registerHooks({ resolve: (name, context, next) => (name === 'paxon' ? found : next(name, context)) })
  const hook = `export const resolve = (name, context, next) => name === 'paxon' ? ${JSON.stringify(found)} : next(name, context)`
  Module.register(`data:text/javascript,${encodeURIComponent(hook)}`)
}

function packageFor(module: string): string | null {
  try {
    return createRequire(module).resolve('paxon')
  } catch {
    return null
  }
}
