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
 * - `dist/index.cjs` is for programs that cannot `require` ES modules, such as Jest.
 * - `dist/browser.js` and `dist/browser.cjs` are for pages.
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

const { build } = await import('esbuild')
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
writeFileSync(join(DIST, 'index.d.mts'), "export * from './types/parliament/library.js'\n")

const library = join(ROOT, 'packages/parliament/dist/library')
// Only packages that others have written stay outside of the bundles.
const external = Object.keys(readJson('package.json').dependencies)
const options = { bundle: true, target: 'es2023', logLevel: 'warning', external }
// CommonJS has no `import.meta`. The library must do without it in any case, since programs are bundled as CommonJS too.
const commonJs = { format: 'cjs', define: { 'import.meta.url': 'undefined' } }
const forPages = { ...options, entryPoints: [`${library}-browser.js`], platform: 'browser' }
await Promise.all([
  build({
    ...options,
    ...commonJs,
    entryPoints: [`${library}.js`],
    platform: 'node',
    outfile: join(DIST, 'index.cjs'),
  }),
  build({ ...forPages, format: 'esm', outfile: join(DIST, 'browser.js') }),
  build({ ...forPages, ...commonJs, outfile: join(DIST, 'browser.cjs') }),
])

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
  mkdirSync(dirname(to), { recursive: true })
  writeFileSync(to, text)
}
