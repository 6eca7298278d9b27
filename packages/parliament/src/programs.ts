import { fileURLToPath } from 'node:url'

/** The path of a module that is started as a process. It lies beside this one, in the bundles too. */
export const programPath = (name: 'parliament' | 'try-law'): string =>
  fileURLToPath(new URL(`./${name}.js`, import.meta.url))
