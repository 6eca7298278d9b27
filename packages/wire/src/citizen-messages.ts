import { KEY_BYTES_MAX } from '@paxon/law'
import * as z from 'zod'
import { textOf, utf8 } from './bytes.js'
import { ERROR_CODES } from './error-codes.js'
import {
  BadFrame,
  BodySplitter,
  encodeFrameAround,
  encodeFrameOf,
  type FrameParts,
  headEnd,
  INQUIRIES_VERSION,
} from './frame.js'
import { HeadCodec } from './head-codec.js'
import { LEASES_NAMED_MAX, MESSAGES_MAX } from './limits.js'
import { makeRollStateSchema, wantedSchema } from './roll-state.js'
import {
  columnSchema,
  nameSchema,
  numberSchema,
  parliamentSchema,
  rareSchema,
  recordSchema,
  versionsSchema,
} from './schemas.js'
import { object, withoutEval } from './without-eval.js'

/**
 * What citizens and priests send each other. A citizen numbers its requests from 1 (`id`), and each answer names the
 * id of its request. Petitions, inquiries and answers have a body behind the head, which says how long it is
 * (`bytes`). `left` is how many ms are left until the request's deadline. There are many of them, so the head of a
 * frame has one list for each property in which they differ (`ids`, `seqs`, ...), and what they have in common once.
 */
const digestSchema = z.string().regex(/^[0-9a-f]{16}$/)
const bytesSchema = z.number().int().min(0)
const columnOfNumbersSchema = columnSchema(Number.MAX_SAFE_INTEGER, MESSAGES_MAX)
const haveOneLength = (ids: readonly number[], ...others: readonly (readonly number[])[]): boolean =>
  ids.length > 0 && others.every((column) => column.length === ids.length)
const LENGTHS_DIFFER = 'its lists are empty or differ in length'

const LEFT_MS_MAX = 3_600_000
const leftSchema = z.number().int().min(0).max(LEFT_MS_MAX)

/**
 * What a watch is about: one key, all keys with a prefix, or one lock. With `lease` it is only about the grant of the
 * lock to that lease. A priest of an older release ignores this field, and tells of all holders.
 */
const topicSchema = () =>
  z.union([
    object({ key: z.string().min(1).max(KEY_BYTES_MAX) }),
    object({ prefix: z.string().max(KEY_BYTES_MAX) }),
    object({ lock: z.string().min(1).max(KEY_BYTES_MAX), lease: numberSchema.min(1).optional() }),
  ])
export type Topic = z.infer<ReturnType<typeof topicSchema>>

export const LEVELS = ['linearizable', 'decree', 'at-least', 'local'] as const
export type Level = (typeof LEVELS)[number]

/**
 * Petitions of one session. Each has a number in the session (`seqs`), by which the law recognises a retry and
 * executes it only once. `acked`: the citizen has the answers up to this number, so the law need not keep them.
 */
const petitionsSchema = withoutEval(() =>
  object({
    type: z.literal('petitions'),
    session: numberSchema.min(1),
    acked: numberSchema,
    left: leftSchema,
    ids: columnOfNumbersSchema,
    seqs: columnOfNumbersSchema,
    bytes: columnOfNumbersSchema,
  }).refine(({ ids, seqs, bytes }) => haveOneLength(ids, seqs, bytes) && !seqs.includes(0), LENGTHS_DIFFER),
)

/** From version 3 on. Inquiries that differ only in their ids and questions. */
const inquiriesSchema = withoutEval(() =>
  object({
    type: z.literal('inquiries'),
    level: z.enum(LEVELS),
    seen: numberSchema,
    hasSeen: z.literal(true).optional(),
    left: leftSchema,
    ids: columnOfNumbersSchema,
    bytes: columnOfNumbersSchema,
  }).refine(({ ids, bytes }) => haveOneLength(ids, bytes), LENGTHS_DIFFER),
)

const leasesSchema = () => columnSchema(Number.MAX_SAFE_INTEGER, LEASES_NAMED_MAX)

