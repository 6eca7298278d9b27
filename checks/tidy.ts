import { homedir, tmpdir } from 'node:os'
import { dirname, posix } from 'node:path'

/** A rule for the files of the repository. */
export interface Rule {
  readonly name: string
  /** Whether the rule applies to a file. The path begins at the repository's folder and has slashes. */
  readonly appliesTo: (path: string) => boolean
  /** The parts of the text that break the rule. */
  readonly violations: (text: string) => readonly string[]
}

/** The image, the manual and tests name these folders for every machine, so a clone may lie in one without a fault. */
const USUAL_FOLDER =
  /^\/(?:app|data|opt|paxon|src|srv|srv\/parliament|test|tmp|usr|usr\/local|var|var\/lib|home|home\/node)$/

/** The runbook's heading "A priest is down" stays, since alerts and JSON have its address. */
const OTHER_NAMES =
  /(?:parliament's|cluster's|shared)(?: own)? secret|secret of the parliament|(?<!A )priests? (?:is|are|was|were) (?:down|away)|missing priest/g

/** A release before 0.15.0, or a feature level below 10. Addresses and other programs' versions do not match. */
const OF_THE_PAST = new RegExp(
  [
    /(?<![\w.-])0\.(?:[1-9]|1[0-4])\.\d+(?!\.?\d)/,
    /\b(?:before|since|release|version) 0\.(?:\d|1[0-4])\b(?!\.\d| ?(?:m?s\b|%))/,
    /(?:\blevels?|_LEVEL)(?:"|\]\([^)]*\))?[ =:]+[1-9]\b(?!\.\d)/,
    /\bbelow \[?(?:feature )?level(?:\]\([^)]*\))? 10\b/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gi',
)
/** These pages describe upgrades, or stored formats, which priests read at every level. */
const PAGES_OF_THE_PAST = /^CHANGELOG\.md$|^testing\/releases\/|\/(?:UPGRADES|LEDGER|STORE)\.md$/
const withoutLevels = (page: string) => page.replace(/^## Feature levels$.*?(?=^## )/ms, '')

const matches = (pattern: RegExp) => (text: string) => text.match(pattern) ?? []

const isCode = (path: string) => /\.[cm]?[jt]sx?$|\.sh$|^(?:scripts|\.ci)\/\w+$/.test(path)
const isTest = (path: string) => /(?:^|\/)test\/|\.test\.ts$|^(?:checks|testing)\//.test(path)
const isManual = (path: string) => /^README\.md$|^docs\/(?!internals\/).*\.md$/.test(path)
const isLock = (path: string) => path.endsWith('package-lock.json')
/** The rules and their tests contain what they forbid. */
const isOwn = (path: string) => path.startsWith('checks/tidy')

/** @param root the repository's folder. Paths into it, or to its neighbours, do not exist on another machine. */
export function rules(root: string): Rule[] {
  return [
    {
      name: 'no paths of one machine',
      appliesTo: (path) => !isOwn(path) && !isLock(path),
      violations: matches(pathsOfThisMachine(root)),
    },
    {
      name: 'no address of a registry',
      appliesTo: (path) => !isOwn(path),
      violations: matches(/\bregistry\.[\w-]+\.\w+|^registry\s*=.*|"resolved": "https?:[^"]*/gm),
    },
    {
      name: 'no test is skipped or runs alone',
      appliesTo: (path) => !isOwn(path) && isCode(path),
      violations: matches(
        /\b(?:test|it|describe)(?:\.\w+)*\.(?:only|skip|todo)\b|\b(?:fit|xit|xtest|fdescribe|xdescribe)\(/g,
      ),
    },
    {
      name: 'no notes about things to do later',
      appliesTo: (path) => !isOwn(path) && !isLock(path),
      violations: matches(/\b(?:TODO|FIXME|XXX)\b/g),
    },
    {
      name: 'no comment silences the type checker or the linter',
      appliesTo: (path) => !isOwn(path) && isCode(path),
      violations: matches(/@ts-(?:ignore|nocheck)\b|\b(?:biome|eslint|prettier)-(?:ignore|disable)\b/g),
    },
    {
      name: 'chaos/, mutations/ and bench/ share code only through testing/',
      appliesTo: (path) => /^(?:chaos|mutations|bench|testing)\//.test(path) && isCode(path),
      violations: matches(/from '(?:\.\.\/)+(?:chaos|mutations|bench)\//g),
    },
    {
      name: 'only tests expect type errors',
      appliesTo: (path) => isCode(path) && !isTest(path),
      violations: matches(/@ts-expect-error\b/g),
    },
    {
      // LIBRARY and COMMANDS have the public docstrings and the texts of --help.
      name: 'the manual mentions no release before 0.15.0 and no feature level below 10',
      appliesTo: (path) => /\.md$|^deploy\//.test(path) && !PAGES_OF_THE_PAST.test(path),
      violations: (text) => matches(OF_THE_PAST)(withoutLevels(text)),
    },
    {
      name: 'the manual and messages say "the main secret", and "absent" of a priest',
      appliesTo: (path) => isManual(path) || /^packages\/\w+\/src\//.test(path),
      violations: (text) => matches(OTHER_NAMES)(text.replaceAll(/^\s*(?:\/\/|\/\*| \*).*/gm, '')),
    },
  ]
}

/** Matches home folders, the repository's folder and the one around it. */
function pathsOfThisMachine(root: string): RegExp {
  const clone = root.startsWith(tmpdir()) ? [] : [root, dirname(root)]
  const known = [...clone, homedir()].filter((path) => path !== dirname(path) && !USUAL_FOLDER.test(path))
  const homes = ['/home/(?!node/)[\\w.-]+', '/Users/[\\w.-]+', '/root', 'C:\\\\+Users\\\\+[\\w.-]+']
  const paths = [...known.map((path) => path.replaceAll(/[^\w/]/g, '\\$&')), ...homes]
  // A match in the middle of another path or pattern does not count.
  return new RegExp(`(?<![\\w.*})>/-])(?:${paths.join('|')})(?![\\w-])`, 'g')
}

/**
 * The relative links of a page to files or headings that do not exist.
 *
 * @param files the text of each file of the repository, by its path
 */
export function brokenLinks(page: string, files: ReadonlyMap<string, string>): string[] {
  const text = withoutCode(files.get(page) ?? '')
  const links = [...text.matchAll(/\]\(<?([^)\s>]+)/g), ...text.matchAll(/^\[[^\]]+\]:\s*(\S+)/gm)]
  return links.map(([, link = '']) => link).filter((link) => !/^[a-z]+:/.test(link) && !exists(page, link, files))
}

function exists(page: string, link: string, files: ReadonlyMap<string, string>): boolean {
  const [path = '', heading] = link.split('#')
  const target = path === '' ? page : posix.join(posix.dirname(page), path).replace(/\/$/, '')
  const text = files.get(target)
  if (heading !== undefined && target.endsWith('.md')) return text !== undefined && anchors(text).includes(heading)
  return target === '.' || text !== undefined || [...files.keys()].some((file) => file.startsWith(`${target}/`))
}

const withoutCode = (text: string) => text.replaceAll(/^(`{3,})[\s\S]*?^\1/gm, '').replaceAll(/`[^`\n]*`/g, '')

/** The names by which links refer to the headings of a page. */
const anchors = (text: string) =>
  [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  )
