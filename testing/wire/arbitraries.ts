import { type Ballot, birthOf, type Legislator, type Message, nameOf, type Run } from '@paxon/synod'
import * as fc from 'fast-check'
import {
  type CitizenReply,
  type CitizenRequest,
  ERROR_CODES,
  type ErrorCode,
  type FrameParts,
  type GodMessage,
  LAW_STATES,
  LEVELS,
  type PeerFrame,
  type PeerHello,
  type ProofMessage,
  SNAPSHOT_STATES,
  STATES,
  type Topic,
} from '../../packages/wire/src/index.ts'
import { FIELDS, type Field } from '../../packages/wire/src/message-fields.ts'
import { MESSAGES } from '../../packages/wire/src/peer-frame.ts'

/**
 * Everything that the types allow to be sent, with more values from the edges of their ranges than chance would draw.
 */

export const joined = (parts: FrameParts): Uint8Array => new Uint8Array(Buffer.concat(parts))

const number = fc.oneof(fc.nat(9), fc.maxSafeNat(), fc.constantFrom(0, 2 ** 31, 2 ** 32, 2 ** 53 - 1))
const positive = number.map((n) => Math.max(1, n))
const hex = (digits: number) =>
  fc.array(fc.constantFrom(...'0123456789abcdef'), { minLength: digits, maxLength: digits }).map((all) => all.join(''))

const name = fc.stringMatching(/^[a-z][a-z0-9-]{0,30}$/).map(nameOf)
const birth = hex(16).map(birthOf)
const parliament = hex(32)
const incarnation = fc.oneof(fc.constant(1), fc.integer({ min: 1, max: 999_999_999 }))
const legislator = fc.record<Legislator>({ name, incarnation })
const ballot = fc.record<Ballot>({ round: positive, by: legislator })
const decree = fc.uint8Array({ maxLength: 20 })

const olives = fc.nat(40).map((count) => new Array<Uint8Array>(count).fill(new Uint8Array(0)))
const decrees = fc.oneof(
  fc.array(decree, { maxLength: 6 }),
  olives,
  fc.tuple(fc.array(decree, { maxLength: 3 }), olives).map(([first, rest]) => [...first, ...rest]),
)
/** Leaves room for the decrees that follow it. */
const firstNumber = positive.map((from) => Math.min(from, 2 ** 53 - 100))
const run = fc.record<Run>({ from: firstNumber, decrees })

/** Values for each kind of field that a message may have. */
export type FieldValues = {
  readonly [K in keyof typeof FIELDS]: fc.Arbitrary<(typeof FIELDS)[K] extends Field<infer T> ? T : never>
}

/** Messages of each kind, as the table of messages declares them. */
export function messagesOf(values: FieldValues): fc.Arbitrary<Message> {
  const valuesOf = (field: unknown): fc.Arbitrary<unknown> => {
    for (const name of Object.keys(FIELDS) as (keyof typeof FIELDS)[]) if (FIELDS[name] === field) return values[name]
    throw new Error('a message has a field that is not in FIELDS')
  }
  const kinds = Object.entries(MESSAGES).map(([type, fields]) => {
    const drawn = Object.entries(fields).map(([name, field]) => [name, valuesOf(field)])
    return fc.record({ type: fc.constant(type), ...Object.fromEntries(drawn) })
  })
  return fc.oneof(...kinds) as fc.Arbitrary<unknown> as fc.Arbitrary<Message>
}

export const message = messagesOf({
  whole: number,
  wholeOrNull: fc.option(number),
  perMille: fc.integer({ min: 0, max: 1_000 }),
  flag: fc.boolean(),
  optionalWhole: fc.option(number, { nil: undefined }),
  optionalFlag: fc.option(fc.boolean(), { nil: undefined }),
  ballot,
  ballotOrNull: fc.option(ballot),
  quorum: fc.array(legislator, { maxLength: 31 }),
  role: fc.constantFrom('legislator', 'learner'),
  refused: fc.constantFrom('NextBallot', 'BeginBallot', 'Beat'),
  firstNumber,
  decrees,
  runs: fc.array(run, { maxLength: 4 }),
  voteRuns: fc.array(
    fc.tuple(run, ballot).map(([votes, of]) => ({ ...votes, ballot: of })),
    { maxLength: 4 },
  ),
})

const type = <T extends string>(text: T) => fc.constant(text)

export const peerFrame: fc.Arbitrary<PeerFrame> = fc.record({
  messages: fc.array(message, { maxLength: 5 }),
  forwarded: fc.array(fc.uint8Array({ minLength: 1, maxLength: 30 }), { maxLength: 3 }),
})

const url = fc.string({ maxLength: 300 })
const address = fc.record({ peer: url, citizens: url })
const lawName = fc.record({ name: fc.string({ minLength: 1, maxLength: 200 }), version: positive })
const founding = fc.record({
  parliament,
  roll: fc.array(fc.record({ name, incarnation, birth, weight: positive }), { minLength: 1, maxLength: 31 }),
  alpha: fc.integer({ min: 1, max: 65_536 }),
  law: lawName,
  format: positive,
})
const versions = fc.tuple(positive, positive)
const addresses = fc.dictionary(name, address, { maxKeys: 5, noNullPrototype: true })

export const peerHello: fc.Arbitrary<PeerHello> = fc.record({
  type: type('hello'),
  versions,
  name,
  incarnation,
  birth,
  founding: fc.option(founding),
  law: lawName,
  alpha: fc.option(positive),
  start: number,
  batch: number,
  life: birth,
  remembers: fc.array(fc.tuple(birth, birth, number, number, number), { maxLength: 64 }),
  addresses,
})

const body = fc.uint8Array({ maxLength: 30 })
const left = fc.integer({ min: 0, max: 3_600_000 })

