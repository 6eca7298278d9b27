import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryFiles } from '../testing/repository-files.js'
import { foreignImports, type Package, type Repository, readRepository, violations } from './boundaries.ts'
import { sourceFacts } from './source-facts.ts'

const root = join(__dirname, '..')
const repository = readRepository(root)

/** The repository with one package changed. */
function withPackage(name: string, change: (each: Package) => Partial<Package>): Repository {
  return {
    ...repository,
    packages: repository.packages.map((each) => (each.name === name ? { ...each, ...change(each) } : each)),
  }
}

/** The violations that a new file with this text in a package causes. */
function violationsBy(name: string, text: string, path = 'new.ts'): string[] {
  const ofPackage = (all: Repository) =>
    violations({ ...all, packages: all.packages.filter((each) => each.name === name) })
  const before = new Set(ofPackage(repository))
  const changed = withPackage(name, ({ sources }) => ({
    sources: [...sources, { path, facts: sourceFacts(text) }],
  }))
  return ofPackage(changed).filter((violation) => !before.has(violation))
}

test('every package imports only from lower floors, has no circle, and declares its imports', () => {
  expect(violations(repository)).toEqual([])
})

test('tests and tools import nothing from the folders of another package', () => {
  const paths = repositoryFiles(root).filter((path) => /\.[jt]s$/.test(path))
  const read = (path: string) => readFileSync(join(root, path), 'utf8')
  expect(paths.flatMap((path) => foreignImports(path, read(path)))).toEqual([])
})

test.each([
  ['packages/god/test/a.ts', '../../priest/test/b.ts', 1],
  ['packages/god/test/a.ts', '../../priest/src/b.ts', 1],
  ['packages/god/test/a.ts', '../../../checks/b.ts', 1],
  ['packages/simulator/test/seeds/a.ts', '../../../law/test/b.ts', 1],
  ['testing/a.ts', '../packages/god/test/b.ts', 1],
  ['packages/god/test/a.ts', '../../../testing/b.ts', 0],
  ['testing/a.ts', '../packages/god/src/b.ts', 0],
])('an import in %s of %s makes %i violations', (path, module, count) => {
  expect(foreignImports(path, `import { b } from '${module}'`)).toHaveLength(count)
})

test.each([
  ['const now = Date.now()', 'Date', 'clocks'],
  ['const born = new Date()', 'Date', 'clocks'],
  ['let at: Date', 'Date', 'clocks'],
  ['declare const performance: { now(): number }', 'performance', 'clocks'],
  ['const text = (1).toString() + Intl', 'Intl', 'clocks'],
  ['const chance = Math.random()', 'Math.random', 'chance'],
  ["const chance = Math['random']()", 'Math.random', 'chance'],
  ['const { random } = Math', 'Math.random', 'chance'],
  ['const chance = globalThis.Math.random()', 'globalThis', 'I/O'],
  ['const bytes = crypto.getRandomValues(new Uint8Array(8))', 'crypto', 'chance'],
])('the core may not use clocks or random numbers: %s', (text, what, kind) => {
  for (const name of ['synod', 'law', 'wire']) {
    expect(violationsBy(name, text)).toContain(
      `packages/${name}/src/new.ts has ${what}, but ${name} may not contain ${kind}`,
    )
  }
})

test.each([
  ['setTimeout(() => {}, 10)', 'setTimeout', 'timers'],
  ['queueMicrotask(() => {})', 'queueMicrotask', 'timers'],
  ["console.log('passed')", 'console', 'logging'],
  ["import pino from 'pino'", 'pino', 'logging'],
  ["import { readFileSync } from 'node:fs'", 'node:fs', 'I/O'],
  ["const fs = await import('node:fs')", 'node:fs', 'I/O'],
  ["const fs = require('node:fs')", 'node:fs', 'I/O'],
  ["export type Fs = import('node:fs').Stats", 'node:fs', 'I/O'],
  ["export * from 'node:os'", 'node:os', 'I/O'],
  ['const pid = process.pid', 'process', 'I/O'],
])('the core may not contain: %s', (text, what, kind) => {
  expect(violationsBy('synod', text)).toContain(
    `packages/synod/src/new.ts has ${what}, but synod may not contain ${kind}`,
  )
})

