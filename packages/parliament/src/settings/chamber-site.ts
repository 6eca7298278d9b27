import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { SITE } from '@paxon/chamber'

// Outside the bundles, `@paxon/chamber` loads the simulator, which is slow.
// So only the commands that serve the page import this file.

/** The folder with the chamber page; undefined if only the sources were compiled, and the page was not built. */
export function chamberSite(): string | undefined {
  // The CommonJS of the package is in dist/cjs, beside dist/site.
  const folder = SITE === '' ? join(__dirname, '../site') : fileURLToPath(SITE)
  // Beside a program's bundle there may be a folder of the same name, which must not be served.
  return existsSync(join(folder, 'chamber.js')) ? folder : undefined
}