const someText = fc.string({ minLength: 1, maxLength: 20 })
const topic: fc.Arbitrary<Topic> = fc.oneof(
  fc.record({ key: someText }),
  fc.record({ prefix: fc.string({ maxLength: 20 }) }),
  fc.record({ lock: someText }),
)

export const request: fc.Arbitrary<CitizenRequest> = fc.oneof(
  fc.record({ type: type('hello'), versions, parliament: fc.option(parliament), seen: number }),
  fc.record({ type: type('session'), id: number, left }),
  fc.record({ type: type('petition'), id: number, session: positive, seq: positive, acked: number, left, body }),
  fc.record({ type: type('inquiry'), id: number, level: fc.constantFrom(...LEVELS), seen: number, left, body }),
  fc.record({
    type: type('inquiry'),
    id: number,
    level: fc.constant('local' as const),
    seen: number,
    left,
    copy: fc.record({ decree: number, by: name }),
    body,
  }),
  fc.record({ type: type('status'), id: number }),
  fc.record({ type: type('save'), id: number, left }),
  fc.record({ type: type('saved'), id: number, left, decree: number, offset: fc.option(number) }),
  fc.record({ type: type('watch'), id: number, topic, after: fc.option(number), seen: number }),
  fc.record({ type: type('unwatch'), id: number }),
)

const status = fc.record({
  name,
  incarnation: positive,
  url,
  present: fc.boolean(),
  state: fc.constantFrom(...STATES),
  role: fc.constantFrom('legislator' as const, 'learner' as const),
  why: fc.option(fc.string()),
  president: fc.option(name),
  ballot: fc.option(ballot.map((b): [number, string] => [b.round, b.by.name])),
  passed: number,
  applied: number,
  law: fc.option(
    fc.record({
      state: fc.constantFrom(...LAW_STATES),
      decrees: fc.constantFrom('0123456789abcdef', 'f'.repeat(16)),
      answers: fc.constantFrom('0123456789abcdef', '0'.repeat(16)),
    }),
  ),
  lag: number,
  keptFrom: number,
  snapshot: fc.option(fc.record({ decree: number, bytes: number, state: fc.constantFrom(...SNAPSHOT_STATES) })),
  store: fc.record({ keys: number, usedBytes: number, limitBytes: fc.option(number), usedPercent: number }),
  held: number,
  seats: fc.array(fc.record({ name, present: fc.boolean() }), { maxLength: 3 }),
  diskFreeBytes: number,
  ledgerBytes: number,
  rss: number,
  pid: number,
})

export const reply: fc.Arbitrary<CitizenReply> = fc.oneof(
  fc.record({
    type: type('welcome'),
    version: number,
    parliament: fc.option(parliament),
    name,
    president: fc.option(name),
    priests: fc.dictionary(name, url, { maxKeys: 5, noNullPrototype: true }),
  }),
  fc.record({ type: type('answer'), id: number, parliament, decree: number, by: name, body }),
  fc.record({
    type: type('error'),
    id: number,
    code: fc.constantFrom(...(Object.keys(ERROR_CODES) as ErrorCode[])),
    message: fc.string(),
    outcome: fc.constantFrom('none' as const, 'unknown' as const),
  }),
  fc.record({ type: type('status'), id: number, status }),
  fc.record({ type: type('watching'), id: number, decree: number }),
  fc.record({ type: type('state'), id: number, decree: number, body }),
  fc.record({ type: type('event'), id: number, decree: number, body }),
  fc.record({ type: type('seen'), decree: number }),
  fc.record({ type: type('current'), decree: number, after: number, ms: number }),
)

const foundingBallot = fc.record({ round: positive, god: fc.string({ minLength: 1, maxLength: 64 }) })

export const godMessage: fc.Arbitrary<GodMessage> = fc.oneof(
  fc.record({ type: type('NextFounding'), ballot: foundingBallot }),
  fc.record({
    type: type('LastFoundingVote'),
    ballot: foundingBallot,
    vote: fc.option(fc.record({ ballot: foundingBallot, founding })),
  }),
  fc.record({ type: type('FoundingRefused'), ballot: foundingBallot, promised: foundingBallot }),
  fc.record({ type: type('BeginFounding'), ballot: foundingBallot, founding }),
  fc.record({ type: type('FoundingVoted'), ballot: foundingBallot }),
  fc.record({ type: type('FoundingSuccess'), founding }),
  fc.record({
    type: type('hello'),
    versions,
    name,
    incarnation,
    birth,
    empty: fc.boolean(),
    founding: fc.option(founding),
    seated: fc.boolean(),
    voted: fc.option(founding),
    law: lawName,
    address,
    pid: positive,
  }),
  fc.record({ type: type('god'), id: fc.string({ minLength: 1, maxLength: 64 }) }),
  fc.record({ type: type('addresses'), addresses }),
  fc.record({ type: type('leave'), all: fc.boolean() }),
  fc.record({ type: type('absent') }),
  fc.record({ type: type('present') }),
  fc.record({ type: type('presence'), present: fc.boolean() }),
  fc.record({
    type: type('command'),
    command: fc.constantFrom('down' as const, 'absent' as const, 'present' as const),
  }),
  fc.record({ type: type('command'), command: fc.constant('absent' as const), name }),
  fc.record(
    { type: type('done'), error: fc.option(fc.string()), isDoubtful: fc.constant(true as const) },
    { requiredKeys: ['type', 'error'] },
  ),
)

export const proofMessage: fc.Arbitrary<ProofMessage> = fc.oneof(
  hex(32).map((nonce) => ({ type: 'challenge' as const, nonce })),
  hex(32).map((nonce) => ({ type: 'challenge' as const, nonce, room: 768 })),
  hex(64).map((mac) => ({ type: 'proof' as const, mac })),
)
