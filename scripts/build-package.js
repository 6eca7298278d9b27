import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

/**
 * Builds `dist/`, the content of the package `paxon`, which has all packages of this repository in one. npm runs this
 * script as `prepare`: before it packs the repository, and when somebody installs the package from a git URL.
 *
 * - `dist/NAME` is `packages/NAME`, but the packages import each other by relative paths.
 * - `dist/types` has the declarations. They are marked as CommonJS, which every kind of TypeScript project may import.
 * - `dist/chamber/dist/site` is the chamber page.
 * - `dist/cjs` is for programs that cannot `require` ES modules, such as Jest.
 * - `dist/browser` is for pages, as ES modules and as CommonJS.
 *
 * Each file NAME.ts in `packages/parliament/src/entries` becomes the entry `paxon/NAME`. Only `client` is also built
 * for pages.
 */
const ROOT = fileURLToPath(new URL('..', import.meta.url))
const DIST = join(ROOT, 'dist')
const readJson = (path) => JSON.parse(readFileSync(join(ROOT, path), 'utf8'))

const COMPILER = join(ROOT, 'node_modules/typescript/bin/tsc')
if (!existsSync(COMPILER)) {
  const { npm_command, npm_config_global, npm_config_location } = process.env
  // With -g npm installs nothing into its clone of a git URL, and would leave a link to that clone, which it deletes.
  const isGlobal = npm_config_global === 'true' || npm_config_location === 'global'
  // `npm ci --omit=dev` runs this script too, but installs nothing to build with.
  if (!isGlobal && ['ci', 'install'].includes(npm_command)) process.exit()
  const advice = isGlobal
    ? 'npm cannot install it globally from a git URL. Run "npm pack URL", and then "npm install -g" with the file that it makes.'
    : 'Run "npm ci" first.'
  console.error(`paxon cannot be built, because its compiler is not installed. ${advice}`)
  process.exit(1)
}

const { build, transform } = await import('esbuild')
execFileSync(process.execPath, [COMPILER, '-b', ROOT], { stdio: 'inherit' })
rmSync(DIST, { recursive: true, force: true })

for (const name of Object.keys(readJson('packages/floors.json').packages)) {
  const built = join(ROOT, 'packages', name, 'dist')
  for (const file of readdirSync(built, { recursive: true })) {
    // The compiler leaves behind what it has built from a source that was moved or deleted since.
    if (!existsSync(join(ROOT, 'packages', name, 'src', file.replace(/\.(?:d\.ts|js)$/, '.ts')))) continue
    if (file.endsWith('.d.ts')) copyModule(join(built, file), join(DIST, 'types', name, file), 'types/NAME/index.js')
    else if (file.endsWith('.js')) copyModule(join(built, file), join(DIST, name, 'dist', file), 'NAME/dist/index.js')
  }
  // The program reads its version there, and bundlers which modules have side effects.
  const { version, type, sideEffects } = readJson(`packages/${name}/package.json`)
  writeFileSync(join(DIST, name, 'package.json'), JSON.stringify({ version, type, sideEffects }))
}
cpSync(join(ROOT, 'packages/parliament/bin'), join(DIST, 'parliament/bin'), { recursive: true })
execFileSync(process.execPath, [join(ROOT, 'scripts/build-chamber.js'), join(DIST, 'chamber/dist/site')], {
  stdio: 'inherit',
})
writeFileSync(join(DIST, 'types/package.json'), '{ "type": "commonjs" }\n')
write(join(DIST, 'index.d.mts'), "export * from './types/parliament/library.js'\n")
const entries = readdirSync(join(ROOT, 'packages/parliament/src/entries')).map((file) => `entries/${file.slice(0, -3)}`)
for (const entry of entries) write(join(DIST, `${entry}.d.mts`), `export * from '../types/parliament/${entry}.js'\n`)

await Promise.all([
  bundle('cjs', 'node', 'cjs', 'library', entries),
  bundle('browser', 'browser', 'esm', 'library-browser', ['entries/client']),
  bundle('browser', 'browser', 'cjs', 'library-browser', ['entries/client']),
])

/**
 * Bundles the index and some entries. What they share goes into files of its own, so that each class exists once and
 * `instanceof` holds between them. esbuild splits only ES modules, so these are turned into CommonJS afterwards.
 */
async function bundle(folder, platform, format, index, others) {
  const built = (name) => join(ROOT, 'packages/parliament/dist', `${name}.js`)
  const common = { platform, target: 'es2023', logLevel: 'warning' }
  const { outputFiles } = await build({
    ...common,
    entryPoints: { index: built(index), ...Object.fromEntries(others.map((name) => [name, built(name)])) },
    bundle: true,
    splitting: true,
    format: 'esm',
    // Only packages that others have written stay outside of the bundles.
    external: Object.keys(readJson('package.json').dependencies),
    outdir: join(DIST, folder),
    write: false,
    // CommonJS has no `import.meta`. The library must do without it in any case, since programs are bundled so too.
    ...(format === 'cjs' && { outExtension: { '.js': '.cjs' }, define: { 'import.meta.url': 'undefined' } }),
  })
  // Jest has no `import()` unless it is started with a flag.
  const asCommonJs = { ...common, format, sourcefile: 'bundle.mjs', supported: { 'dynamic-import': false } }
  for (const { path, text } of outputFiles)
    write(path, format === 'cjs' ? (await transform(text, asCommonJs)).code : text)
}

function write(path, text) {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

/**
 * Copies a module without the link to its source map.
 * @param {string} index where in `dist/` the package NAME has its index
 */
function copyModule(from, to, index) {
  const text = readFileSync(from, 'utf8')
    .replace(/^\/\/# sourceMappingURL=.*/m, '')
    .replace(/\b(from |import |import\()(['"])@paxon\/([a-z]+)\2/g, (_, before, quote, name) => {
      const path = relative(dirname(to), join(DIST, index.replace('NAME', name)))
      return `${before}${quote}${path.split(sep).join('/')}${quote}`
    })
  write(to, text)
}
