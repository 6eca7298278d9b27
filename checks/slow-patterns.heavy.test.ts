import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Expression, parseSync, type VariableDeclarator } from '@swc/core'
import { analyse, type Literal } from 'scslre'
import { endsInTime } from '../testing/cost.ts'

// A regular expression whose time grows faster than its text lets one caller hold up a whole process.

const PACKAGES = join(__dirname, '../packages')

test('no regular expression of the packages is slow on a long text', () => {
  const files = readdirSync(PACKAGES)
    .filter((name) => !name.includes('.'))
    .flatMap((name) =>
      readdirSync(join(PACKAGES, name, 'src'), { recursive: true }).map((file) => join(name, 'src', String(file))),
    )
    .filter((file) => file.endsWith('.ts'))
  const found = files.flatMap((file) =>
    patternsIn(readFileSync(join(PACKAGES, file), 'utf8')).map((pattern) => ({ file, ...pattern })),
  )
  expect(found.length).toBeGreaterThan(50)
  for (const pattern of found) expect([pattern, isSlow(pattern)]).toEqual([pattern, false])
})

test.each([
  ['/\\s+$/', true],
  ['/^(a+)+$/', true],
  ['/^(.*?\\/\\/)?.*@/s', true],
  ['/pass [^:]*--file/', true],
  ["new RegExp('\\\\s+$')", true],
  [`const BLANK = '\\\\s+'; RegExp(\`^\${BLANK}|\${BLANK}$\`, 'g')`, true],
  [`new RegExp(\`\${unknown}+$\`)`, true],
  ['/(?<!\\s)\\s+$/', false],
  [`new RegExp(\`^[a-f]{\${length}}$\`)`, false],
])('%s is slow: %s', (source, expected) => {
  // A short deadline saves waiting. The fast patterns among these have no word to be tried with.
  expect(patternsIn(source).map((pattern) => isSlow(pattern, 200))).toEqual([expected])
})

test('a pattern that cannot be seen in the source is refused', () => {
  expect(() => patternsIn('new RegExp(given)')).toThrow('write it as a literal')
})

/** The literals of a file, and what it hands to `RegExp`. */
function patternsIn(text: string): Literal[] {
  const patterns: Literal[] = []
  const constants = new Map<string, string>()
  const textOf = (node: Expression | undefined): string | undefined => {
    if (node?.type === 'StringLiteral') return node.value
    if (node?.type === 'Identifier') return constants.get(node.value)
    if (node?.type !== 'TemplateLiteral') return undefined
    // A digit stands for what is known only at run time, since it fits as a character and as a count.
    const parts = node.expressions.map((part) => textOf(part) ?? '1')
    return node.quasis.map(({ cooked }, at) => `${cooked}${parts[at] ?? ''}`).join('')
  }
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    const node = value as Expression | VariableDeclarator
    if (node.type === 'RegExpLiteral') patterns.push({ source: node.pattern, flags: node.flags })
    if (node.type === 'VariableDeclarator' && node.id.type === 'Identifier') {
      const constant = textOf(node.init)
      if (constant !== undefined) constants.set(node.id.value, constant)
    }
    const isCall = node.type === 'NewExpression' || node.type === 'CallExpression'
    if (isCall && node.callee.type === 'Identifier' && node.callee.value === 'RegExp') {
      const [source, flags = ''] = (node.arguments ?? []).map(({ expression }) => textOf(expression))
      if (source === undefined) throw new Error('a pattern cannot be checked: write it as a literal or a template')
      patterns.push({ source, flags })
    }
    Object.values(node).forEach(visit)
  }
  visit(parseSync(text, { syntax: 'typescript', target: 'es2022' }))
  return patterns
}

/** On so many characters a linear pattern takes a few ms, and a quadratic one minutes. */
const LENGTH = 1_000_000

/** The library finds what is slow on a run of one character. Runs of the pattern's own words are tried out. */
function isSlow({ source, flags }: Literal, deadlineMs?: number): boolean {
  // Most patterns repeat nothing, and to analyse them would take most of the time.
  if (!/[*+]|\{\d/.test(source)) return false
  if (analyse({ source, flags }, { maxReports: 1 }).reports.length > 0) return true
  const words =
    source
      .replace(/\\\w|\[[^\]]*\]/g, '|')
      .replaceAll('\\', '')
      .match(/[\w /=-]{2,}/g) ?? []
  for (const word of words) {
    const text = `${word.repeat(LENGTH / word.length)}\0\n\0`
    if (!endsInTime(() => new RegExp(source, flags).test(text), deadlineMs)) return true
  }
  return false
}
