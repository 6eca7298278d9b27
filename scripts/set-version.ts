import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

// Sets the version in package.json, in package-lock.json, in the sources, and where a page shows it.
const ROOT = dirname(import.meta.dirname)

/** Priests tell this version in their status. */
const RELEASE = 'packages/wire/src/release.ts'
const NUMBER = '(?:0|[1-9]\\d*)'
const VERSION = `${NUMBER}\\.${NUMBER}\\.${NUMBER}`
/** Pages show the version in the name and the URL of a tarball, and as the output of `--version`. */
const SHOWN = new RegExp(
  `(?<=paxon-)${VERSION}(?=\\.tgz)|(?<=/download/v)${VERSION}|(?<=--version.* → )${VERSION}`,
  'g',
)

const [version = '', ...more] = process.argv.slice(2)
if (!new RegExp(`^${VERSION}$`).test(version) || more.length > 0) {
  console.error('Give one version of three numbers, such as: node scripts/set-version.ts 1.2.3')
  process.exit(2)
}

const pages = globSync(['README.md', 'docs/**/*.md'], { cwd: ROOT })
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
/** Both JSON files state the version directly behind the name. */
const STATED = new RegExp(`(?<="name": "paxon",\\s+"version": ")${VERSION}`, 'g')

// All files are read before one is written, so that one which cannot be read leaves the others as they were.
const texts = [
  ...['package.json', 'package-lock.json'].map((path) => ({ path, text: read(path).replace(STATED, version) })),
  { path: RELEASE, text: read(RELEASE).replace(new RegExp(VERSION), version) },
  ...pages.map((path) => ({ path, text: read(path).replace(SHOWN, version) })),
]
for (const { path, text } of texts) {
  if (text === read(path)) continue
  writeFileSync(join(ROOT, path), text)
  console.log(path)
}