/** Asks for the `most` busiest clients, or for all. With `leases` it asks only for those that keep one of them. */
const clientsQuestionSchema = () =>
  object({
    most: numberSchema.optional(),
    leases: leasesSchema().optional(),
    /** Asks only for connected clients of this kind. Priests up to 0.8 ignore it. */
    only: z.enum(['accounts', 'older secrets']).optional(),
    /** The main secret is also told what the priest has loaded of its charter. Priests up to 0.9 ignore it. */
    charter: z.literal(true).optional(),
  })
export type ClientsQuestion = z.infer<ReturnType<typeof clientsQuestionSchema>>

const requestSchema = () =>
  z.discriminatedUnion('type', [
    /**
     * The first frame: the versions that the citizen speaks, and the last decree that it has seen (null and 0 for
     * none).
     */
    object({
      type: z.literal('hello'),
      versions: versionsSchema,
      parliament: parliamentSchema.nullable(),
      seen: numberSchema,
      /** From 0.8 on: who the citizen says that it is. */
      client: object({
        name: z.string().optional(),
        host: z.string().optional(),
        pid: numberSchema.optional(),
        release: z.string().optional(),
      }).optional(),
      /** From 0.8 on: the leases that it keeps. Their next renewal, which would show that too, may be hours away. */
      leases: leasesSchema().optional(),
    }),
    /**
     * Opens a session. The number of the decree that opens it is the session's number. With `ownId` the body of the
     * answer may have an id that takes the place of that number (see {@link encodeSessionId}).
     */
    object({ type: z.literal('session'), id: numberSchema, left: leftSchema, ownId: z.literal(true).optional() }),
    petitionsSchema,
    /** A question to the law. It is answered from a state that has at least the decree `seen`. */
    object({
      type: z.literal('inquiry'),
      id: numberSchema,
      level: z.enum(LEVELS),
      seen: numberSchema,
      /** The citizen has seen that decree itself. It was not only asked for it by its program, which may be ahead. */
      hasSeen: z.literal(true).optional(),
      left: leftSchema,
      /**
       * From version 2 on. If the answer says that more follows, the priest whose law answers keeps the state for the
       * next pages.
       */
      keep: z.literal(true).optional(),
      /**
       * Asks the state that was kept so: as of this decree, at this priest. A page of keys ends before it has more than
       * `room` bytes. Priests before 0.6 ignore that.
       */
      copy: object({ decree: numberSchema, by: nameSchema, room: numberSchema.optional() }).optional(),
      /** A priest that forwards it says which of its citizens asks, for their turns. Priests before 0.8 ignore that. */
      client: numberSchema.optional(),
      /**
       * A priest that forwards it names the ballot above which it has promised nothing. A citizen cannot give it,
       * and priests before 0.8 ignore it.
       */
      vouch: z.tuple([numberSchema, z.string()]).readonly().optional(),
      bytes: bytesSchema,
    }),
    inquiriesSchema,
    object({
      type: z.literal('status'),
      id: numberSchema,
      /** The answer has the last decrees as texts, unless rights are limited or the priest is older. */
      decrees: z.literal(true).optional(),
      /** The answer has a body with the priest's clients, from 0.8 on. A team gets its own, and at 0.8 none. */
      clients: clientsQuestionSchema().optional(),
      /** The answer has a body with the priest's samples instead. It needs the main secret, and version 5. */
      samples: z.literal(true).optional(),
      /** The status tells a team its rights, and the main secret `oldSecretClients`. Priests up to 0.8 drop this. */
      rights: z.literal(true).optional(),
    }),
    /**
     * From version 2 on. Follows what changes after the decree `after`. If that is null, or if the priest does not keep
     * the changes since then any more, it first sends the state. It begins once its law has the decrees `after` and
     * `seen`.
     */
    object({
      type: z.literal('watch'),
      id: numberSchema,
      topic: topicSchema(),
      after: numberSchema.nullable(),
      seen: numberSchema,
      /**
       * From version 4 on. The citizen wants each change, and has room for so many bytes of events. Without it the
       * priest sends as fast as the network takes it, and sends the state where that is cheaper.
       */
      room: numberSchema.optional(),
      /**
       * Makes it a reading of the history, which ends at this decree. Its events also have their causes, and without
       * `after` it begins at the oldest one. A priest before 0.7 ignores this, and names no `reach`.
       */
      upTo: numberSchema.optional(),
      /**
       * With `upTo`: the state after that decree is wanted. The priest sends the changes after a snapshot as `[key,
       * value, effect]`, and then that snapshot's keys in events with its decree. A priest before 0.8 ignores this, and
       * names no `past`.
       */
      past: z.literal(true).optional(),
      /** A check follows. Before its answer, a priest from 0.7 on says by `watching` how far this watch has got. */
      checks: z.literal(true).optional(),
      /** No majority has confirmed `seen`, so a priest without a vote refuses. Priests before 0.7 ignore it. */
      unconfirmed: z.literal(true).optional(),
      /** Its states and events may have attached texts. Priests before 0.7 ignore it. */
      attached: z.literal(true).optional(),
    }),
    /**
     * From version 4 on. The reader of a watch has room for so many more bytes. There is no reply. From the first one
     * with the id `ALL_WATCHES` on, the events and states of the whole connection need such room too.
     */
    object({ type: z.literal('more'), id: numberSchema, room: numberSchema }),
    /** Ends a watch. There is no reply, and events that were on their way still arrive. */
    object({ type: z.literal('unwatch'), id: numberSchema }),
    /**
     * Backups need feature level 3; a priest of an older release closes the connection. `save` becomes a decree, and
     * all priests save the state of the law as of that decree. The answer names it.
     */
    object({
      type: z.literal('save'),
      id: numberSchema,
      left: leftSchema,
      /** From feature level 6 on: puts a law of the user's own into this mode, which the answer repeats. */
      law: z.enum(['running', 'paused', 'paused briefly']).optional(),
    }),
    /**
     * Asks for a part of what was saved as of a decree. The answer has the bytes from `offset` on, and none at the end.
     * Where that is null, it has the beginning of the backup file, which comes before them.
     */
    object({
      type: z.literal('saved'),
      id: numberSchema,
      left: leftSchema,
      decree: numberSchema,
      offset: numberSchema.nullable(),
    }),
    /**
     * From version 3 on, at feature level 4. The president answers it like a linearizable inquiry, with a `RollAnswer`.
     * With `preside` it then hands over to that priest, if it is ready.
     */
    object({ type: z.literal('roll'), id: numberSchema, left: leftSchema, preside: nameSchema.optional() }),
    /**
     * Becomes the decree that wants these names on the roll, and has the same answer. If its `changedAt` is not the
     * number of that decree, it had no effect, because it did not follow the decree `after` or that one is not settled.
     */
    object({ type: z.literal('want'), id: numberSchema, left: leftSchema, after: numberSchema, names: wantedSchema }),
    /**
     * From version 5 on, at feature level 9. The president answers it like a linearizable inquiry, with all accounts.
     * With `change`, which is the text of a decree `account`, it becomes that decree. The answer is then empty unless
     * the decree has had its effect.
     */
    object({ type: z.literal('accounts'), id: numberSchema, left: leftSchema, change: z.string().optional() }),
  ])
