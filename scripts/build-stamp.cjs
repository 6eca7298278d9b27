// Tells whether `dist/` was built from the sources as they are. It is CommonJS, so that tests can load it too.
const { createHash } = require('node:crypto')
const { existsSync, readdirSync, readFileSync, statSync } = require('node:fs')
const { join } = require('node:path')

const ROOT = join(__dirname, '..')
/** The build writes the hash of its sources here, as its last step. */
const STAMP = join(ROOT, 'dist', 'sources.hash')

const packages = () =>
  readdirSync(join(ROOT, 'packages'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => join('packages', entry.name))

/** One hash of the paths, sizes and modification times of all files that the build reads. */
function sourcesHash() {
  const files = [
    'package.json',
    'package-lock.json',
    'tsconfig.json',
    'scripts/build-package.js',
    'scripts/build-chamber.js',
    'scripts/build-licences.js',
    'docs/operations/RUNBOOK.md',
  ]
  for (const folder of packages()) {
    files.push(join(folder, 'tsconfig.json'), join(folder, 'package.json'))
    for (const sources of [join(folder, 'src'), join(folder, 'page')].filter((path) => existsSync(join(ROOT, path))))
      for (const name of readdirSync(join(ROOT, sources), { recursive: true })) files.push(join(sources, name))
  }
  const hash = createHash('sha256')
  for (const file of files) {
    const stats = statSync(join(ROOT, file))
    if (stats.isFile()) hash.update(`${file} ${stats.size} ${stats.mtimeMs}\n`)
  }
  return hash.digest('hex')
}

const isBuilt = () =>
  existsSync(STAMP) &&
  readFileSync(STAMP, 'utf8') === sourcesHash() &&
  packages().every((folder) => existsSync(join(ROOT, folder, 'dist', 'index.js')))

/** The command line as users get it. @throws Error if it is older than the sources, since a test would mislead */
function builtProgram() {
  if (!isBuilt()) throw new Error('dist/ is missing or older than the sources: run "npm run build"')
  return join(ROOT, 'bin', 'paxon.js')
}

module.exports = { STAMP, builtProgram, isBuilt, sourcesHash }
