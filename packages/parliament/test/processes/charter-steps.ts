import { execFile } from 'node:child_process'
import { copyFileSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import { ownEnvironment } from '../../../../testing/processes/process.js'

/** As `rsync -a --delete` does. */
export function copyCharter(from: string, to: string): void {
  const names = readdirSync(from)
  mkdirSync(to, { recursive: true })
  for (const name of names) {
    copyFileSync(join(from, name), join(to, '.part'))
    renameSync(join(to, '.part'), join(to, name))
  }
  for (const name of readdirSync(to)) if (!names.includes(name)) rmSync(join(to, name))
}

/** The blocks of SECURITY that begin a change of the secret and of the CA, and that for a theft. */
export function recipes() {
  const manual = readFileSync(join(__dirname, '../../../../docs/operations/SECURITY.md'), 'utf8')
  const section = manual.slice(manual.indexOf('## Change the main secret and the authority'))
  const blocks = [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, block = '']) => block)
  const [secret = '', authority = '', theft = ''] = blocks.filter((block) => !block.includes('parliament charter'))
  return { secret, authority, theft }
}

export async function runLines(lines: string, cwd: string): Promise<void> {
  const env = { ...ownEnvironment(), NODE: process.execPath, PROGRAM }
  await promisify(execFile)('sh', ['-ec', `parliament() { "$NODE" "$PROGRAM" "$@"; }\n${lines}`], { cwd, env })
}
