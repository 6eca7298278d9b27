import { execFile } from 'node:child_process'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Plugin } from 'esbuild'
import { licencesOf } from './build-licences.ts'
import { isBuilt, STAMP, sourcesHash } from './build-stamp.ts'

/**
 * Builds `dist/`, the content of the package `paxon`, which has all packages in one. It checks no types. npm runs this
 * script as `prepare`: before it packs the repository, when somebody installs the package from a git URL, and for
 * `npx paxon` in a clone.
 *
 * - `dist/*.js` are the bundles for Node, of the library and of the command line.
 * - `dist/cjs` is for programs that cannot `require` ES modules, such as Jest.
 * - `dist/browser` is for pages, as ES modules and as CommonJS.
 * - `dist/types` has the declarations. They are marked as CommonJS, which every kind of TypeScript project may import.
 * - `dist/site` is the chamber page.
 *
 * Each file NAME.ts in `packages/parliament/src/entries` becomes the entry `paxon/NAME`. Only `client` is also built
 * for pages.
 */
const ROOT = dirname(import.meta.dirname)
const DIST = join(ROOT, 'dist')

if (process.env.npm_command === 'exec' && isBuilt()) process.exit()

const COMPILER = join(ROOT, 'node_modules/typescript/bin/tsc')
if (!existsSync(COMPILER)) {
  const { npm_command, npm_config_global, npm_config_location } = process.env
  // With -g npm installs nothing into its clone of a git URL, and would leave a link to that clone, which it deletes.
  const isGlobal = npm_config_global === 'true' || npm_config_location === 'global'
  // `npm ci --omit=dev` runs this script too, but installs nothing to build with.
  if (!isGlobal && (npm_command === 'ci' || npm_command === 'install')) process.exit()
  const advice = isGlobal
    ? 'npm cannot install it globally from a git URL. Run "npm pack URL", and then "npm install -g" with the file that it makes.'
    : 'Run "npm ci" first.'
  console.error(`paxon cannot be built, because its compiler is not installed. ${advice}`)
  process.exit(1)
}

const { build, transform } = await import('esbuild')
const { buildChamber } = await import('./build-chamber.ts')

/**
 * Packages of others that are copied into the bundles for Node, since a start would otherwise be spent on finding and
 * loading their many files, and Jest cannot load those that are ES modules. No object of theirs is passed to a program
 * or taken from one. `ws` faces the network, so it stays in node_modules, where users can update it.
 */
const COPIED = [
  '@peculiar/asn1-schema',
  '@peculiar/asn1-x509',
  'asn1js',
  'damerau-levenshtein',
  'pino',
  'sorted-btree',
  'zod',
]

/** Modules that the code starts as processes. It looks for each beside its own file. */
const PROGRAMS = {
  parliament: 'parliament/src/parliament.ts',
  'guard-process': 'parliament/src/running/guard-process.ts',
  'try-law': 'parliament/src/try-law.ts',
  'law-watchdog': 'parliament/src/law-watchdog.ts',
  worker: 'simulator/src/worker.ts',
}

/** Modules whose files need a name without a hash. */
const NAMED = {
  // The tests of processes run many command lines in one process.
  run: 'parliament/src/index.ts',
  // A priest may renew its certificate after another version was installed in its place.
  x509: 'parliament/src/charter/x509.ts',
}

const LISTS = /packages.(chamber|god|law|ledger|messenger|priest|simulator|synod|wire).src.(index|common)\.ts$/

/**
 * Whoever takes one name from a list of exports gets all modules of that list into its bundles, but through `export *`
 * only those that it needs. The list of `citizen` stays, since it is public.
 */
const onlyNeededModules: Plugin = {
  name: 'only the modules that are needed',
  setup: (bundle) =>
    bundle.onLoad({ filter: LISTS, namespace: 'file' }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace(/^export \{[^}]*\}/gm, (list) =>
        list.includes(' as ') ? list : 'export *',
      ),
      loader: 'ts',
    })),
}

