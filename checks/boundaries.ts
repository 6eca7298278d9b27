import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join, posix } from 'node:path'
import { type SourceFacts, sourceFacts } from './source-facts.ts'

/**
 * Checks that each package imports only from packages on lower floors, that no files import each other in a circle, and
 * that a package contains nothing that packages/floors.json forbids.
 */

/** What the check reads of the repository. */
export interface Repository {
  readonly floors: Floors
  readonly packages: readonly Package[]
  /** The packages of others that users get with `paxon`. */
  readonly dependencies: readonly string[]
}

export interface Package {
  /** The folder's name: `synod` for `@paxon/synod`. */
  readonly name: string
  readonly sources: readonly Source[]
}

export interface Source {
  /** The path in the package's `src`, with slashes. */
  readonly path: string
  readonly facts: SourceFacts
}

/** The content of `packages/floors.json`. */
export interface Floors {
  readonly kinds: Readonly<Record<string, Kind>>
  readonly packages: Readonly<Record<string, Placement>>
}

export interface Placement {
  readonly floor: number
  readonly mayNotContain: readonly string[]
  /** The floors of folders in its `src`. Among those that are named, one imports only from lower ones. */
  readonly folders?: Readonly<Record<string, number>>
}

/** Something that a package may not contain, for example clocks or I/O. */
export interface Kind {
  /** Modules. `node:*` stands for all that begin with `node:`. */
  readonly imports?: readonly string[]
  /**
   * `Date` is an identifier. `Math.random` is that property, and also `Math` itself if it is passed on, since its
   * properties are then out of sight. `.write` is a property of any object, or an imported name.
   */
  readonly names?: readonly string[]
}

/** These tests plant bugs in the inner files of other packages, for the simulator to find. */
const PLANTS_BUGS = 'packages/simulator/test/seeds/'

/**
 * What a test or a tool may not import: the tests of another package, and for the test of a package also that one's
 * sources, or a check. What they share belongs in `testing/`.
 *
 * @param path from the repository's folder, with slashes
 */