type RequestHead = z.infer<ReturnType<typeof requestSchema>>

export const STATES = ['legislator', 'learner', 'catching up', 'readmitted'] as const

/**
 * Whether a priest's law answers. Only one that is `good` does; one that is `rebuilding` is being replayed from the
 * ledger.
 */
export const LAW_STATES = ['good', 'rebuilding', 'in doubt', 'not deterministic'] as const
export type LawState = (typeof LAW_STATES)[number]

/**
 * Whether a majority has saved the same state as a priest: `agreed`; `disputed` where no majority can agree on any
 * state; and `new` until enough priests have told.
 */
export const SNAPSHOT_STATES = ['new', 'agreed', 'disputed'] as const

/** From this `usedPercent` on, the store counts as nearly full: priests and commands warn. */
export const STORE_WARN_PERCENT = 80

const makeStatusSchema = () =>
  object({
    name: nameSchema,
    incarnation: z.number().int().min(1),
    url: z.string(),
    present: z.boolean(),
    role: z.enum(['legislator', 'learner']),
    /** A learner first catches up, then is readmitted, and votes again once its readmission is in force. */
    state: z.enum(STATES),
    /** Why it is a learner, or has not been founded; null for a legislator. */
    why: z.string().nullable(),
    president: z.string().nullable(),
    ballot: z.tuple([z.number(), z.string()]).nullable(),
    /**
     * The highest ballot that it has promised on disk; null for none. It is missing until its ledger is open. Priests
     * up to 0.10 tell neither this nor the next two.
     */
    promised: z.tuple([z.number(), z.string()]).nullable().optional(),
    /** Only from the president: the legislators on whose LastVotes it proposes, named as in ballots. */
    quorum: z.array(z.string()).optional(),
    /** Only from the president: the decree that has passed last in its ballot, and the first majority that voted. */
    lastPassed: object({ decree: numberSchema, voters: z.array(z.string()) }).optional(),
    passed: numberSchema,
    applied: numberSchema,
    /**
     * Digests of the decrees up to `applied`, and of the law's answers to them. Two priests whose digests differ at the
     * same decree hold different decrees or states. Null while the priest has no law.
     */
    law: object({ state: z.enum(LAW_STATES), decrees: digestSchema, answers: digestSchema }).nullable(),
    /** Named only with a law of the user's own. The last three are for one of `defineLaw`. */
    ownLaw: object({
      isPaused: z.boolean(),
      /** Why it carries out no more decrees, and what to do; null while it does. */
      halted: z.string().nullable(),
      /** A start checks the answers up to this decree. */
      boundTo: numberSchema,
      /** It has missed the last change of the law, so its answers wait until a majority has confirmed them. */
      isUnproven: z.boolean().optional(),
      /** Its answers differ from those of another priest, and wait until a majority has confirmed them. */
      isDisputed: z.boolean().optional(),
      /** The revision of this priest's law, and that of the state. Both are missing while both are 1. */
      revision: numberSchema.optional(),
      revisionInForce: numberSchema.optional(),
      /** Why this priest, as president, would not migrate the state now. */
      obstacle: z.string().optional(),
      /** The commands that this priest has. */
      commands: z.array(z.string()).optional(),
      inForce: z.array(z.string()).optional(),
      memory: object({
        keys: numberSchema,
        usedBytes: numberSchema,
        limitBytes: numberSchema,
        usedPercent: numberSchema,
      }).optional(),
    }).optional(),
    /** The feature level of the parliament. A priest of the first release does not name it. */
    level: numberSchema.optional(),
    /** The highest feature level that the program of this priest supports; not named by the first release either. */
    latestLevel: numberSchema.optional(),
    /** The level above which this priest lets no parliament rise; named only where it was given one. */
    holdLevel: numberSchema.optional(),
    lag: numberSchema,
    /** The first decree that the ledger still has. Older releases do not name it, nor the last snapshot. */
    keptFrom: numberSchema.optional(),
    /** The oldest decree whose changes this priest can tell. Only a priest with keys names it, from 0.6 on. */
    historyFrom: numberSchema.optional(),
    /** The first date in that history, in ISO 8601. It is missing while none is known, and before 0.7. */
    historySince: z.string().optional(),
    snapshot: object({ decree: numberSchema, bytes: numberSchema, state: z.enum(SNAPSHOT_STATES) })
      .nullable()
      .optional(),
    /**
     * Only while the priest gets its state, and not up to 0.9. `done` and `of` are bytes of a snapshot, or decrees for
     * `replaying`.
     */
    progress: object({
      step: z.enum(['receiving', 'loading', 'replaying']),
      done: numberSchema,
      of: numberSchema,
    }).optional(),
    /**
     * How full the built-in key-value store is. `limitBytes` is null where no memory limit is set; `usedPercent` is
     * then of the limits for keys and characters. A priest with another law, or of an older release, names none.
     */
    store: object({
      keys: numberSchema,
      usedBytes: numberSchema,
      limitBytes: numberSchema.nullable(),
      usedPercent: numberSchema,
      /** The prefixes that have a memory limit, if any has. An entry of the rights gets those that it may read. */
      prefixes: z
        .array(
          object({ prefix: z.string(), usedBytes: numberSchema, limitBytes: numberSchema, usedPercent: numberSchema }),
        )
        .optional(),
    }).optional(),
    /** Its synced ledger has all decrees up to here. Older releases tell neither this nor the next two. */
    held: numberSchema.optional(),
    /** The roll in force, and whom this priest hears vote. */
    seats: z.array(object({ name: nameSchema, present: z.boolean() })).optional(),
    /** On the disk of the ledger, as it was read within the last second. Not every disk tells it. */
    diskFreeBytes: numberSchema.optional(),
    /** The roll as of `applied`. Older releases do not name it, nor does a priest without a law. */
    roll: makeRollStateSchema().optional(),
    /**
     * How many connections to this priest rest on another main secret than its own, also through an account. While
     * there are any, the old secret is still needed. Priests without a secret and older ones leave it out.
     */
    onOtherSecrets: numberSchema.optional(),
    /**
     * During a change of the main secret, how many other programs are connected with that of `accepted-old`, also
     * through an account. Only commands and the console ask for it, and priests up to 0.9 do not tell it.
     */
    oldSecretClients: numberSchema.optional(),
    /** True while a file with its secrets, rights or certificates cannot be used, so that its next start would fail. */
    unusableFiles: z.boolean().optional(),
    /** The entry of the rights whose secret the citizen has. `law` is null for it, since digests can betray values. */
    entry: z.string().optional(),
    /** What that entry or account may do, if it has asked. `read` includes `write`, and only accounts have limits. */
    rights: object({
      isAccount: z.boolean(),
      read: z.array(z.string()),
      write: z.array(z.string()),
      rate: numberSchema.nullable(),
      bandwidth: numberSchema.nullable(),
    }).optional(),
    /** Equal at priests whose rights files have the same entries and secrets. Only the main secret is told it. */
    rightsDigest: z.string().optional(),
    ledgerBytes: numberSchema,
    rss: numberSchema,
    /** How much data its heap can keep before the process ends. Older releases do not name it. */
    heapLimitBytes: numberSchema.optional(),
    /** The largest store that its heap and container can hold. Named only while the store's limit is above that. */
    safeLimitBytes: numberSchema.optional(),
    /** The version of its program. Priests before 0.7 tell neither this nor the next three. */
    release: z.string().optional(),
    /** Null before the founding. */
    parliament: parliamentSchema.nullable().optional(),
    /** Whether it is meant to stay a learner. */
    noSeat: z.boolean().optional(),
    /** When its certificate or an authority ends, in ISO 8601. Only a priest with TLS names it. */
    certificateEndsAt: z.string().optional(),
    /** True if it should preside only when no other priest can. */
    lastResort: z.boolean().optional(),
    pid: z.number().int(),
  })

