import { fileURLToPath } from 'node:url'

/** The path of a module that is started as a process or a thread. It lies beside this one, in the bundles too. */
export const programPath = (name: 'parliament' | 'try-law' | 'law-watchdog'): string =>
  fileURLToPath(new URL(`./${name}.js`, import.meta.url))
