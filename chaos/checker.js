import { keyIsLinearizable } from '../packages/simulator/src/checkers/linearizability.ts'
import { callText } from '../packages/simulator/src/world/history.ts'
import { isInquiry, replyOf } from './history.js'

/**
 * Decides whether a run was correct: whether the answers are linearizable, all ledgers hold the same decrees, and the
 * ledgers agree with the answers.
 *
 * @typedef {import('./history.js').Call} Call
 * @typedef {import('./history.js').Reply} Reply
 * @typedef {import('./ledgers.js').Ledger} Ledger
 * @typedef {import('./ledgers.js').Body} Body
 */

/** How many calls are shown for a history that is not linearizable. */
const SHOWN_CALLS = 12

/**
 * @param {readonly Call[]} calls
 * @param {readonly Ledger[]} ledgers may be empty. Only a ledger from which nothing was cut can be compared with all
 *   answers
 * @returns {string[]} one sentence for each error
 */
export function errorsIn(calls, ledgers) {
  const whole = ledgers.find(({ keptFrom }) => keptFrom === 1)
  return [
    ...linearizabilityErrors(calls),
    ...versionErrors(calls),
    ...ledgerErrors(ledgers),
    ...(whole === undefined ? [] : answerErrors(calls, whole)),
  ]
}

/** Checks each key on its own, by the answers alone. @param {readonly Call[]} calls @returns {string[]} */
function linearizabilityErrors(calls) {
  return [...callsByKey(calls)].flatMap(([key, list]) => {
    const result = linearizable(list)
    if (result === 'yes') return []
    if (result === 'undecided') return [`Whether the history of ${key} is linearizable could not be decided.`]
    return [
      `The history of ${key} is not linearizable. The last of these calls contradicts the others:\n${evidence(list)}`,
    ]
  })
}

/**
 * A value has the version that its writer was told. It has another one if the petition was executed once more.
 * @param {readonly Call[]} calls
 * @returns {string[]}
 */
function versionErrors(calls) {
  const written = new Map()
  for (const call of calls) {
    const { kind, token } = call.wish
    const reply = replyOf(call)
    if (reply !== null && (kind === 'put' || (kind === 'cas' && reply.changed))) written.set(token, reply.decree)
  }
  return calls.flatMap((call) => {
    const { value, version } = replyOf(call) ?? {}
    const decree = written.get(value)
    if (decree === undefined || version === decree) return []
    return [`${textOf(call)} was answered "${value}" with version ${version}, but decree ${decree} wrote it.`]
  })
}

const linearizable = (calls) => keyIsLinearizable(calls, new Map())

/**
 * The first call whose end makes the history wrong, and those before it. It is found by bisection: if the beginning of
 * a history is not linearizable, no continuation of it is.
 */
function evidence(calls) {
  const ends = calls.flatMap(({ ended }) => ended?.at ?? []).sort((a, b) => a - b)
  let low = 0
  let high = ends.length - 1
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (linearizable(callsUntil(calls, ends[middle])) === 'no') high = middle
    else low = middle + 1
  }
  return callsUntil(calls, ends[high])
    .toSorted((a, b) => (a.ended?.at ?? Number.POSITIVE_INFINITY) - (b.ended?.at ?? Number.POSITIVE_INFINITY))
    .filter(({ ended }) => ended !== null)
    .slice(-SHOWN_CALLS)
    .map(callText)
    .join('\n')
}

/** The calls as they stood at a moment. @returns {Call[]} */
const callsUntil = (calls, moment) =>
  calls
    .filter(({ began }) => began <= moment)
    .map((call) => (call.ended !== null && call.ended.at <= moment ? call : { ...call, ended: null }))

/** @returns {Map<string, Call[]>} */
function callsByKey(calls) {
  const keys = new Map()
  for (const call of calls) {
    const list = keys.get(call.wish.key)
    if (list === undefined) keys.set(call.wish.key, [call])
    else list.push(call)
  }
  return keys
}

/**
 * Checks ledgers that should all hold the same: numbers without gaps, all of them passed, and equal decrees.
 *
 * @param {readonly Ledger[]} ledgers
 * @returns {string[]}
 */
function ledgerErrors(ledgers) {
  return [...ledgers.flatMap(errorsOfOne), ...ledgers.slice(1).flatMap((ledger) => differences(ledgers[0], ledger))]
}

/** @param {Ledger} ledger */
function errorsOfOne({ name, passedTo, keptFrom, decrees }) {
  const errors = []
  const gap = decrees.findIndex(({ decree }, index) => decree !== keptFrom + index)
  if (gap >= 0)
    errors.push(`${name}'s ledger has decree ${decrees[gap].decree} in the place of decree ${keptFrom + gap}.`)
  const heldTo = keptFrom + decrees.length - 1
  if (heldTo < passedTo)
    errors.push(`${name}'s ledger says that ${passedTo} decrees have passed, but ends with decree ${heldTo}.`)
  const open = decrees.find(({ decree, passed }) => decree <= passedTo && !passed)
  if (open !== undefined) errors.push(`${name}'s ledger does not know that decree ${open.decree} has passed.`)
  return errors
}

