import { hostname } from 'node:os'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { type ClientWords, fileJson, onFirstUse } from '@paxon/wire'

/**
 * What this process says of itself to priests, such as `billing/worker.js`: the names of its package and its script.
 * Arguments may hold secrets, so they are never a part of it.
 * @internal
 */
export const thisProgram: () => ClientWords = onFirstUse(() => {
  const script = scriptOf(process)
  const name = script === null ? 'node' : [packageAt(script), basename(script)].filter(Boolean).join('/')
  return { name, host: unlessDenied('sys', hostname), pid: process.pid }
})

/** Where the code is given on the command line or on stdin, the place of the script has the first argument. */
function scriptOf({ argv: [, first = ''], execArgv }: NodeJS.Process): string | null {
  // pm2 starts a script of its own, which loads the program. Children of that program inherit the variable.
  if (/^ProcessContainer\w*\.js$/.test(basename(first)))
    return unlessDenied('env', () => process.env.pm_exec_path) ?? first
  const isEvaluated = execArgv.some((option) => /^(?:-e|-p|-pe|--eval|--print)(?:=|$)/.test(option))
  return isAbsolute(first) && !isEvaluated ? first : null
}

/** The search begins at the path itself, which is a folder after `node .`. */
function packageAt(folder: string): string | undefined {
  // A bundler that saw this read would take each package.json of the project for a part of the program.
  const read = () => process.getBuiltinModule('node:fs').readFileSync(join(folder, 'package.json'))
  const name: unknown = unlessDenied('read', () => Object(fileJson(read())).name)
  return typeof name === 'string' ? name : dirname(folder) === folder ? undefined : packageAt(dirname(folder))
}

interface Deno {
  readonly permissions: { querySync(permission: { name: string }): { readonly state: string } }
}

/** A file may be missing, and permissions may forbid to ask. Deno would stop the program to ask its user for one. */
function unlessDenied<T>(permission: 'sys' | 'read' | 'env', read: () => T): T | undefined {
  try {
    const state = (globalThis as { Deno?: Deno }).Deno?.permissions.querySync({ name: permission }).state ?? 'granted'
    return state === 'granted' ? read() : undefined
  } catch {
    return undefined
  }
}
