import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Returns the path of a module that runs as a process or thread. It is next to this file, in the bundles too. */
export const programPath = (name: 'parliament' | 'try-law' | 'law-watchdog'): string =>
  fileURLToPath(new URL(`./${name}${extname(import.meta.url)}`, import.meta.url))