/** @param {Ledger} first @param {Ledger} other */
function differences(first, other) {
  const both = `${first.name} and ${other.name}`
  const errors = []
  if (first.parliament !== other.parliament) errors.push(`${both} belong to different parliaments.`)
  if (first.passedTo !== other.passedTo)
    errors.push(`${both} know of different numbers of passed decrees: ${first.passedTo} and ${other.passedTo}.`)
  for (const { decree, value, passed } of first.decrees) {
    const theirs = other.decrees[decree - other.keptFrom]
    if (!passed || theirs === undefined || !theirs.passed) continue
    if (JSON.stringify(theirs.value) !== JSON.stringify(value)) errors.push(`${both} differ at decree ${decree}.`)
  }
  return errors
}

/**
 * Checks the answers against a ledger: an answer that the ledger contradicts, a petition that was lost, or executed
 * twice, or executed although its citizen was told that it had failed, and a call that took effect before one that had
 * ended before it began.
 *
 * Decree numbers give the order in which the calls took effect. A read comes directly after the last decree that its
 * answer includes. If each answer is right in this order, and the order agrees with real time, the history is
 * linearizable.
 *
 * @param {readonly Call[]} calls
 * @param {Ledger} ledger
 * @returns {string[]}
 */
function answerErrors(calls, ledger) {
  const model = new KeyValueModel(ledger)
  const errorsOf = (call) =>
    isInquiry(call)
      ? readErrors(call, model)
      : call.wish.kind === 'delete'
        ? deleteErrors(call, model)
        : writeErrors(call, model)
  return [...calls.flatMap(errorsOf), ...deleteCountErrors(calls, model), ...orderErrors(calls, model)]
}

/**
 * Puts and swaps write a value of their own, by which they are found in the ledger.
 * @param {Call} call
 * @param {KeyValueModel} model
 */
function writeErrors(call, model) {
  const { wish, ended } = call
  const [execution, second] = model.byValue.get(wish.token) ?? []
  const what = textOf(call)
  if (second !== undefined) return [`${what} was executed twice, by decrees ${execution.decree} and ${second.decree}.`]
  if (ended?.how.kind === 'none' && execution !== undefined)
    return [`${what} was reported as failed (${ended.how.error.code}), but decree ${execution.decree} executed it.`]
  const reply = replyOf(call)
  if (reply === null) return []
  if (execution === undefined) return [`${what} was acknowledged as decree ${reply.decree}, but no ledger has it.`]
  return replyErrors(what, wish, execution, reply)
}

/** A delete writes no value, so it is found by its number. @param {Call} call @param {KeyValueModel} model */
function deleteErrors(call, model) {
  const reply = replyOf(call)
  if (reply === null) return []
  const execution = model.executions.get(reply.decree)
  if (execution === undefined)
    return [`${textOf(call)} was acknowledged as decree ${reply.decree}, but no ledger has it.`]
  return replyErrors(textOf(call), call.wish, execution, reply)
}

/**
 * No more deletes are executed than were asked for, and each has a decree of its own.
 * @param {readonly Call[]} calls
 */
function deleteCountErrors(calls, model) {
  const deletes = calls.filter(({ wish }) => wish.kind === 'delete')
  const numbers = deletes.flatMap((call) => replyOf(call)?.decree ?? [])
  const errors = []
  if (new Set(numbers).size < numbers.length) errors.push('Two deletes were acknowledged with the same decree.')
  const possible = deletes.filter(({ ended }) => ended?.how.kind !== 'none').length
  const executed = [...model.executions.values()].filter(({ body }) => body.op === 'delete').length
  if (executed > possible) errors.push(`${executed} deletes were executed, but at most ${possible} were asked for.`)
  return errors
}

function replyErrors(what, wish, execution, reply) {
  const { decree, body } = execution
  const errors = []
  if (!isSame(body, bodyOf(wish))) errors.push(`${what} is another petition in decree ${decree}.`)
  if (!isSame(execution.reply, reply))
    errors.push(
      `${what} was answered ${JSON.stringify(reply)}, but decree ${decree} results in ${JSON.stringify(execution.reply)}.`,
    )
  return errors
}

function bodyOf({ kind: op, key, token, expected, ifVersion }) {
  if (op === 'put') return { op, key, value: token }
  if (op === 'delete') return { op, key }
  const condition = expected === null ? { ifAbsent: true } : ifVersion === null ? { if: expected } : { ifVersion }
  return { op, key, to: token, ...condition }
}

/** @param {Call} call @param {KeyValueModel} model */
function readErrors(call, model) {
  const reply = replyOf(call)
  if (reply === null) return []
  const { decree, value, version } = reply
  const what = `${textOf(call)} by ${call.by}`
  if (decree < call.seen)
    return [`${what} was answered as of decree ${decree}, but this citizen had already seen decree ${call.seen}.`]
  const entry = model.entryAsOf(call.wish.key, decree)
  if (isSame(entry, { value, version })) return []
  return [
    `${what} was answered ${JSON.stringify({ value, version })}, but as of decree ${decree} it is ${JSON.stringify(entry)}.`,
  ]
}

