import { birthOf, type Message, type Name, nameOf } from '@paxon/synod'
import type { PeerHello } from '../../packages/wire/src/index.ts'
import { FIELDS, type Field } from '../../packages/wire/src/message-fields.ts'
import { MESSAGES } from '../../packages/wire/src/peer-frame.ts'

/** Messages and hellos for tests, which name only the fields that they are about. */

type MessageOf<T extends Message['type']> = Extract<Message, { readonly type: T }>

const ballot = { round: 3, by: { name: nameOf('alpha'), incarnation: 2 } }
const DEFAULTS: {
  readonly [K in keyof typeof FIELDS]: (typeof FIELDS)[K] extends Field<infer T> ? T : never
} = {
  whole: 1,
  wholeOrNull: null,
  perMille: 0,
  flag: true,
  optionalWhole: undefined,
  optionalFlag: undefined,
  ballot,
  ballotOrNull: ballot,
  quorum: [ballot.by],
  role: 'legislator',
  refused: 'NextBallot',
  firstNumber: 1,
  decrees: [],
  runs: [],
  voteRuns: [],
}

export function messageOf<T extends Message['type']>(type: T, fields: Partial<MessageOf<T>> = {}): MessageOf<T> {
  const defaults = Object.entries(MESSAGES[type]).map(([name, field]) => {
    const kind = Object.entries(FIELDS).find(([, each]) => each === field)?.[0]
    return [name, DEFAULTS[kind as keyof typeof FIELDS]]
  })
  return { type, ...Object.fromEntries(defaults), ...fields } as MessageOf<T>
}

export const helloOf = (name: Name, fields: Partial<PeerHello> = {}): PeerHello => ({
  type: 'hello',
  versions: [1, 1],
  name,
  incarnation: 1,
  birth: birthOf(Buffer.from(name.padEnd(8).slice(0, 8)).toString('hex')),
  founding: null,
  law: { name: 'law', version: 1 },
  alpha: null,
  start: 1,
  batch: 0,
  life: '0'.repeat(16),
  remembers: [],
  addresses: {},
  ...fields,
})