/** What `get` needs. */
const COMMON = ['index', 'commands/get-and-put']

/**
 * esbuild makes a file for each set of entries that share a module, and each file costs Node a millisecond or more. So
 * every part of the command line also imports what `get` needs, which then stays together in a few files.
 */
const commonPart: Plugin = {
  name: 'the common part of the command line',
  setup(bundle) {
    const parts = [NAMED.run, PROGRAMS['try-law']].map((path) => `./packages/${path}`)
    bundle.onResolve({ filter: /^(\.|@paxon)/ }, ({ kind, path, importer, resolveDir }) => {
      // What the library imports on demand is no part, or a program's bundler would follow it into every command.
      const isLate = kind === 'dynamic-import' && /parliament.src.(parliament|index|command-list)\.ts$/.test(importer)
      const isPart = kind === 'entry-point' ? parts.includes(path) : isLate
      if (!isPart) return undefined
      const file = path.startsWith('.') ? join(resolveDir, path) : fileURLToPath(import.meta.resolve(path))
      return { path: relative(ROOT, file).split(sep).join('/'), namespace: 'part' }
    })
    const common = COMMON.map((name) => `export {} from './packages/parliament/src/${name}.ts'\n`).join('')
    bundle.onLoad({ filter: /./, namespace: 'part' }, ({ path }) => ({
      contents: `${common}export * from './${path}'`,
      resolveDir: ROOT,
    }))
  },
}

const sources = sourcesHash()
const entries = readdirSync(join(ROOT, 'packages/parliament/src/entries')).map((file) => `entries/${file.slice(0, -3)}`)
const library = (index: string, others: readonly string[]) => ({
  index: `parliament/src/${index}.ts`,
  ...Object.fromEntries(others.map((name) => [name, `parliament/src/${name}.ts`])),
})

const written = new Set([STAMP])
const [, page, ...inputs] = await Promise.all([
  writeTypes(),
  buildChamber(),
  bundle('.', 'node', 'esm', { ...library('library', entries), ...PROGRAMS, ...NAMED }),
  bundle('cjs', 'node', 'cjs', library('library', entries)),
  bundle('browser', 'browser', 'esm', library('library-browser', ['entries/client'])),
  bundle('browser', 'browser', 'cjs', library('library-browser', ['entries/client'])),
])
for (const [name, text] of Object.entries(page.files)) write(join(DIST, 'site', name), text)
const licences = licencesOf(ROOT, [...inputs.flat(), ...page.inputs])
write(
  join(DIST, 'LICENSES.txt'),
  ['The bundles in this folder contain code of these packages.\n', ...licences].join('\n'),
)
removeOthers(DIST)
write(STAMP, sources)

/**
 * Bundles modules of `packages/`. What they share goes into files of its own, so that each class exists once and
 * `instanceof` holds between them. esbuild splits only ES modules, so these are turned into CommonJS afterwards.
 * No name is shortened, so that stack traces have the names of the sources.
 * @returns the files that went into the bundles
 */
async function bundle(
  folder: string,
  platform: 'node' | 'browser',
  format: 'esm' | 'cjs',
  modules: Record<string, string>,
) {
  const common = { platform, target: 'es2025', logLevel: 'warning' } as const
  const dependencies = Object.keys(JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).dependencies)
  const { outputFiles, metafile } = await build({
    ...common,
    absWorkingDir: ROOT,
    entryPoints: Object.entries(modules).map(([out, path]) => ({ out, in: `./packages/${path}` })),
    bundle: true,
    splitting: true,
    format: 'esm',
    // The bundler of a page can share these packages with the rest of the page.
    external: dependencies.filter((name) => platform === 'browser' || !COPIED.includes(name)),
    outdir: join(DIST, folder),
    write: false,
    metafile: true,
    plugins: platform === 'node' ? [onlyNeededModules, ...(folder === '.' ? [commonPart] : [])] : [],
    // CommonJS has no `import.meta`. The library must do without it in any case, since programs are bundled so too.
    ...(format === 'cjs' && { outExtension: { '.js': '.cjs' }, define: { 'import.meta.url': 'undefined' } }),
  })
  // Jest has no `import()` unless it is started with a flag.
  const asCommonJs = { ...common, format, sourcefile: 'bundle.mjs', supported: { 'dynamic-import': false } }
  for (const { path, text } of outputFiles) {
    const code = format === 'cjs' ? (await transform(text, asCommonJs)).code : withRequire(withoutNodeImports(text))
    write(path, withClassNames(code))
  }
  return Object.values(metafile.outputs).flatMap(({ inputs }) => Object.keys(inputs))
}

