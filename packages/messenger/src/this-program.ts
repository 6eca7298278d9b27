import { hostname } from 'node:os'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { type ClientWords, fileJson, onFirstUse } from '@paxon/wire'

/**
 * Identifies this process to priests by its package and script, such as `billing/worker.js`. Command-line arguments are
 * left out, since they may contain secrets.
 * @internal
 */
export const thisProgram: () => ClientWords = onFirstUse(() => {
  const script = scriptOf(process)
  const name = script === null ? 'node' : [packageAt(script), basename(script)].filter(Boolean).join('/')
  return { name, host: unlessDenied('sys', hostname), pid: process.pid }
})

/**
 * Returns the main script's path. Null if the code came from `--eval` or stdin, where `argv[1]` is an ordinary
 * argument.
 */
function scriptOf({ argv: [, first = ''], execArgv }: NodeJS.Process): string | null {
  // Under pm2, `argv[1]` is pm2's loader, and the real script is in `pm_exec_path`. Child processes inherit that
  // variable, so trust it only if `argv[1]` is the loader.
  if (/^ProcessContainer\w*\.js$/.test(basename(first)))
    return unlessDenied('env', () => process.env.pm_exec_path) ?? first
  const isEvaluated = execArgv.some((option) => /^(?:-e|-p|-pe|--eval|--print)(?:=|$)/.test(option))
  return isAbsolute(first) && !isEvaluated ? first : null
}

/**
 * Returns the name in the nearest package.json. The search starts at the path itself, which is a folder after `node .`.
 */
function packageAt(folder: string): string | undefined {
  // `getBuiltinModule` hides this read from bundlers, which would otherwise include every package.json of the project.
  const read = () => process.getBuiltinModule('node:fs').readFileSync(join(folder, 'package.json'))
  const name: unknown = unlessDenied('read', () => Object(fileJson(read())).name)
  return typeof name === 'string' ? name : dirname(folder) === folder ? undefined : packageAt(dirname(folder))
}

interface Deno {
  readonly permissions: { querySync(permission: { name: string }): { readonly state: string } }
}

/**
 * Returns `read()`, or undefined if it throws or is not permitted. Checking first keeps Deno from prompting the user.
 */
function unlessDenied<T>(permission: 'sys' | 'read' | 'env', read: () => T): T | undefined {
  try {
    const state = (globalThis as { Deno?: Deno }).Deno?.permissions.querySync({ name: permission }).state ?? 'granted'
    return state === 'granted' ? read() : undefined
  } catch {
    return undefined
  }
}
