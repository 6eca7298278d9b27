import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { SITE } from '@paxon/chamber'

// Only commands that serve the web console import this file, since unbundled `@paxon/chamber` loads the simulator,
// which is slow.

/** Returns the folder with the web console's files, or undefined if the console was not built. */
export function chamberSite(): string | undefined {
  // In the CommonJS build, this code is in dist/cjs, beside dist/site.
  const folder = SITE === '' ? join(__dirname, '../site') : fileURLToPath(SITE)
  // Check for our script: a user's bundle may have an unrelated `site` folder beside it, which must not be served.
  return existsSync(join(folder, 'chamber.js')) ? folder : undefined
}
