import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

/**
 * Lets programs in a clone, such as the examples, import `paxon` and its entries. It fills `dist/` with modules that
 * only pass on what is built in `packages/`, so they are never out of date. `build-package.js` writes the real package.
 */
const ROOT = fileURLToPath(new URL('..', import.meta.url))

rmSync(join(ROOT, 'dist'), { recursive: true, force: true })
link('library.js', 'index.d.mts')
for (const file of readdirSync(join(ROOT, 'packages/parliament/src/entries')))
  link(`entries/${file.replace(/ts$/, 'js')}`, `entries/${file.replace(/ts$/, 'd.mts')}`)

function link(module, types) {
  for (const file of [join(ROOT, 'dist/parliament/dist', module), join(ROOT, 'dist', types)]) {
    const path = relative(dirname(file), join(ROOT, 'packages/parliament/dist', module))
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, `export * from '${path.split(sep).join('/')}'\n`)
  }
}