/** What a priest tells of itself: one line of `parliament status`. */
export const statusSchema = /* @__PURE__ */ makeStatusSchema()
export type PriestStatus = z.infer<typeof statusSchema>

/**
 * Answers of the law of the priest `by`. `decrees`: the number of the petition's decree, or of the last decree that
 * the law had executed when it answered an inquiry.
 */
const answersSchema = withoutEval(() =>
  object({
    type: z.literal('answers'),
    parliament: parliamentSchema,
    by: nameSchema,
    ids: columnOfNumbersSchema,
    decrees: columnOfNumbersSchema,
    bytes: columnOfNumbersSchema,
  }).refine(({ ids, decrees, bytes }) => haveOneLength(ids, decrees, bytes), LENGTHS_DIFFER),
)

/** Each body has all changes of one decree that concern the watch with this id. */
const eventsSchema = withoutEval(() =>
  object({
    type: z.literal('events'),
    ids: columnOfNumbersSchema,
    decrees: columnOfNumbersSchema,
    bytes: columnOfNumbersSchema,
  }).refine(({ ids, decrees, bytes }) => haveOneLength(ids, decrees, bytes), LENGTHS_DIFFER),
)

const replySchema = () =>
  z.discriminatedUnion('type', [
    /**
     * The answer to a hello. `priests`: the address of each priest for citizens. `president`: whom this priest follows.
     * From version 3 on it is sent again whenever addresses or seats change.
     */
    object({
      type: z.literal('welcome'),
      version: z.number().int(),
      parliament: parliamentSchema.nullable(),
      name: nameSchema,
      president: nameSchema.nullable(),
      priests: recordSchema(z.string()),
      /** It has the built-in law, and takes bodies with attached texts at any feature level. */
      attached: z.literal(true).optional(),
      /** The feature level that its law has reached, from 9 on. The welcome is sent again when that rises. */
      level: numberSchema.optional(),
      /** It is far away or weak, so its citizens should go elsewhere unless it presides. */
      lastResort: z.literal(true).optional(),
    }),
    answersSchema,
    object({
      type: z.literal('error'),
      id: numberSchema,
      code: z.enum(Object.keys(ERROR_CODES) as [keyof typeof ERROR_CODES]),
      message: z.string(),
      outcome: z.enum(['none', 'unknown']),
    }),
    object({
      type: z.literal('status'),
      id: numberSchema,
      status: rareSchema(makeStatusSchema),
      decrees: z.array(z.tuple([numberSchema, z.string()])).optional(),
      /** Of a body with its clients or samples, which could be longer than a head may be. */
      bytes: bytesSchema.optional(),
    }),
    /** A watch begins after this decree, as its citizen has asked. One that is behind is also told its progress so. */
    object({
      type: z.literal('watching'),
      id: numberSchema,
      decree: numberSchema,
      /** In the first reply to a reading of the history: `historyFrom` and `historySince` of the status. */
      reach: object({ from: numberSchema, since: z.string().nullable() }).optional(),
      /**
       * In the first reply to a reading of the past: the decree of the snapshot, or 0 for the empty state, and the
       * oldest decree before which this priest can tell the state.
       */
      past: object({ base: numberSchema, oldest: numberSchema.nullable() }).optional(),
      /** A reading of the past is complete. */
      isLast: z.literal(true).optional(),
    }),
    /**
     * What a watch is about, as of this decree: the law's answer to the question for it. The first reply to a watch
     * without `after`. Later it means that changes were left out; with `lacks`, that another priest may have them.
     */
    object({
      type: z.literal('state'),
      id: numberSchema,
      decree: numberSchema,
      lacks: z.literal(true).optional(),
      /** For a reading of the history: the changes were not cut, but the disk cannot give them. 0.7 does not say so. */
      isDamaged: z.literal(true).optional(),
      /** It would have fitted into one page, but not into the window. The citizen makes one event of its parts. */
      isSplit: z.literal(true).optional(),
      bytes: bytesSchema,
    }),
    eventsSchema,
    /**
     * All events up to this decree were sent, for each watch of this connection that has begun and is not named in
     * `behind`. A priest that hears no president does not say so.
     */
    object({ type: z.literal('seen'), decree: numberSchema, behind: z.array(numberSchema).optional() }),
  ])
