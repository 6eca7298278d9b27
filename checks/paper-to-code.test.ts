import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryFiles } from '../testing/repository-files.js'

/**
 * docs/internals/PAPER-TO-CODE.md says where each part of the paper is in the code:
 *
 *   | what the paper says | `file.ts`: `name`, `name` | `test/file.test.ts` |
 *
 * These tests find files and names on the page that do not exist.
 */
const root = join(__dirname, '..')
const page = readFileSync(join(root, 'docs', 'internals', 'PAPER-TO-CODE.md'), 'utf8')

/** The text of each TypeScript file of the repository, by its path. */
function sourceFiles(): Map<string, string> {
  const paths = repositoryFiles(root).filter((path) => path.endsWith('.ts'))
  return new Map(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')]))
}

const NAME = String.raw`\`[A-Za-z_0-9]+\``
const REFERENCE = new RegExp(String.raw`\`([\w./-]+\.ts)\`(?:: (${NAME}(?:, ${NAME})*))?`, 'g')

/**
 * One sentence for each reference that leads nowhere. A reference is the end of the path of exactly one file, in
 * backticks. It may be followed by a colon and names that this file declares.
 */
function brokenReferences(text: string, files: ReadonlyMap<string, string>): string[] {
  return [...text.matchAll(REFERENCE)].flatMap(([, file = '', list = '']) => {
    const found = [...files].filter(([path]) => path === file || path.endsWith(`/${file}`))
    const [only] = found
    if (only === undefined) return [`${file} does not exist`]
    if (found.length > 1) return [`${file} may be ${found.map(([path]) => path).join(' or ')}`]
    const names = [...list.matchAll(new RegExp(NAME, 'g'))].map(([name]) => name.slice(1, -1))
    return names.filter((name) => !declares(only[1], name)).map((name) => `${file} does not declare ${name}`)
  })
}

/** Whether a file has a declaration at the beginning of a line, or a member of a class or interface, with this name. */
function declares(text: string, name: string): boolean {
  const declared = String.raw`^(export )?(default )?(abstract |async )*(function\*?|class|interface|type|const|let) ${name}\b`
  const modifiers = String.raw`^ {2}(private |protected |readonly |static |async |override |get |\*)*#?`
  const method = String.raw`${modifiers}${name}(<.*>)?\((.*\)(: .+)?( \{.*)|)$`
  const field = String.raw`${modifiers}${name}(\??: | = )`
  return [declared, method, field].some((pattern) => new RegExp(pattern, 'm').test(text))
}

test('every file and name in docs/internals/PAPER-TO-CODE.md exists', () => {
  expect(page.match(REFERENCE)?.length).toBeGreaterThan(10)
  expect(brokenReferences(page, sourceFiles())).toEqual([])
})

test('a file that does not exist, an ambiguous file, and a name that a file only uses are found', () => {
  const source =
    'export function stand(): void {\n  resign()\n}\nclass President {\n  private voted(): void {}\n  round = 1\n}\n'
  const files = new Map([
    ['packages/a/src/x.ts', source],
    ['packages/a/test/x.test.ts', ''],
    ['packages/b/src/x.ts', ''],
  ])
  const row = (reference: string) => `| 2.3 | ${reference} |`
  expect(brokenReferences(row('`a/src/x.ts`: `stand`, `voted`, `round` | `x.test.ts`'), files)).toEqual([])
  expect(brokenReferences(row('`a/src/x.ts`: `stand`, `resign`'), files)).toEqual([
    'a/src/x.ts does not declare resign',
  ])
  expect(brokenReferences(row('`a/src/y.ts`'), files)).toEqual(['a/src/y.ts does not exist'])
  expect(brokenReferences(row('`x.ts`: `stand`'), files)).toEqual([
    'x.ts may be packages/a/src/x.ts or packages/b/src/x.ts',
  ])
})