/** To import a module of Node loads also what it would load on demand, such as all of `fetch` with `node:http`. */
function withoutNodeImports(text: string) {
  return text.replace(
    /^import (\{[^}]*\}|\w+) from ("node:[\w/]+");$/gm,
    (_, names, module) => `const ${names.replaceAll(' as ', ': ')} = process.getBuiltinModule(${module});`,
  )
}

/** The copied packages that are CommonJS require the modules of Node. */
function withRequire(text: string) {
  if (!text.includes('var __require =')) return text
  return `const require = process.getBuiltinModule("node:module").createRequire(import.meta.url ?? __filename);\n${text}`
}

/**
 * esbuild calls a class `_Name` if it refers to itself, which stack traces and `console.log` would show. Its option
 * `keepNames` would cost a call for each closure that is ever made.
 */
function withClassNames(text: string) {
  const names = [...text.matchAll(/\bvar\s+(\w+)\s*=\s*class\s+_\1\b/g)].map(([, name]) => name)
  return names.length === 0 ? text : text.replace(new RegExp(`(?<![\\w$.])_(${names.join('|')})\\b`, 'g'), '$1')
}

/** Writes the declarations. They import each other by relative paths, since the scoped packages are not installed. */
async function writeTypes() {
  using emitted = mkdtempDisposableSync(join(tmpdir(), 'paxon-types-'))
  await promisify(execFile)(process.execPath, [
    COMPILER,
    '-p',
    join(ROOT, 'tsconfig.package.json'),
    '--outDir',
    emitted.path,
  ])
  for (const file of globSync('**/*.d.ts', { cwd: emitted.path })) {
    const inTypes = (path: string) => join(DIST, 'types', path.replace(/[/\\]src(?=[/\\])/, ''))
    const pathTo = (module: string) => {
      const source = module.startsWith('.')
        ? join(dirname(file), module)
        : `${module.slice('@paxon/'.length)}/src/index.ts`
      const path = relative(dirname(inTypes(file)), inTypes(source))
        .replaceAll(sep, '/')
        .replace(/ts$/, 'js')
      return path.startsWith('.') ? path : `./${path}`
    }
    const text = readFileSync(join(emitted.path, file), 'utf8')
    write(
      inTypes(file),
      text.replace(/(?<=\b(?:from |import |import\()['"])(?:\.[\w./-]*\.ts|@paxon\/[a-z]+)(?=['"])/g, pathTo),
    )
  }
  write(join(DIST, 'types/package.json'), '{ "type": "commonjs" }\n')
  write(join(DIST, 'index.d.mts'), "export * from './types/parliament/library.js'\n")
  for (const entry of entries) write(join(DIST, `${entry}.d.mts`), `export * from '../types/parliament/${entry}.js'\n`)
}

/** Leaves a file alone that would not change, since a priest or a command of this clone may be loading it. */
function write(path: string, content: string) {
  written.add(path)
  if (existsSync(path) && readFileSync(path, 'utf8') === content) return
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
}

/** Removes what only an earlier build has written. */
function removeOthers(folder: string) {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) removeOthers(path)
    if (entry.isDirectory() ? readdirSync(path).length === 0 : !written.has(path)) rmSync(path, { recursive: true })
  }
}