type ReplyHead = z.infer<ReturnType<typeof replySchema>>

/** A decree for the law. */
export interface Petition {
  readonly type: 'petition'
  readonly id: number
  readonly session: number
  readonly seq: number
  readonly acked: number
  readonly left: number
  readonly body: Uint8Array
}

/** The answer of the law to a petition or an inquiry. */
export interface Answer {
  readonly type: 'answer'
  readonly id: number
  readonly parliament: string
  readonly decree: number
  readonly by: z.infer<typeof nameSchema>
  readonly body: Uint8Array
}

/** What one decree has changed for one watch. */
export interface WatchEvent {
  readonly type: 'event'
  readonly id: number
  readonly decree: number
  readonly body: Uint8Array
}

type StateHead = Extract<ReplyHead, { type: 'state' }>
type State = Omit<StateHead, 'bytes'> & { readonly body: Uint8Array }
type Status = Omit<Extract<ReplyHead, { type: 'status' }>, 'bytes'>
type StatusWithBody = Status & { readonly body: Uint8Array }
type InquiryHead = Extract<RequestHead, { type: 'inquiry' }>
type Inquiry = Omit<InquiryHead, 'bytes'> & { readonly body: Uint8Array }
/** What a citizen asks for, with its body. */
export type CitizenRequest = Petition | Inquiry | Exclude<RequestHead, { type: 'petitions' | 'inquiry' | 'inquiries' }>
/** What a citizen is answered, with its body. */
export type CitizenReply =
  | Answer
  | WatchEvent
  | State
  | Status
  | StatusWithBody
  | Exclude<ReplyHead, { type: 'answers' | 'events' | 'state' | 'status' }>

