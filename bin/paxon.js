#!/usr/bin/env node
import { existsSync } from 'node:fs'

/**
 * The command line of the package `paxon`. `npx parliament` runs this file in a clone too. There it takes the program
 * of `packages/`, since `dist/` may be older.
 */
const inClone = new URL('../packages/parliament/bin/parliament.js', import.meta.url)
const built = new URL('../dist/parliament/bin/parliament.js', import.meta.url)
const program = [inClone, built].find(existsSync)
if (program === undefined) {
  console.error(
    'parliament: the package paxon was installed without being built, as with --ignore-scripts: ' +
      'install it again with scripts allowed, or from a tarball that "npm pack" has made',
  )
  process.exit(2)
}
await import(program.href)
