import { extname, join } from 'node:path'

/** Returns the path of a module that runs as a process or thread. It is next to this file, in the bundles too. */
export const programPath = (name: 'parliament' | 'try-law' | 'law-watchdog'): string =>
  join(import.meta.dirname, name + extname(import.meta.filename))