const requestHeads = new HeadCodec(requestSchema, [petitionsSchema, inquiriesSchema], 'request of a citizen')
const replyHeads = new HeadCodec(replySchema, [answersSchema, eventsSchema], 'reply of a priest')

/** @param version of the messages that the receiver speaks; by default the first one */
export function encodeRequests(requests: readonly CitizenRequest[], version = 1): FrameParts {
  const heads: RequestHead[] = []
  for (const request of requests) {
    if (request.type === 'petition') addPetition(heads, request)
    else if (request.type === 'inquiry') addInquiry(heads, request, version)
    else heads.push(request)
  }
  return encodeFrameAround(requestHeads.write(heads), bodiesOf(requests))
}

export function encodeReplies(replies: readonly CitizenReply[]): FrameParts {
  const heads: ReplyHead[] = []
  for (const reply of replies) {
    if (reply.type === 'answer') addAnswer(heads, reply)
    else if (reply.type === 'event') addEvent(heads, reply)
    else if (reply.type === 'state') heads.push(headOf(reply))
    else heads.push('body' in reply ? headOf(reply) : reply)
  }
  return encodeFrameOf(replyHeads.write(heads), bodiesOf(replies))
}

// A message joins the last head if it has the rest of that head in common with those before it.

function addPetition(heads: RequestHead[], { id, session, seq, acked, left, body }: Petition): void {
  const last = heads.at(-1)
  if (last?.type === 'petitions' && last.session === session && last.acked === acked && last.left === left) {
    last.ids.push(id)
    last.seqs.push(seq)
    last.bytes.push(body.length)
  } else heads.push({ type: 'petitions', session, acked, left, ids: [id], seqs: [seq], bytes: [body.length] })
}

