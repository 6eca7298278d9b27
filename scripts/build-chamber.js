import { appendFileSync, copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, posix, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { Marked } from 'marked'
import { licencesOf } from './build-licences.js'

/**
 * Bundles the chamber page into static files, which any web server or a double click can open. `live.html` shows a
 * living parliament, whose god serves it. By default they go to
 * `packages/chamber/dist/site`; `node scripts/build-chamber.js FOLDER` puts them elsewhere, and prints their size.
 * The packages must be built.
 */
const ROOT = fileURLToPath(new URL('..', import.meta.url))
const PACKAGE = join(ROOT, 'packages/chamber')
// The build of the package imports this file, and its arguments name no folder.
const given = process.argv[1]?.endsWith('build-chamber.js') ? process.argv[2] : undefined
const folder = given ?? join(PACKAGE, 'dist/site')

/** uPlot 1.6.32 gives the browser's language to `Intl` while it loads, which throws for one such as `en-US@posix`. */
const fixedLanguage = {
  name: 'fixed language',
  setup: ({ onLoad }) =>
    onLoad({ filter: /uPlot\.esm\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace('nav.language', "'en'"),
    })),
}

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
  absWorkingDir: ROOT,
  outdir: resolve(folder),
  plugins: [fixedLanguage],
  metafile: true,
})
// The script has the licences itself, since it is served and copied without the rest of the package.
export const inputs = Object.values(metafile.outputs).flatMap((output) => Object.keys(output.inputs))
const licences = ['This page contains code of these packages.\n', ...licencesOf(ROOT, inputs)]
appendFileSync(join(folder, 'chamber.js'), `/*!\n${licences.join('\n')}*/\n`)
for (const file of ['index.html', 'live.html', 'icon.svg'])
  copyFileSync(join(PACKAGE, 'page', file), join(folder, file))
writeFileSync(join(folder, 'runbook.html'), runbookPage())

// Without a folder this is a part of `npm pack`, whose output scripts read.
if (given !== undefined) {
  const files = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile())
  const bytes = files.reduce((sum, { name }) => sum + gzipSync(readFileSync(join(folder, name))).length, 0)
  console.log(`The chamber page has ${Math.round(bytes / 1_000)} kB, compressed.`)
}

/** Headings get the anchors that verdicts name. Other pages are not served, so a link to one names its file. */
function runbookPage() {
  const anchorOf = (title) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-')
  const renderer = {
    heading({ tokens, depth, text }) {
      return `<h${depth} id="${anchorOf(text)}">${this.parser.parseInline(tokens)}</h${depth}>\n`
    },
    link({ href, tokens }) {
      if (/^(#|https:)/.test(href)) return false
      return `${this.parser.parseInline(tokens)} <small>(${posix.join('docs/operations', href)})</small>`
    },
  }
  const text = new Marked({ renderer }).parse(readFileSync(join(ROOT, 'docs/operations/RUNBOOK.md'), 'utf8'))
  return readFileSync(join(PACKAGE, 'page/runbook.html'), 'utf8').replace('<!-- RUNBOOK.md -->', () => text)
}
