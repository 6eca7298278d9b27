import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'

/** Installed releases go on sending their users to the manual, so a page that moves must leave a pointer behind. */
const root = join(__dirname, '..')
const released = join(root, 'chaos/released')

/** The archives have only JavaScript. These were named in the types, the READMEs and the `deploy/` of a release. */
const NOT_ARCHIVED = `docs/BACKUP.md docs/CONTAINERS.md docs/EMBEDDING.md docs/LOGS.md docs/OPERATIONS.md docs/ROLL.md
  docs/COMMANDS.md#exit-codes docs/internals/ACTED-OUT.md docs/reference/LIBRARY.md#god docs/reference/LIBRARY.md#priest`

/** This is in a comment on a private function, and names a paragraph. */
const NO_HEADING = 'docs/LEDGER.md#in-the-place-of-the-last-page'

const anchorOf = (heading: string) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-')

/** Finds `docs/A.md`, `docs/A.md#a-heading` and `docs/A.md, "A heading"`. */
function linksIn(text: string): string[] {
  const links = [...text.matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+)|, "([^"\n]+)")?/g)].map(
    ([, page = '', anchor, heading = anchor]) => (heading === undefined ? page : `${page}#${anchorOf(heading)}`),
  )
  return [...new Set(links)].filter((link) => link !== NO_HEADING)
}

function leadsSomewhere(link: string): boolean {
  const [page = '', anchor] = link.split('#')
  if (!existsSync(join(root, page))) return false
  if (anchor === undefined) return true
  const text = readFileSync(join(root, page), 'utf8')
  const movedTo = /^This page is at \[.*\]\((.*)\)/.exec(text)?.[1]
  if (movedTo !== undefined) return leadsSomewhere(`${join(page, '..', movedTo)}#${anchor}`)
  return [...text.matchAll(/^#+ (.*)$/gm)].some(([, heading = '']) => anchorOf(heading) === anchor)
}

const brokenIn = (text: string) => linksIn(text).filter((link) => !leadsSomewhere(link))

test.each(readdirSync(released).filter((name) => name.endsWith('-packages.tar.gz')))(
  'the docstrings and messages in %s name pages and headings that exist',
  (name) => {
    const code = gunzipSync(readFileSync(join(released, name))).toString()
    expect(linksIn(code)).toContain('docs/ERRORS.md')
    expect(brokenIn(code)).toEqual([])
  },
)

test('the other files of the releases name pages and headings that exist', () => {
  expect(brokenIn(NOT_ARCHIVED)).toEqual([])
})

test('a missing page or heading is found, also behind a pointer', () => {
  const text = 'docs/GONE.md docs/ERRORS.md, "Codes" docs/ERRORS.md, "No such" docs/LEDGER.md#pages docs/LEDGER.md#gone'
  expect(brokenIn(text)).toEqual(['docs/GONE.md', 'docs/ERRORS.md#no-such', 'docs/LEDGER.md#gone'])
})
