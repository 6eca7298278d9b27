import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The sections of the library's reference, which is written from the types, by their headings. */
const SECTIONS = new Map(
  readFileSync(join(__dirname, '../../../docs/reference/LIBRARY.md'), 'utf8')
    .split(/^##+ /m)
    .map((section) => [section.slice(0, section.indexOf('\n')), section.replace(/^Types: .*/m, '')] as const),
)

/** The types whose members are calls too, by the name that this list gives them. */
export const OWNERS = {
  accounts: 'Accounts',
  locks: 'WebLocks',
  lease: 'Lease',
  held: 'HeldLock',
  registration: 'Registration',
  consuming: 'Consuming',
  tx: 'Tx',
} as const

const matchesOf = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, name = '']) => name)
const codeOf = (section: string): string => section.split('```')[1]?.replace(/\/\*\*.*?\*\//gs, '') ?? ''

/** Each documented call of a client, such as `citizen.put`, with its signatures. */
export const CALLS: ReadonlyMap<string, string> = new Map([
  ...[...SECTIONS].flatMap(([heading, section]) =>
    /^(citizen|jsonKeys)[.[]/.test(heading) && /^ts\n\S+[(<]/.test(codeOf(section))
      ? [[heading, codeOf(section)] as const]
      : [],
  ),
  ...Object.entries(OWNERS).flatMap(([owner, type]) => {
    const members = matchesOf(SECTIONS.get(type) ?? '', /^- `((?:[^`]|`, `)+)`/gm)
    const nameOf = (member: string) => /^(\w+|\[[\w.]+\])(?:[(<]|\??: \()/.exec(member)?.[1]
    return members.flatMap((member) => {
      const name = nameOf(member)
      const signatures = members.filter((each) => nameOf(each) === name).join('\n')
      return name === undefined ? [] : [[callName(owner, name), signatures] as const]
    })
  }),
])

export function callName(owner: string, member: string): string {
  return member.startsWith('[') ? owner + member : `${owner}.${member}`
}

/** Returns the options of a call, each as `Type.field` with the type that declares it. */
export function optionsOf(call: string): string[] {
  const declared = (text: string) =>
    matchesOf(text, /\b([A-Z]\w*(?:Options|Ttl|Change|Condition|Request|Settings|Wish)|Condition|WhoseLock)\b/g)
  const parameters = matchesOf(CALLS.get(call) ?? '', /\b(?:options|change|request|whose|wish|settings)\??: ([^)]*)/g)
  const types = new Set(parameters.flatMap(declared))
  if (types.has('TransactRequest')) types.add('TransactStep')
  const options: string[] = []
  for (const type of types) {
    const section = SECTIONS.get(type) ?? ''
    const members = matchesOf(section, /^- `([^`]+)`/gm)
    for (const other of declared([codeOf(section), ...members, /^It extends .*/m.exec(section)].join('\n')))
      types.add(other)
    const fields = [
      ...matchesOf(members.join('\n'), /^(\w+)\??:/gm),
      ...matchesOf(codeOf(section), /^ {4}(\w+)\??: (?!never)/gm),
    ]
    options.push(...fields.map((field) => `${type}.${field}`))
  }
  return [...new Set(options)]
}
