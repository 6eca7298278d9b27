import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const NO_SITE = 'the console needs a build: run "npm run build"'

/** Returns the folder with the web console's files, or undefined if the console was not built. */
export function chamberSite(): string | undefined {
  const folder = join(builtFolder(), 'site')
  // Check for our script: a user's bundle may have an unrelated `site` folder beside it, which must not be served.
  return existsSync(join(folder, 'chamber.js')) ? folder : undefined
}

/** Returns the path of `dist`. It uses no `new URL(…)`, which webpack would treat as an import of that folder. */
function builtFolder(): string {
  // The CommonJS bundles are in dist/cjs, and have no `import.meta`.
  if (!import.meta.url) return join(__dirname, '..')
  const file = fileURLToPath(import.meta.url)
  return join(file, file.endsWith('.ts') ? '../../../../../dist' : '..')
}
