import { execFileSync } from 'node:child_process'
import { commandLine, shellWord, showInvisible } from '../../src/index.ts'

test.each([
  ['sh', ['', "it's $HOME", '=ls', '~', '*', '`id`', 'a\nb', '-\t%s\\n"!\'', '\u001b[2J', 'grün\u00a0🏛', 'a\r']],
  ['bash', ['a\n\n', '\n']],
])('%s gets each word of a line as it was meant', (shell, words) => {
  const line = commandLine('undo', words, { at: ['a b', '-c'], prefix: true, all: false, dir: null })
  expect(showInvisible(line)).toBe(line)
  const got = execFileSync(shell, ['-c', `parliament() { printf '%s\\0' "$@"; }; ${line}`], { encoding: 'utf8' })
  const flags = ['--at', 'a b', '--at=-c', '--prefix']
  const expected = shell === 'sh' ? [...flags, '--', ...words] : [...words, ...flags]
  expect(got.split('\0')).toEqual(['undo', ...expected, ''])
})

test('what PowerShell would take for a list or a variable is quoted', () => {
  expect(['17-19,23', '@team', 'a@b'].map(shellWord)).toEqual(["'17-19,23'", "'@team'", 'a@b'])
})

test('a word of a command can be copied into a shell', () => {
  expect(['./island-2', './my island', "it's", '$HOME', ''].map(shellWord)).toEqual([
    './island-2',
    "'./my island'",
    "'it'\\''s'",
    "'$HOME'",
    "''",
  ])
})
