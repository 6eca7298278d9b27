import {
  type DecreeJson,
  decreeJson,
  decreeJsonText,
  decreeText,
  jsonLine,
  KeyValueLaw,
  ownBytesJson,
  ownBytesText,
} from '@paxon/law'
import type { HeldDecree, LedgerReading } from '@paxon/ledger'
import { type Ballot, ballotJson, ballotText, type Founding, heldToOf, legislatorText } from '@paxon/synod'
import { heldDecreesText } from '../audit/report.ts'
import { changeProse } from '../audit/roll-tally.ts'
import type { LedgerRoll } from '../folders.ts'
import { csvField, onOneLine } from '../text.ts'

/** The output formats. `first` is CSV. */
export const LEDGER_FORMATS = ['prose', 'json', 'first'] as const
export type LedgerFormat = (typeof LEDGER_FORMATS)[number]

/**
 * Formats a ledger as lines, without newlines. The ledger is read lazily, never as a whole.
 * @param roll see `rollIn`; without it only the founding roll is shown
 */
export function ledgerLines(
  reading: LedgerReading,
  format: LedgerFormat,
  roll: LedgerRoll | null = null,
): Generator<string> {
  switch (format) {
    case 'prose':
      return prose(reading, roll)
    case 'json':
      return json(reading, roll)
    case 'first':
      return first(reading)
  }
}

function* prose(reading: LedgerReading, roll: LedgerRoll | null): Generator<string> {
  const { me, durableState, start } = reading
  const { founding, lastTried, nextBal, passedTo, doubted } = durableState
  yield me === null
    ? 'The ledger of a priest whose name cannot be read.'
    : `The ledger of ${legislatorText({ ...me, incarnation: durableState.incarnation ?? me.incarnation })} (birth ${me.birth}, start ${start}).`
  if (founding === null) yield 'It belongs to no parliament yet.'
  else {
    const names = (roll?.seats ?? founding.roll).map(({ name }) => name).join(', ')
    yield `Parliament ${founding.parliament} ${roll === null && reading.keptFrom > 1 ? 'founded by' : 'of'} ${names}, ` +
      `with the law ${founding.law.name} ${founding.law.version} and up to ${founding.alpha} decrees under way.`
    if (roll !== null && roll.changedAt > 0) yield* rollProse(roll, founding)
  }
  yield `${lastTried === null ? 'It has begun no ballot' : `Its own last ballot is ${ballotText(lastTried)}`}, ` +
    `and it ${nextBal === null ? 'has promised none' : `takes part in none below ${ballotText(nextBal)}`}.`
  const holds = heldDecreesText(reading.keptFrom, heldToOf(durableState))
  yield `It knows decrees up to ${passedTo} as passed, and holds ${holds}.`
  for (const { number, bytes, agreed } of reading.snapshots)
    yield `It has a snapshot of the law as of decree ${number}, of ${bytes} bytes${agreed ? '' : ', on which no majority has agreed'}.`
  if (doubted !== null) yield `It is in doubt, and votes no more: ${doubted}.`
  for (const held of reading.decrees()) {
    const how = held.ballot === null ? 'learnt' : `voted for in ${ballotText(held.ballot)}`
    yield `Decree ${held.number}, ${how}, ${held.passed ? 'passed' : 'not known to have passed'}: ${onOneLine(readableText(reading, held))}`
  }
}

function* rollProse(roll: LedgerRoll, founding: Founding): Generator<string> {
  const seats = roll.seats.map(({ name, since }) => `${name} (from decree ${since})`).join(', ')
  yield `It was founded by ${founding.roll.map(({ name }) => name).join(', ')}. As of decree ${roll.decree} the roll is ${seats}.`
  if (roll.former.length > 0)
    yield `Removed: ${roll.former.map(({ name, until }) => `${name} (after decree ${until})`).join(', ')}.`
  yield* changeProse(roll)
}

function* json(reading: LedgerReading, roll: LedgerRoll | null): Generator<string> {
  const { me, parliament, durableState, start } = reading
  const { founding, lastTried, nextBal, passedTo, doubted } = durableState
  yield jsonLine({
    parliament,
    name: me?.name ?? null,
    incarnation: durableState.incarnation ?? me?.incarnation ?? null,
    birth: me?.birth ?? null,
    founding,
    lastTried: ballot(lastTried),
    nextBal: ballot(nextBal),
    passedTo,
    heldTo: heldToOf(durableState),
    law: founding?.law ?? null,
    start,
    doubted,
    keptFrom: reading.keptFrom,
    snapshots: reading.snapshots,
    roll,
  })
  for (const held of reading.decrees()) {
    const value = readableJson(reading, held)
    yield jsonLine({ decree: held.number, ballot: ballot(held.ballot), value, passed: held.passed })
  }
}

/** Yields the ledger as CSV, with passed decrees only. */
function* first(reading: LedgerReading): Generator<string> {
  yield 'ballot,decree'
  for (const held of reading.decrees()) if (held.passed) yield `${held.number},${csvField(text(reading, held))}`
}

const ballot = (of: Ballot | null) => (of === null ? null : ballotJson(of))

/** Returns the decree as JSON. A custom law's payload is also included decoded, if it is JSON or text. */
function readableJson(reading: LedgerReading, held: HeldDecree) {
  const decree = decreeJson(held.decree, lawName(reading))
  const bytes = ownBytesIn(reading, decree)
  return bytes === null ? decree : { ...decree, body: { ...bytes.body, ...ownBytesJson(bytes.bytes) } }
}

/** Returns the decree as a short string. A custom law's payload is shown decoded, if it is text. */
function readableText(reading: LedgerReading, held: HeldDecree): string {
  const decree = decreeJson(held.decree, lawName(reading))
  const bytes = ownBytesIn(reading, decree)
  if (bytes === null) return decreeJsonText(decree)
  return `${'op' in bytes.body ? 'inquire ' : ''}${ownBytesText(bytes.bytes)}`
}

/**
 * Extracts a custom law's payload from its base64 form. Null for the built-in law: there, base64 marks a malformed
 * body, which might look valid if shown decoded.
 */
function ownBytesIn(reading: LedgerReading, decree: DecreeJson) {
  if (lawName(reading) === KeyValueLaw.NAME || decree === null || !('body' in decree)) return null
  const { body } = decree
  return 'b64' in body ? { body, bytes: Buffer.from(body.b64, 'base64') } : null
}

const text = (reading: LedgerReading, held: HeldDecree): string => decreeText(held.decree, lawName(reading))

/** The empty fallback is harmless: a ledger without a founding has no decrees to show. */
const lawName = (reading: LedgerReading): string => reading.durableState.founding?.law.name ?? ''