function addInquiry(heads: RequestHead[], inquiry: Inquiry, version: number): void {
  const { id, level, seen, hasSeen, left, body } = inquiry
  const last = heads.at(-1)
  const isAlike =
    last?.type === 'inquiries' &&
    last.level === level &&
    last.seen === seen &&
    last.hasSeen === hasSeen &&
    last.left === left
  if (version < INQUIRIES_VERSION || inquiry.keep || inquiry.copy) heads.push(headOf(inquiry))
  else if (isAlike) {
    last.ids.push(id)
    last.bytes.push(body.length)
  } else heads.push({ type: 'inquiries', level, seen, hasSeen, left, ids: [id], bytes: [body.length] })
}

function addAnswer(heads: ReplyHead[], { id, parliament, decree, by, body }: Answer): void {
  const last = heads.at(-1)
  if (last?.type === 'answers' && last.parliament === parliament && last.by === by) {
    last.ids.push(id)
    last.decrees.push(decree)
    last.bytes.push(body.length)
  } else heads.push({ type: 'answers', parliament, by, ids: [id], decrees: [decree], bytes: [body.length] })
}

function addEvent(heads: ReplyHead[], { id, decree, body }: WatchEvent): void {
  const last = heads.at(-1)
  if (last?.type === 'events') {
    last.ids.push(id)
    last.decrees.push(decree)
    last.bytes.push(body.length)
  } else heads.push({ type: 'events', ids: [id], decrees: [decree], bytes: [body.length] })
}