test('names of properties and the other functions of Math are allowed', () => {
  expect(
    violationsBy('synod', 'export const x = (y: { Date: number }) => Math.max(y.Date, { process: 1 }.process)'),
  ).toEqual([])
})

test('the ledger may not open sockets, and the archive may not write files', () => {
  expect(violationsBy('ledger', "import { connect } from 'node:net'")).toEqual([
    'packages/ledger/src/new.ts has node:net, but ledger may not contain network',
  ])
  for (const text of ["import { writeFileSync } from 'node:fs'", "fs['writeFileSync']('x', 'y')", 'fs.writeFileSync']) {
    expect(violationsBy('archive', text)).toEqual([
      'packages/archive/src/new.ts has .writeFileSync, but archive may not contain writing',
    ])
  }
})

/** Packages with the floor of each. */
test.each([
  ['synod', 'law', 0, 0],
  ['law', 'wire', 0, 1],
  ['citizen', 'priest', 3, 3],
  ['synod', 'synod', 0, 0],
])('%s may not import %s', (name, other, own, floor) => {
  expect(violationsBy(name, `import type { X } from '@paxon/${other}'`)).toContain(
    `packages/${name}/src/new.ts imports @paxon/${other} on floor ${floor}, but ${name} is on floor ${own}`,
  )
})

test('another package can only be imported by its name, not by the path of a file in it', () => {
  expect(violationsBy('wire', "import { x } from '../../law/src/law.ts'")).toEqual([
    'packages/wire/src/new.ts imports ../../law/src/law.ts, which is outside its package',
  ])
  expect(violationsBy('wire', "import { x } from '@paxon/law/src/law.ts'")).toContain(
    'packages/wire/src/new.ts imports @paxon/law/src/law.ts, which is not one of the packages',
  )
})

test.each([
  "import { a } from '../a.ts'",
  "import type { A } from '../a.ts'",
  "export * from '../a.ts'",
  "const a = await import('../a.ts')",
])('files may not import each other in a circle: %s', (closing) => {
  const texts = { 'a.ts': "import './b.ts'", 'b.ts': "import './in/c.ts'", 'in/c.ts': closing }
  const added = Object.entries(texts).map(([path, text]) => ({ path, facts: sourceFacts(text) }))
  expect(violations(withPackage('wire', ({ sources }) => ({ sources: [...sources, ...added] })))).toEqual([
    'packages/wire/src has a circle: a.ts → b.ts → in/c.ts → a.ts',
  ])
})

test('in priest, requests/ uses its neighbours, and they use neither it nor each other', () => {
  const importing = (folder: string, other: string) =>
    violationsBy('priest', `import type { X } from '../${other}/x.ts'`, `${folder}/new.ts`)
  expect(importing('requests', 'store')).toEqual([])
  expect(importing('store', 'requests')).toEqual([
    'packages/priest/src/store/new.ts imports requests/x.ts, but requests/ is not below store/',
  ])
  expect(importing('snapshots', 'requests')).toHaveLength(1)
  expect(importing('snapshots', 'store')).toHaveLength(1)
})

test('package.json must name exactly the packages that are imported', () => {
  expect(violationsBy('synod', "import { x } from 'left-pad/x'")).toEqual(['package.json does not name left-pad'])
  expect(violations({ ...repository, dependencies: [...repository.dependencies, 'left-pad'] })).toEqual([
    'package.json names left-pad without need',
  ])
})

test('floors.json must name exactly the packages that have a folder', () => {
  const [first] = repository.packages
  const withoutFolder = { ...repository, packages: repository.packages.slice(1) }
  expect(violations(withoutFolder)).toContain(`packages/floors.json names ${first?.name} without need`)
  const unnamed = { ...repository, floors: { ...repository.floors, packages: {} } }
  expect(violations(unnamed)).toContain('packages/floors.json does not name synod')
  const synod = { floor: 0, mayNotContain: ['magic'] }
  const unknown = {
    ...repository,
    floors: { ...repository.floors, packages: { ...repository.floors.packages, synod } },
  }
  expect(violations(unknown)).toContain('packages/floors.json does not define "magic"')
})
