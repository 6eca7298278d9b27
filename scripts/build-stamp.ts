import { createHash } from 'node:crypto'
import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'

const ROOT = dirname(import.meta.dirname)
/** The build writes the hash of its sources here, as its last step. */
export const STAMP = join(ROOT, 'dist', 'sources.hash')
const SOURCES = [
  '{package,tsconfig}*.json',
  'scripts/build-*',
  'docs/operations/RUNBOOK.md',
  'packages/*/package.json',
  'packages/*/{src,page}/**/*.*',
]

/** One hash of the paths, sizes and modification times of all files that the build reads. */
export function sourcesHash(): string {
  const hash = createHash('sha256')
  for (const file of globSync(SOURCES, { cwd: ROOT }).sort()) {
    const { size, mtimeMs } = statSync(join(ROOT, file))
    hash.update(`${file} ${size} ${mtimeMs}\n`)
  }
  return hash.digest('hex')
}

/** Whether `dist/` was built from the sources as they are. */
export const isBuilt = (): boolean => existsSync(STAMP) && readFileSync(STAMP, 'utf8') === sourcesHash()

/** The command line as users get it. @throws Error if it is older than the sources, since a test would mislead */
export function builtProgram(): string {
  if (!isBuilt()) throw new Error('dist/ is missing or older than the sources: run "npm run build"')
  return join(ROOT, 'bin', 'paxon.js')
}
