import { utf8 } from '../bytes.js'
import { showInvisible } from '../error-codes.js'

/** By their names without dashes. True is a switch, a list repeats its flag, and false or null leaves it out. */
export type ShellFlags = Readonly<Record<string, string | number | boolean | null | readonly string[]>>

/**
 * A line of `parliament` that a person may copy from a message into a shell.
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
 * A word of such a line. It has only visible characters, so it stays the same where a message escapes the others.
 * @example shellWord('./my island') // → "'./my island'"
 */
export function shellWord(word: string): string {
  // zsh expands a leading =. PowerShell expands a leading @, and splits a word at its commas.
  if (/^(?![=@])[\w@%+=:./-]+$/.test(word)) return word
  if (showInvisible(word) === word) return `'${word.replaceAll("'", "'\\''")}'`
  // Every shell has printf, but drops the line ends that it prints last. Those need $'…', which an old dash lacks.
  let end = word.length
  while (word[end - 1] === '\n') end -= 1
  const octal = (char: string) => Array.from(utf8(char), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('')
  return `"$(printf '${word.slice(0, end).replace(/^-|[^\w ./:-]/gu, octal)}')"${"$'\\n'".repeat(word.length - end)}`
}

/** @internal For a line in JSON. Scripts split that at its spaces, so it has no quotes that only PowerShell needs. */
export const posixWord = (word: string): string => (/^(?!=)[\w@%+=:,./-]+$/.test(word) ? word : shellWord(word))