export function foreignImports(path: string, text: string): string[] {
  const own = /^packages\/[^/]+\//.exec(path)?.[0]
  const isForeign = (file: string) =>
    own === undefined
      ? /^packages\/[^/]+\/test\//.test(file)
      : /^(?:packages|checks)\//.test(file) &&
        !file.startsWith(own) &&
        !(path.startsWith(PLANTS_BUGS) && /\/src\//.test(file))
  return [...text.matchAll(/\b(?:from|import|require|mock)[ (]'(\.[^']*)'/g)]
    .map(([, module = '']) => posix.join(posix.dirname(path), module))
    .filter(isForeign)
    .map((file) => `${path} imports ${file}: move what they share to testing/`)
}

const readJson = <T>(path: string): T => JSON.parse(readFileSync(path, 'utf8'))

/** @param root the repository's folder */
export function readRepository(root: string): Repository {
  const folder = join(root, 'packages')
  const names = readdirSync(folder).filter((name) => existsSync(join(folder, name, 'package.json')))
  return {
    floors: readJson(join(folder, 'floors.json')),
    packages: names.map((name) => readPackage(join(folder, name))),
    dependencies: Object.keys(readJson<{ dependencies: object }>(join(root, 'package.json')).dependencies),
  }
}

function readPackage(folder: string): Package {
  const paths = readdirSync(join(folder, 'src'), { recursive: true, encoding: 'utf8' })
  return {
    name: basename(folder),
    sources: paths
      .filter((path) => path.endsWith('.ts'))
      .map((path) => ({
        path: path.replaceAll('\\', '/'),
        facts: sourceFacts(readFileSync(join(folder, 'src', path), 'utf8')),
      })),
  }
}

const SCOPE = '@paxon/'

/** One sentence for each violation of the packages' boundaries. */
export function violations(repository: Repository): string[] {
  const { floors, packages } = repository
  const folders = packages.map(({ name }) => name)
  return [
    ...differences(folders, Object.keys(floors.packages), 'packages/floors.json'),
    ...undeclaredImports(repository),
    ...packages.flatMap((each) => violationsOf(each, floors)),
  ]
}

function violationsOf(each: Package, floors: Floors): string[] {
  const entry = floors.packages[each.name]
  if (entry === undefined) return []
  return [
    ...each.sources.flatMap((source) => forbiddenImports(each, source, floors)),
    ...entry.mayNotContain.flatMap((name) => forbiddenContent(each, name, floors.kinds[name])),
    ...importsAgainstFolders(each, entry.folders ?? {}),
    ...circles(each),
  ]
}

const pathOf = (each: Package, source: Source) => `packages/${each.name}/src/${source.path}`

/** A source may import from its own `src`, and packages on lower floors by their names. */
function forbiddenImports(each: Package, source: Source, floors: Floors): string[] {
  const path = pathOf(each, source)
  const own = floors.packages[each.name]?.floor ?? 0
  const found: string[] = []
  for (const module of source.facts.modules) {
    if (module.startsWith('.') && posix.join(posix.dirname(source.path), module).startsWith('..'))
      found.push(`${path} imports ${module}, which is outside its package`)
    if (!module.startsWith(SCOPE)) continue
    const floor = floors.packages[module.slice(SCOPE.length)]?.floor
    if (floor === undefined) found.push(`${path} imports ${module}, which is not one of the packages`)
    else if (floor >= own)
      found.push(`${path} imports ${module} on floor ${floor}, but ${each.name} is on floor ${own}`)
  }
  return found
}

/** The paths of the files of its own package that a source imports, for values or for types. */
const importedFiles = ({ path, facts }: Source): string[] =>
  [...facts.modules].filter((module) => module.startsWith('.')).map((module) => posix.join(posix.dirname(path), module))

const folderOf = (path: string): string => path.split('/')[0] ?? ''

function importsAgainstFolders(each: Package, floors: Readonly<Record<string, number>>): string[] {
  const missing = Object.keys(floors).filter((folder) => !each.sources.some(({ path }) => folderOf(path) === folder))
  const found = missing.map((folder) => `packages/floors.json names ${each.name}/src/${folder} without need`)
  for (const source of each.sources)
    for (const file of importedFiles(source)) {
      const [own, other] = [folderOf(source.path), folderOf(file)]
      const [ownFloor, floor] = [floors[own], floors[other]]
      if (own !== other && ownFloor !== undefined && floor !== undefined && floor >= ownFloor)
        found.push(`${pathOf(each, source)} imports ${file}, but ${other}/ is not below ${own}/`)
    }
  return found
}

/** One sentence for each import that closes a circle. The floors rule out circles through other packages. */
function circles(each: Package): string[] {
  const imports = new Map(each.sources.map((source) => [source.path, importedFiles(source)]))
  const visited = new Set<string>()
  const visit = (path: string, way: readonly string[]): string[] => {
    if (way.includes(path))
      return [`packages/${each.name}/src has a circle: ${[...way.slice(way.indexOf(path)), path].join(' → ')}`]
    if (visited.has(path)) return []
    visited.add(path)
    return (imports.get(path) ?? []).flatMap((next) => visit(next, [...way, path]))
  }
  return [...imports.keys()].flatMap((path) => visit(path, []))
}

function forbiddenContent(each: Package, name: string, kind: Kind | undefined): string[] {
  if (kind === undefined) return [`packages/floors.json does not define "${name}"`]
  const violation = (path: string, what: string) => `${path} has ${what}, but ${each.name} may not contain ${name}`
  return each.sources.flatMap((source) =>
    contentOf(source.facts, kind).map((what) => violation(pathOf(each, source), what)),
  )
}

/** The modules and names of a kind that a source uses. */
function contentOf(facts: SourceFacts, { imports = [], names = [] }: Kind): string[] {
  const modules = [...facts.modules].filter((module) => imports.some((pattern) => matches(module, pattern)))
  return [...modules, ...names.filter((name) => uses(facts, name))]
}

const matches = (module: string, pattern: string) =>
  pattern.endsWith('*')
    ? module.startsWith(pattern.slice(0, -1))
    : module === pattern || module.startsWith(`${pattern}/`)

function uses(facts: SourceFacts, forbidden: string): boolean {
  const dot = forbidden.indexOf('.')
  if (dot < 0) return facts.identifiers.has(forbidden)
  if (dot === 0) return facts.properties.has(forbidden.slice(1))
  return facts.members.has(forbidden) || facts.passedOn.has(forbidden.slice(0, dot))
}

/**
 * The dependencies in package.json must be exactly the packages of others that the sources import. `chamber` is exempt,
 * since its page contains all that it imports.
 */
function undeclaredImports({ packages, dependencies }: Repository): string[] {
  const sources = packages.flatMap(({ name, sources }) => (name === 'chamber' ? [] : sources))
  const imported = new Set(sources.flatMap(({ facts }) => [...facts.modules].flatMap(packageOf)))
  // Some packages are not imported but loaded by their name, for example pino's transports.
  const loaded = dependencies.filter((name) => sources.some(({ facts }) => facts.strings.has(name)))
  // Yarn and pnpm warn unless we name this peer of the libraries for certificates.
  return differences([...imported, ...loaded, 'asn1js'], dependencies, 'package.json')
}

/** The package that a module belongs to: `zod` for `zod/mini`. There is none for ours and Node's. */
function packageOf(module: string): string[] {
  if (['.', 'node:', SCOPE].some((start) => module.startsWith(start))) return []
  const [first = '', second] = module.split('/')
  return [module.startsWith('@') ? `${first}/${second}` : first]
}

function differences(expected: readonly string[], named: readonly string[], file: string): string[] {
  return [
    ...expected.filter((name) => !named.includes(name)).map((name) => `${file} does not name ${name}`),
    ...named.filter((name) => !expected.includes(name)).map((name) => `${file} names ${name} without need`),
  ]
}
