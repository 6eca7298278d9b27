import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

/**
 * Bundles the chamber page into static files, which any web server or a double click can open. `live.html` shows a
 * living parliament, whose god serves it. By default they go to
 * `packages/chamber/dist/site`; `node scripts/build-chamber.js FOLDER` puts them elsewhere. The packages must be built.
 */
const PACKAGE = fileURLToPath(new URL('../packages/chamber', import.meta.url))
const [, , folder = join(PACKAGE, 'dist/site')] = process.argv

/**
 * Each schema of zod refers to the code that would turn it into JSON Schema, so a bundler keeps 17 kB that no page
 * calls. If another version of zod writes these lines differently, nothing is removed, and the bundle only grows.
 */
const withoutJsonSchema = {
  name: 'zod without JSON Schema',
  setup: (bundle) =>
    bundle.onLoad({ filter: /zod[\\/]v4[\\/]classic[\\/]schemas\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8')
        .replaceAll(/^ *inst\._zod\.processJSONSchema = .*;$/gm, '')
        .replaceAll(/create(?:Standard|To)JSONSchemaMethod\(this, [^)]*\)/g, 'undefined'),
    })),
}

/** A bundler keeps every method of a class. These modules serve only calls of `Citizen` that no page makes. */
const withoutUnusedCalls = {
  name: 'Citizen without the calls that no page makes',
  setup: (bundle) =>
    bundle.onLoad(
      {
        filter:
          /citizen.dist.(json.json-keys|keys.(atomically|put-all-and-delete-prefix)|locks.(run-once|web-locks))\.js$/,
      },
      () => ({
        contents: 'export let JsonKeys, atomically, putAll, deletePrefix, runOnce, WebLockManager',
      }),
    ),
}

await build({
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
  plugins: [withoutJsonSchema, withoutUnusedCalls],
})
for (const file of ['index.html', 'live.html', 'icon.svg'])
  copyFileSync(join(PACKAGE, 'page', file), join(folder, file))
