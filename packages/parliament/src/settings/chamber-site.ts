import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { SITE } from '@paxon/chamber'

// That package loads the simulator, so only the commands that serve the page import this file.

/** The folder with the chamber page; undefined if only the sources were compiled, and the page was not built. */
export function chamberSite(): string | undefined {
  const folder = fileURLToPath(SITE)
  return existsSync(folder) ? folder : undefined
}
