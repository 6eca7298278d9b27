import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const root = join(__dirname, '..')

const sourcesOf = (owner: string): string => {
  const folder = join(root, 'packages', owner, 'src')
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'))
  return files.map((path) => readFileSync(join(folder, path), 'utf8')).join('\n')
}

/** The fields of an interface, with those of the interfaces that it extends. */
function fieldsOf(source: string, name: string): string[] {
  const [, bases = '', body] =
    new RegExp(`^(?:export )?interface ${name}\\b([^{]*)\\{\\n(.*?)^\\}`, 'ms').exec(source) ?? []
  if (body === undefined) throw new Error(`There is no interface ${name}.`)
  const inherited = (bases.match(/\b[A-Z]\w+\b(?!<)/g) ?? []).flatMap((base) => fieldsOf(source, base))
  return [...inherited, ...(body.match(/(?<=^ {2}(?:readonly )?)\w+(?=\??[:(])/gm) ?? [])]
}

/** The rows of the tables below the heading "Options" of a page. */
function optionRows(page: string): string[] {
  const [, section = ''] = readFileSync(join(root, 'docs', page), 'utf8').split(/^#+ Options$/m)
  return section.split(/^#/m)[0]?.match(/^\| `.*/gm) ?? []
}

const namesIn = (text = '') => [...text.matchAll(/`(\w+)`/g)].map(([, name]) => name)

test.each([
  ['EMBEDDING.md', 'priest', 'PriestOptions'],
  ['CLIENT.md', 'citizen', 'CitizenOptions'],
])('docs/%s has a row for each option of a %s, and for no other', (page, owner, type) => {
  const listed = optionRows(page).flatMap((row) => namesIn(row.split('|')[1]))
  expect(listed).toContain('secret')
  expect(new Set(listed)).toEqual(new Set(fieldsOf(sourcesOf(owner), type)))
})
