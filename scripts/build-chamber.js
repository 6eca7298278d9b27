import { appendFileSync, copyFileSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { licencesOf } from './build-licences.js'

/**
 * Bundles the chamber page into static files, which any web server or a double click can open. `live.html` shows a
 * living parliament, whose god serves it. By default they go to
 * `packages/chamber/dist/site`; `node scripts/build-chamber.js FOLDER` puts them elsewhere, and prints their size.
 * The packages must be built.
 */
const PACKAGE = fileURLToPath(new URL('../packages/chamber', import.meta.url))
const [, , folder = join(PACKAGE, 'dist/site')] = process.argv

const { metafile } = await build({
  // Both pages have one script, since they share the drawing and much of the protocol.
  entryPoints: [
    { in: join(PACKAGE, 'dist/page/start.js'), out: 'chamber' },
    { in: join(PACKAGE, 'page/chamber.css'), out: 'chamber' },
  ],
  bundle: true,
  platform: 'browser',
  // Browsers load no modules from files that were opened by a double click.
  format: 'iife',
  target: 'es2022',
  minify: true,
  logLevel: 'warning',
  outdir: folder,
  metafile: true,
})
// The script has the licences itself, since it is served and copied without the rest of the package.
const inputs = Object.values(metafile.outputs).flatMap((output) => Object.keys(output.inputs))
const licences = ['This page contains code of these packages.\n', ...licencesOf('.', inputs)]
appendFileSync(join(folder, 'chamber.js'), `/*!\n${licences.join('\n')}*/\n`)
for (const file of ['index.html', 'live.html', 'icon.svg'])
  copyFileSync(join(PACKAGE, 'page', file), join(folder, file))

// Without a folder this is a part of `npm pack`, whose output scripts read.
if (process.argv.length > 2) {
  const files = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile())
  const bytes = files.reduce((sum, { name }) => sum + gzipSync(readFileSync(join(folder, name))).length, 0)
  console.log(`The chamber page has ${Math.round(bytes / 1_000)} kB, compressed.`)
}
