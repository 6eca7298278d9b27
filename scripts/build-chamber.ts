import { readFileSync } from 'node:fs'
import { basename, dirname, join, posix } from 'node:path'
import { build, type Plugin } from 'esbuild'
import { Marked, type RendererObject } from 'marked'
import { licencesOf } from './build-licences.ts'

const ROOT = dirname(import.meta.dirname)
const PACKAGE = join(ROOT, 'packages/chamber')
const pageFile = (name: string) => readFileSync(join(PACKAGE, 'page', name), 'utf8')

/** uPlot 1.6.32 gives the browser's language to `Intl` while it loads, which throws for one such as `en-US@posix`. */
const fixedLanguage: Plugin = {
  name: 'fixed language',
  setup: ({ onLoad }) =>
    onLoad({ filter: /uPlot\.esm\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace('nav.language', "'en'"),
    })),
}

/**
 * Bundles the chamber page into static files, which any web server or a double click can open. `live.html` shows a
 * living parliament, whose god serves it.
 * @returns the texts of the files by their names, and the paths of the modules that went into them
 */
export async function buildChamber(): Promise<{ files: Record<string, string>; inputs: string[] }> {
  const { outputFiles, metafile } = await build({
    // Both pages have one script, since they share the drawing and much of the protocol.
    entryPoints: [
      { in: join(PACKAGE, 'src/page/start.ts'), out: 'chamber' },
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
    outdir: 'site',
    write: false,
    plugins: [fixedLanguage],
    metafile: true,
  })
  const inputs = Object.values(metafile.outputs).flatMap((output) => Object.keys(output.inputs))
  const files = Object.fromEntries(outputFiles.map(({ path, text }) => [basename(path), text]))
  // The script has the licences itself, since it is served and copied without the rest of the package.
  const licences = ['This page contains code of these packages.\n', ...licencesOf(ROOT, inputs)]
  files['chamber.js'] += `/*!\n${licences.join('\n')}*/\n`
  for (const name of ['index.html', 'live.html', 'icon.svg']) files[name] = pageFile(name)
  files['runbook.html'] = runbookPage()
  return { files, inputs }
}

/** Headings get the anchors that verdicts name. Other pages are not served, so a link to one names its file. */
function runbookPage() {
  const anchorOf = (title: string) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-')
  const renderer: RendererObject = {
    heading({ tokens, depth, text }) {
      return `<h${depth} id="${anchorOf(text)}">${this.parser.parseInline(tokens)}</h${depth}>\n`
    },
    link({ href, tokens }) {
      if (/^(#|https:)/.test(href)) return false
      return `${this.parser.parseInline(tokens)} <small>(${posix.join('docs/operations', href)})</small>`
    },
  }
  const text = new Marked({ renderer }).parse(readFileSync(join(ROOT, 'docs/operations/RUNBOOK.md'), 'utf8'), {
    async: false,
  })
  return pageFile('runbook.html').replace('<!-- RUNBOOK.md -->', () => text)
}
