import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

/**
 * Sets the version of all packages: in their manifests, in what they ask of each other, in package-lock.json, and where
 * a page shows it. `npm version` would leave the exact versions by which the packages depend on each other.
 */
const ROOT = fileURLToPath(new URL('..', import.meta.url))

/** Priests tell this version in their status. */
const RELEASE = 'packages/wire/src/release.ts'
const NUMBER = '(?:0|[1-9]\\d*)'
const VERSION = `${NUMBER}\\.${NUMBER}\\.${NUMBER}`
/** Pages show the version in the name of a tarball, and as the output of `--version`. */
const SHOWN = new RegExp(`(?<=paxon-)${VERSION}(?=\\.tgz)|(?<=--version.* → )${VERSION}`, 'g')

const [version = '', ...more] = process.argv.slice(2)
if (!new RegExp(`^${VERSION}$`).test(version) || more.length > 0) {
  console.error('Give one version of three numbers, such as: node scripts/set-version.ts 1.2.3')
  process.exit(2)
}

const read = (path) => readFileSync(join(ROOT, path), 'utf8')
const workspaces = Object.keys(JSON.parse(read('packages/floors.json')).packages).map((name) => `packages/${name}`)
const folders = ['', ...workspaces]
const manual = readdirSync(join(ROOT, 'docs'), { recursive: true }).filter((name) => name.endsWith('.md'))
const pages = ['README.md', ...manual.map((name) => join('docs', name))]

// All files are read before one is written, so that one which cannot be read leaves the others as they were.
const texts = [
  ...folders.map((folder) => changedJson(join(folder, 'package.json'), setInManifest)),
  changedJson('package-lock.json', (lock) => {
    lock.version = version
    for (const folder of folders) setInManifest(lock.packages[folder])
  }),
  { path: RELEASE, text: read(RELEASE).replace(new RegExp(VERSION), version) },
  ...pages.map((path) => ({ path, text: read(path).replace(SHOWN, version) })),
]
for (const { path, text } of texts) {
  if (text === read(path)) continue
  writeFileSync(join(ROOT, path), text)
  console.log(path)
}

function changedJson(path, change) {
  const json = JSON.parse(read(path))
  change(json)
  return { path, text: `${JSON.stringify(json, null, 2)}\n` }
}

function setInManifest(manifest) {
  manifest.version = version
  for (const name of Object.keys(manifest.dependencies ?? {}))
    if (name.startsWith('@paxon/')) manifest.dependencies[name] = version
}
