import { isUtf8 } from 'node:buffer'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type DefinedLaw, isDefinedLaw, type Law } from '@paxon/law'
import { lawObjection } from '@paxon/priest'
import { messageOf, ParliamentError } from '@paxon/wire'
import type { Logger } from 'pino'
import { programPath } from '../programs.ts'
import { helperFlags } from '../signals.ts'
import { lendPackageTo } from './own-package.ts'

/**
 * Loads the law that `--law` names: the default export of a module. That is the result of `defineLaw`, or a class
 * whose constructor takes no arguments.
 * @throws ParliamentError USAGE
 */
export async function lawFrom(file: string): Promise<Law | DefinedLaw> {
  const path = resolve(file)
  let law: unknown
  try {
    lendPackageTo(realpathSync(path))
    const { default: exported } = await import(pathToFileURL(path).href)
    // A module that was compiled to CommonJS has its default export one level down.
    const UserLaw: new () => unknown = exported?.__esModule ? (exported.default ?? exported) : exported
    law = isDefinedLaw(UserLaw) ? UserLaw : new UserLaw()
  } catch (error) {
    if (!existsSync(path))
      throw new ParliamentError('USAGE', `there is no file ${path}: name the module of your law with --law`)
    const why = messageOf(error)
    // For a UTF-16 file Node only reports an unexpected token, so add a hint.
    const isMisread = error instanceof SyntaxError && !isUtf8(readFileSync(path))
    throw notLoaded(path, isMisread ? `${why}; the file is not UTF-8: save it as that` : why, error)
  }
  const why = lawObjection(law)
  if (why !== null) throw new ParliamentError('USAGE', `the default export of ${path} is not a law: ${why}`)
  return law as Law | DefinedLaw
}

/**
 * Validates a law before `up` starts any priest. The law is loaded in a short-lived child process (`try-law.ts`), since
 * it may print, or start something that never ends.
 * @param log gets a warning if loading is slow; there is no timeout
 * @returns whether it was made with `defineLaw`
 * @throws ParliamentError USAGE, with the message that the priests would give
 */
export async function checkLaw(file: string, log: Pick<Logger, 'warn'>): Promise<boolean> {
  const path = resolve(file)
  // The child ends when its stdin closes, so it does not outlive this process.
  const child = spawn(process.execPath, [...helperFlags(), programPath('try-law'), path], {
    stdio: ['pipe', 'ignore', 'ignore', 'pipe'],
  })
  let answer = ''
  child.stdio[3]?.on('data', (part) => {
    answer += String(part)
  })
  const slow = setTimeout(
    () =>
      log.warn({ event: 'law loading' }, `still loading the law in ${path}: no priest is started before that is done`),
    SLOW_MS,
  )
  const [code, signal] = await once(child, 'close')
  clearTimeout(slow)
  if (answer === '') throw notLoaded(path, `it ends the process that loads it, with ${signal ?? code}`)
  const found: { readonly why: string } | { readonly isDefined: boolean } = JSON.parse(answer)
  if ('why' in found) throw new ParliamentError('USAGE', found.why)
  return found.isDefined
}

const SLOW_MS = 3_000

function notLoaded(path: string, why: string, cause?: unknown): ParliamentError {
  const code = String(Object(cause).code)
  const advice = /UNKNOWN_FILE_EXTENSION|UNSUPPORTED_TYPESCRIPT|TYPE_STRIPPING/.test(code)
    ? 'compile it to JavaScript, and give that file as --law'
    : /MODULE_NOT_FOUND/.test(code)
      ? 'install or copy what it imports beside it, or bundle it into one file'
      : 'export a class as default, or the result of defineLaw'
  return new ParliamentError('USAGE', `the law in ${path} cannot be loaded (${why}): ${advice}`, 'none', { cause })
}