/**
 * A write has a higher number than everything that ended before it began, and a read at least the same. Reads at level
 * `local` do not promise this.
 *
 * @param {readonly Call[]} calls
 * @param {KeyValueModel} model
 */
function orderErrors(calls, model) {
  const numbered = calls.flatMap((call) => {
    if (call.wish.level === 'local') return []
    const number = replyOf(call)?.decree ?? model.byValue.get(call.wish.token)?.[0]?.decree
    return number === undefined ? [] : [{ call, number }]
  })
  const byBeginning = numbered.toSorted((a, b) => a.call.began - b.call.began)
  const byEnd = numbered.filter(({ call }) => replyOf(call) !== null).sort((a, b) => a.call.ended.at - b.call.ended.at)
  const errors = []
  let highestEnded = 0
  let next = 0
  for (const { call, number } of byBeginning) {
    for (; next < byEnd.length && byEnd[next].call.ended.at < call.began; next++)
      highestEnded = Math.max(highestEnded, byEnd[next].number)
    const lowest = isInquiry(call) ? highestEnded : highestEnded + 1
    if (number < lowest)
      errors.push(`${textOf(call)} has number ${number}, but began after a call with number ${highestEnded} had ended.`)
  }
  return errors
}

const textOf = ({ wish: { kind, key, token } }) => [kind, key, token].filter((word) => word !== undefined).join(' ')

/** Whether two objects have the same fields with the same values, in any order. */
function isSame(a, b) {
  const keys = Object.keys(a)
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key])
}

/**
 * @typedef {{ value: string | null, version: number | null }} Entry the state of a key; both are null if it is absent
 * @typedef {{ decree: number, body: Body, reply: Reply }} Execution a petition that was executed, and the right answer
 */

/** @type {Entry} */
const ABSENT = { value: null, version: null }

/**
 * The key-value store and its sessions in their simplest form, built from a ledger. It shares no code with the product,
 * so that a bug there shows as a difference.
 */
export class KeyValueModel {
  /** @type {Map<number, Execution>} by decree number */
  executions = new Map()
  /** @type {Map<string, Execution[]>} by the value that the petition writes */
  byValue = new Map()
  /** How many petitions are in the ledger again, because a citizen sent them twice. They are executed only once. */
  repeats = 0
  /** @type {Map<string, { decree: number, entry: Entry }[]>} all states of a key, in order */
  #states = new Map()

  /** @param {Ledger} ledger */
  constructor({ decrees }) {
    /** @type {Map<number, { acked: number, executed: Set<number>, voided: Set<number> }>} */
    const sessions = new Map()
    const newSession = () => ({ acked: 0, executed: new Set(), voided: new Set() })
    for (const { decree, value: envelope } of decrees) {
      if (envelope === null || envelope.body.op === 'inquire') continue
      const { session, seq, acked, earlier = [], body } = envelope
      if (body.op === 'session') sessions.set(body.id ?? decree, newSession())
      // Offered sessions have the ids below 2^52, and are opened by their first petition.
      if (session !== null && session < 2 ** 52) sessions.getOrInsertComputed(session, newSession)
      const memory = sessions.get(session)
      if (memory === undefined) continue
      memory.acked = Math.max(memory.acked, acked)
      for (const voided of body.seqs ?? []) memory.voided.add(voided)
      const isPast = (one) => one <= memory.acked || memory.executed.has(one)
      if (isPast(seq)) this.repeats += 1
      if (isPast(seq) || memory.voided.has(seq) || !earlier.every(isPast)) continue
      memory.executed.add(seq)
      this.#execute(decree, body)
    }
  }

  /** The state of a key after a decree. @returns {Entry} */
  entryAsOf(key, decree) {
    return this.#states.get(key)?.findLast((state) => state.decree <= decree)?.entry ?? ABSENT
  }

  /** @param {Body} body */
  #execute(decree, body) {
    const { op, key } = body
    const before = this.#states.get(key)?.at(-1)?.entry ?? ABSENT
    const changed = op === 'cas' ? matches(body, before) : op === 'put' || before.value !== null
    const written = op === 'put' ? body.value : op === 'cas' ? body.to : null
    const after = !changed ? before : written === null ? ABSENT : { value: written, version: decree }
    const reply =
      op === 'put' ? { decree, version: decree } : op === 'cas' ? { decree, changed, ...after } : { decree, changed }
    const execution = { decree, body, reply }
    this.executions.set(decree, execution)
    if (written !== null) this.byValue.set(written, [...(this.byValue.get(written) ?? []), execution])
    if (!changed) return
    const states = this.#states.get(key) ?? []
    states.push({ decree, entry: after })
    this.#states.set(key, states)
  }
}

/** Whether the condition of a `cas` holds. @param {Body} body @param {Entry} before */
function matches(body, before) {
  if (body.if !== undefined) return before.value === body.if
  return body.ifVersion === undefined ? before.value === null : before.version === body.ifVersion
}
