import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryFiles } from '../testing/repository-files.js'
import { brokenLinks, rules } from './tidy.ts'

const root = join(__dirname, '..')

const files = new Map(repositoryFiles(root).map((path) => [path, readFileSync(join(root, path), 'utf8')]))
/** The others are pictures. */
const texts = new Map([...files].filter(([, text]) => !text.includes('\0')))

test.each(rules(root))('$name', ({ appliesTo, violations }) => {
  const found = [...texts].flatMap(([path, text]) =>
    appliesTo(path) ? violations(text).map((what) => `${path}: ${what}`) : [],
  )
  expect(found).toEqual([])
})

test.each(['/app', '/paxon', '/src/paxon', '/opt/paxon', '/srv/paxon', '/data/paxon', '/usr/local/paxon'])(
  'a clone in %s takes no path of the image or the manual for one of its machine',
  (clone) => {
    const rule = rules(clone).find(({ name }) => name === 'no paths of one machine')
    expect(rule?.violations('/app/bin /paxon/deploy /src /opt/shell /srv/parliament /data/log /usr/local/bin')).toEqual(
      [],
    )
  },
)

test.each([...files.keys()].filter((path) => path.endsWith('.md')))(
  'the links of %s lead to existing files and headings',
  (page) => {
    expect(brokenLinks(page, files)).toEqual([])
  },
)

test('messages, docstrings and alerts name pages and headings that exist', () => {
  const code = [...texts].filter(([path]) => !path.endsWith('.md')).map(([, text]) => text)
  const links = [...code.join().matchAll(/\b(docs\/(?:\w+\/)?[A-Z-]+\.md)(?:#([\w-]+)|, "([\w -]+)")?/g)].map(
    ([, page, anchor, heading = anchor]) =>
      `[](${page}${heading ? `#${heading.toLowerCase().replaceAll(' ', '-')}` : ''})`,
  )
  expect(links).toContain('[](docs/operations/RUNBOOK.md#a-command-never-ends)')
  expect(brokenLinks('links.md', new Map([...files, ['links.md', links.join()]]))).toEqual([])
})

describe('each rule finds its violations:', () => {
  const OF_THE_PAST = 'the manual mentions no release before 0.15.0 and no feature level below 10'
  const brokenRules = (path: string, text: string) =>
    rules('/srv/paxon/clone').flatMap((rule) =>
      rule.appliesTo(path) ? rule.violations(text).map(() => rule.name) : [],
    )

  test.each([
    ['no paths of one machine', 'docs/a.md', 'see /srv/paxon/clone/docs'],
    ['no paths of one machine', 'docs/a.md', 'see /srv/paxon/notes.md'],
    ['no paths of one machine', 'docs/a.md', 'cd /home/ada/paxon'],
    ['no paths of one machine', 'scripts/start', 'cd /Users/ada'],
    [OF_THE_PAST, 'docs/a.md', 'Priests of 0.14.0 lack it.'],
    [OF_THE_PAST, 'docs/a.md', 'at priests before 0.6, which'],
    [OF_THE_PAST, 'README.md', 'below feature level 4'],
    [OF_THE_PAST, 'docs/a.md', 'from [feature level](b.md) 9 on'],
    [OF_THE_PAST, 'docs/a.md', 'Below [feature level](b.md) 10, it fails.'],
    [OF_THE_PAST, 'deploy/a.yml', 'PARLIAMENT_HOLD_LEVEL=9'],
    ['no address of a registry', '.npmrc', 'registry=http://localhost:4873'],
    ['no address of a registry', 'package-lock.json', '"resolved": "https://example.org/ws.tgz"'],
    ['no address of a registry', 'README.md', `npm reads registry.${'npmjs'}.org`],
    ['no test is skipped or runs alone', 'packages/a/test/a.test.ts', "test.only('x', () => {})"],
    ['no test is skipped or runs alone', 'packages/a/test/a.test.ts', "describe.skip('x', () => {})"],
    ['no test is skipped or runs alone', 'packages/a/test/a.test.ts', "test.concurrent.only('x', () => {})"],
    ['no test is skipped or runs alone', 'packages/a/test/a.test.ts', "xit('x', () => {})"],
    ['no notes about things to do later', 'packages/a/src/a.ts', '// TODO: later'],
    ['no notes about things to do later', 'docs/a.md', 'FIXME'],
    ['no comment silences the type checker or the linter', 'packages/a/src/a.ts', '// @ts-ignore'],
    ['no comment silences the type checker or the linter', 'bench/a.js', '// biome-ignore lint: why'],
    [
      'chaos/, mutations/ and bench/ share code only through testing/',
      'bench/a.js',
      "import { x } from '../chaos/x.js'",
    ],
    ['the manual and messages say "the main secret", and "absent" of a priest', 'docs/a.md', 'the shared secret'],
    [
      'the manual and messages say "the main secret", and "absent" of a priest',
      'packages/a/src/a.ts',
      "'a priest is down'",
    ],
    ['only tests expect type errors', 'packages/a/src/a.ts', '// @ts-expect-error'],
  ])('%s in %s: %s', (name, path, text) => {
    expect(brokenRules(path, text)).toEqual([name])
  })

  test.each([
    ['packages/a/src/a.ts', "import { x } from '../home/x.js'; const y = root + 'a/home/x'; z.skip()"],
    ['packages/a/src/a.ts', 'registry.register(metric)'],
    ['packages/a/test/a.test.ts', '// @ts-expect-error'],
    ['docs/a.md', 'the folder `/data`, ws://127.0.0.1:4700/citizen'],
  ])('similar text is allowed in %s: %s', (path, text) => {
    expect(brokenRules(path, text)).toEqual([])
  })

  test('a link to a file or heading that does not exist', () => {
    const pages = new Map([
      ['README.md', '[a](docs/a.md) [b](docs/b.md) [web](https://example.org/x) `[c](c.md)`'],
      [
        'docs/a.md',
        '# The one *thing*\n[up](../README.md) [here](#the-one-thing) [there](#another) [folder](../docs/)',
      ],
    ])
    expect(brokenLinks('README.md', pages)).toEqual(['docs/b.md'])
    expect(brokenLinks('docs/a.md', pages)).toEqual(['#another'])
  })
})

test('no line for users lets npx download a package in place of ours', () => {
  const isForUsers = /\.md$|^examples\/|^deploy\/|^packages\/[^/]+\/src\//
  const found = [...texts].filter(([path, text]) => isForUsers.test(path) && /npx (?:parliament|paxon|\$)/.test(text))
  expect(found.map(([path]) => path)).toEqual([])
})