const headOf = <M extends Inquiry | State | StatusWithBody>({ body, ...head }: M) => ({
  ...head,
  bytes: body.length,
})

function bodiesOf(messages: readonly (CitizenRequest | CitizenReply)[]): Uint8Array[] {
  const bodies: Uint8Array[] = []
  for (const message of messages) if ('body' in message) bodies.push(message.body)
  return bodies
}

/**
 * @throws BadFrame when the heads stand for more messages than a frame may have, or the bodies are longer than they
 * say
 */
function checked<M>(messages: M[], reader: BodySplitter): M[] {
  if (messages.length > MESSAGES_MAX) throw new BadFrame(`the frame has over ${MESSAGES_MAX} messages`)
  reader.end()
  return messages
}

/** The id of a session, as the body of the answer to the request that opened it: a decimal number in ASCII. */
export const encodeSessionId = (id: number): Uint8Array => utf8(String(id))

/** @returns null for an empty body: the session has only the number of its decree */
export function decodeSessionId(body: Uint8Array): number | null {
  const text = textOf(body)
  return /^[1-9]\d{0,15}$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : null
}

/** @throws BadFrame */
export function decodeRequests(frame: Uint8Array): CitizenRequest[] {
  const end = headEnd(frame)
  const reader = new BodySplitter(frame, end)
  const requests: CitizenRequest[] = []
  for (const head of requestHeads.read(frame, end)) {
    switch (head.type) {
      case 'petitions': {
        const { session, acked, left, ids, seqs } = head
        for (let i = 0; i < ids.length && requests.length <= MESSAGES_MAX; i++) {
          const body = reader.take(head.bytes[i] ?? 0)
          requests.push({ type: 'petition', id: ids[i] ?? 0, session, seq: seqs[i] ?? 0, acked, left, body })
        }
        break
      }
      case 'inquiries': {
        const { level, seen, hasSeen, left, ids } = head
        for (let i = 0; i < ids.length && requests.length <= MESSAGES_MAX; i++) {
          const body = reader.take(head.bytes[i] ?? 0)
          requests.push({ type: 'inquiry', id: ids[i] ?? 0, level, seen, hasSeen, left, body })
        }
        break
      }
      case 'inquiry': {
        const { bytes: length, ...rest } = head
        requests.push({ ...rest, body: reader.take(length) })
        break
      }
      default:
        requests.push(head)
    }
  }
  return checked(requests, reader)
}

/** @throws BadFrame */
export function decodeReplies(frame: Uint8Array): CitizenReply[] {
  const end = headEnd(frame)
  const reader = new BodySplitter(frame, end)
  const replies: CitizenReply[] = []
  for (const head of replyHeads.read(frame, end)) {
    if (head.type === 'state') {
      const { bytes: length, ...rest } = head
      replies.push({ ...rest, body: reader.take(length) })
      continue
    }
    if (head.type === 'status') {
      const { bytes: length, ...rest } = head
      replies.push(length === undefined ? rest : { ...rest, body: reader.take(length) })
      continue
    }
    if (head.type !== 'answers' && head.type !== 'events') {
      replies.push(head)
      continue
    }
    const { ids, decrees } = head
    for (let i = 0; i < ids.length && replies.length <= MESSAGES_MAX; i++) {
      const id = ids[i] ?? 0
      const decree = decrees[i] ?? 0
      const body = reader.take(head.bytes[i] ?? 0)
      if (head.type === 'events') replies.push({ type: 'event', id, decree, body })
      else replies.push({ type: 'answer', id, parliament: head.parliament, decree, by: head.by, body })
    }
  }
  return checked(replies, reader)
}
