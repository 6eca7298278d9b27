import { errorsIn } from './checker.js'
import { isInquiry, replyOf } from './history.js'

/**
 * Tests the checker with the run's own data: plants one error after the other into a copy of calls and ledgers that
 * were just found correct, and reports those that the checker does not find.
 *
 * @typedef {import('./history.js').Call} Call
 * @typedef {import('./ledgers.js').Ledger} Ledger
 * @typedef {{ calls: Call[], ledgers: Ledger[] }} Run
 * @typedef {Record<string, (run: Run) => void>} PlantedErrors
 */

/** Only the first decrees and ledgers are used, so that checking each copy is quick. */
const DECREES = 1_500
const LEDGERS = 3

/** Errors that are found with the ledgers. @type {PlantedErrors} */
const LEDGER_ERRORS = {
  'an acknowledged decree that no ledger holds': ({ calls, ledgers }) => {
    const { decree } = replyOf(answered(calls, 'put'))
    for (const { decrees } of ledgers) decrees[decree - 1].value = null
  },
  'an acknowledged delete that no ledger holds': ({ calls, ledgers }) => {
    const { decree } = replyOf(answered(calls, 'delete'))
    for (const { decrees } of ledgers) decrees[decree - 1].value = null
  },
  'a decree that is missing in one ledger': ({ ledgers }) => ledgers[1].decrees.splice(middle(ledgers[1]), 1),
  'a ledger that ends early': ({ ledgers }) => ledgers[2].decrees.splice(middle(ledgers[2])),
  'a ledger with a different decree': ({ ledgers }) => {
    const { decrees } = ledgers[2]
    const petition = decrees.find(({ value }) => value?.body.op === 'put')
    petition.value.body.value = 'another'
  },
  'a decree that one ledger does not know to have passed': ({ ledgers }) => {
    ledgers[1].decrees[middle(ledgers[1])].passed = false
  },
  'a petition that was executed twice': ({ calls, ledgers }) => {
    const { decree } = replyOf(answered(calls, 'put'))
    for (const ledger of ledgers) {
      const { value } = ledger.decrees[decree - 1]
      ledger.passedTo += 1
      const again = { ...value, seq: value.seq + 1_000_000, acked: 0 }
      ledger.decrees.push({ decree: ledger.passedTo, ballot: null, value: again, passed: true })
    }
  },
  'a petition that was executed, but reported as failed': ({ calls }) => {
    answered(calls, 'put').ended.how = { kind: 'none', error: { code: 'NO_MAJORITY', message: '' } }
  },
  'an answer that is older than what its citizen had seen': ({ calls }) => {
    const get = answered(calls, 'get')
    get.seen = replyOf(get).decree + 1
  },
  'a petition that took effect before it began': ({ calls }) => {
    const put = answered(calls, 'put')
    const later = calls.find((call) => replyOf(call)?.decree > replyOf(put).decree && call.wish.level !== 'local')
    put.began = later.ended.at + 1
    put.ended.at = put.began + 1
  },
}

/** Errors that are found by the answers alone. The tests of the simulator's checker have more. @type {PlantedErrors} */
const ANSWER_ERRORS = {
  'a stale answer': ({ calls }) => {
    const get = lateRead(calls)
    const { key } = get.wish
    const early = calls.find((call) => call.wish.kind === 'put' && call.wish.key === key && replyOf(call) !== null)
    changeReply(get, { value: early.wish.token })
  },
  'a value that nobody wrote': ({ calls }) => changeReply(lateRead(calls), { value: 'another' }),
  'a value of a petition that was reported as failed': ({ calls }) => {
    const value = replyOf(lateRead(calls)).value
    const writer = calls.find(({ wish }) => wish.token === value)
    writer.ended.how = { kind: 'none', error: { code: 'NO_MAJORITY', message: '' } }
  },
  'a value that the state of a priest has lost': ({ calls }) => {
    const { wish } = calls.find((call) => call.wish.key.startsWith('lasting') && replyOf(call) !== null)
    const at = calls.reduce((last, call) => Math.max(last, call.began, call.ended?.at ?? 0), 0)
    const reply = { decree: DECREES, value: null, version: null }
    const get = { kind: /** @type {const} */ ('get'), key: wish.key, level: /** @type {const} */ ('final') }
    const ended = { at: at + 2, ms: 0, how: { kind: /** @type {const} */ ('answered'), reply } }
    calls.push({ wish: get, by: 'alpha', began: at + 1, beganMs: 0, seen: 0, ended })
  },
  'a petition that was executed once more, after others': ({ calls }) => {
    const written = new Set(calls.flatMap((call) => (replyOf(call) === null ? [] : (call.wish.token ?? []))))
    const get = calls.findLast((call) => isInquiry(call) && written.has(replyOf(call)?.value))
    changeReply(get, { version: replyOf(get).version + 1 })
  },
  'a cas that matched, but was answered as if not': ({ calls }) => changeReply(matchingCas(calls), { changed: false }),
  'a cas that matched a value that nobody wrote': ({ calls }) => {
    matchingCas(calls).wish.expected = 'another'
  },
}

/**
 * @param {Call[]} calls
 * @param {Ledger[]} ledgers from which nothing was cut; or none
 * @returns {string[]} the planted errors that were not found, and any error that the used part has without them
 */
export function undetectedErrors(calls, ledgers) {
  const run = beginningOf(calls, ledgers)
  const undetected = (planted, errorsOf) =>
    Object.entries(planted).flatMap(([name, plant]) => {
      const copy = structuredClone(run)
      plant(copy)
      return errorsOf(copy).length === 0 ? [name] : []
    })
  return [
    ...errorsIn(run.calls, run.ledgers).map((error) => `a correct run (it reports: ${error})`),
    ...(ledgers.length === 0 ? [] : undetected(LEDGER_ERRORS, (copy) => errorsIn(copy.calls, copy.ledgers))),
    ...undetected(ANSWER_ERRORS, (copy) => errorsIn(copy.calls, [])),
  ]
}

/** The first decrees, and all calls that may be one of them or were answered from them. @returns {Run} */
function beginningOf(calls, ledgers) {
  const upTo = Math.min(DECREES, ledgers[0]?.passedTo ?? DECREES)
  return {
    calls: calls.filter((call) => (replyOf(call)?.decree ?? 0) <= upTo),
    ledgers: ledgers
      .slice(0, LEDGERS)
      .map((ledger) => ({ ...ledger, passedTo: upTo, decrees: ledger.decrees.slice(0, upTo) })),
  }
}

/**
 * An answered call from the middle of the run, so that others come before and after it.
 * @param {Call[]} calls
 * @returns {Call}
 */
function answered(calls, kind) {
  const all = calls.filter((call) => call.wish.kind === kind && replyOf(call) !== null)
  return all[Math.floor(all.length / 2)]
}

/** The last linearizable read of a register that found a value. @param {Call[]} calls @returns {Call} */
const lateRead = (calls) =>
  calls.findLast(({ wish, ended }) => {
    const found = wish.level === 'linearizable' && ended?.how.kind === 'answered' && ended.how.reply.value !== null
    return found && wish.key.startsWith('register')
  })

/** @param {Call[]} calls @returns {Call} */
function matchingCas(calls) {
  const all = calls.filter((call) => call.wish.kind === 'cas' && replyOf(call)?.changed === true)
  return all[Math.floor(all.length / 2)]
}

const changeReply = (call, fields) => Object.assign(call.ended.how.reply, fields)

/** @param {Ledger} ledger */
const middle = ({ decrees }) => Math.floor(decrees.length / 2)
