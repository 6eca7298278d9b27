import { utf8 } from '../bytes.ts'
import { showInvisible } from '../error-codes.ts'

/** Flags by name, without dashes. True is a switch, a list repeats its flag, and false or null omits it. */
export type ShellFlags = Readonly<Record<string, string | number | boolean | null | readonly string[]>>

/**
 * Builds a `parliament` command line that a user can copy from a message into a shell.
 * @example commandLine('undo', ['my keys/'], { prefix: true }) // → "parliament undo 'my keys/' --prefix"
 */
export function commandLine(
  command: string,
  args: readonly string[] = [],
  flags: ShellFlags = {},
  quote = shellWord,
): string {
  const flagWords = Object.entries(flags).flatMap(([name, given]) => {
    if (given === true) return `--${name}`
    const texts = given === false || given === null ? [] : [given].flat().map(String)
    return texts.map((text) => `--${name}${text.startsWith('-') ? '=' : ' '}${quote(text)}`)
  })
  const argWords = args.map(quote)
  const needsDashes = args.some((arg) => arg.startsWith('-'))
  const words = needsDashes ? [...flagWords, '--', ...argWords] : [...argWords, ...flagWords]
  return ['parliament', command, ...words].join(' ')
}

/**
 * Quotes a word for a shell. The result has only visible characters, so it survives messages that escape invisible
 * ones.
 * @example shellWord('./my island') // → "'./my island'"
 */
export function shellWord(word: string): string {
  // zsh expands a leading =. PowerShell expands a leading @, and splits a word at its commas.
  if (/^(?![=@])[\w@%+=:./-]+$/.test(word)) return word
  if (showInvisible(word) === word) return `'${word.replaceAll("'", "'\\''")}'`
  // Write invisible characters as printf escapes, which work in every shell. `$(…)` strips trailing newlines, so append
  // those as $'\n', although old versions of dash lack that syntax.
  let end = word.length
  while (word[end - 1] === '\n') end -= 1
  const octal = (char: string) => Array.from(utf8(char), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('')
  return `"$(printf '${word.slice(0, end).replace(/^-|[^\w ./:-]/gu, octal)}')"${"$'\\n'".repeat(word.length - end)}`
}

/**
 * @internal Like `shellWord`, for command lines in JSON output. It omits the quotes that only PowerShell needs, since a
 * script that splits the line at spaces would keep them.
 */
export const posixWord = (word: string): string => (/^(?!=)[\w@%+=:,./-]+$/.test(word) ? word : shellWord(word))
