import {
  type Address,
  type Agreed,
  addDecree,
  type Ballot,
  ballotJson,
  ballotJsonText,
  type Decree,
  type Founding,
  type FoundingBallot,
  isBirth,
  isName,
  isOliveDay,
  type LedgerRecord,
  type Legislator,
  legislatorText,
  type Name,
  OLIVE_DAY,
  type PeerLedger,
  parseBallot,
  parseLegislator,
  type Seat,
} from '@paxon/synod'
import {
  asArray,
  asInteger,
  asObject,
  asString,
  type Frame,
  type FrameBuffer,
  MalformedError,
  orNull,
  parseJson,
} from './checksummed-frame.ts'

/**
 * A sanity limit on the decrees in one record. It is far above α (the pipeline depth), so no real record reaches it.
 */
const DECREES_MAX = 1 << 24

const NO_DECREES: readonly Decree[] = []

/**
 * Appends a record to `buffer` as a frame, and returns its offset. The frame's head has the type and fields, and its
 * body the decrees.
 */
export const writeRecord = (buffer: FrameBuffer, record: LedgerRecord): number =>
  buffer.add(encodeHead(record), 'decrees' in record ? record.decrees : NO_DECREES)

function encodeHead(record: LedgerRecord): string {
  switch (record.type) {
    case 'LastTried':
    case 'NextBal':
      return JSON.stringify({ type: record.type, ballot: ballotJson(record.ballot) })
    case 'Voted':
      // Produces the same text as `JSON.stringify`, but faster: votes are by far the most frequent records.
      return `{"type":"Voted","ballot":${ballotJsonText(record.ballot)},"from":${record.from},"lengths":[${lengthsOf(record.decrees).join()}]}`
    case 'Learnt':
      return JSON.stringify({ type: record.type, from: record.from, lengths: lengthsOf(record.decrees) })
    case 'Begun':
      return JSON.stringify({
        type: record.type,
        ballot: ballotJson(record.ballot),
        from: record.from,
        quorum: record.quorum.map(legislatorText),
      })
    case 'Addresses':
      return JSON.stringify({ type: record.type, addresses: addressesJson(record.addresses) })
    case 'PassedTo':
    case 'FoundingPromised':
    case 'FoundingVoted':
    case 'Founded':
    case 'Agreed':
    case 'Seated':
    case 'Doubted':
      return JSON.stringify(record)
    case 'PeerLedgers':
      return JSON.stringify({ type: record.type, peers: peerLedgersJson(record.peers) })
  }
}

/**
 * Returns the decrees' lengths in bytes. Olive-day (no-op) decrees are empty and run-length encoded: -3 stands for
 * three in a row.
 */
function lengthsOf(decrees: readonly Decree[]): number[] {
  const lengths: number[] = []
  for (const decree of decrees) {
    const last = lengths.length - 1
    if (!isOliveDay(decree)) lengths.push(decree.length)
    else if ((lengths[last] ?? 0) < 0) lengths[last] = (lengths[last] ?? 0) - 1
    else lengths.push(-1)
  }
  return lengths
}

function decreesOf(value: unknown, body: Uint8Array): Decree[] {
  const decrees: Decree[] = []
  let end = 0
  for (const entry of asArray(value)) {
    const length = asInteger(entry, -DECREES_MAX)
    if (length > 0) {
      decrees.push(body.subarray(end, end + length))
      end += length
    } else {
      if (decrees.length - length > DECREES_MAX) throw new MalformedError('more decrees than a record can have')
      addDecree(decrees, OLIVE_DAY, -length)
    }
  }
  if (end !== body.length) throw new MalformedError(`decrees of ${end} bytes in a body of ${body.length}`)
  return decrees
}

/** Reads back what {@link writeRecord} wrote. The decrees are views of the frame's bytes. @throws MalformedError */
export function readRecord(frame: Frame): LedgerRecord {
  const head = asObject(parseJson(frame.head))
  const type = asString(head.type)
  switch (type) {
    case 'LastTried':
    case 'NextBal':
      return { type, ballot: readBallot(head.ballot) }
    case 'Voted':
      return {
        type,
        ballot: readBallot(head.ballot),
        from: asInteger(head.from, 1),
        decrees: decreesOf(head.lengths, frame.body),
      }
    case 'Learnt':
      return { type, from: asInteger(head.from, 1), decrees: decreesOf(head.lengths, frame.body) }
    case 'PassedTo':
      return { type, number: asInteger(head.number, 0) }
    case 'Begun':
      return {
        type,
        ballot: readBallot(head.ballot),
        from: asInteger(head.from, 1),
        quorum: asArray(head.quorum).map(readLegislator),
      }
    case 'FoundingPromised':
      return { type, ballot: readFoundingBallot(head.ballot) }
    case 'FoundingVoted':
      return { type, ballot: readFoundingBallot(head.ballot), founding: readFounding(head.founding) }
    case 'Founded':
      return { type, founding: readFounding(head.founding) }
    case 'Addresses':
      return { type, addresses: readAddresses(head.addresses) }
    case 'PeerLedgers':
      return { type, peers: readPeerLedgers(head.peers) }
    case 'Agreed':
      return { type, agreed: readAgreed(head.agreed) }
    case 'Seated':
      return { type, incarnation: asInteger(head.incarnation, 1) }
    case 'Doubted':
      return { type, why: asString(head.why) }
    default:
      throw new MalformedError(`no record of a ledger: ${type}`)
  }
}

/** Readers for the consensus types in their on-disk JSON form. All throw `MalformedError` on invalid input. */

export function readBallot(value: unknown): Ballot {
  const [round, by] = asArray(value)
  const ballot = parseBallot([asInteger(round, 1), asString(by)])
  if (ballot === null) throw new MalformedError(`no ballot: ${JSON.stringify(value)}`)
  return ballot
}

export function readLegislator(value: unknown): Legislator {
  const legislator = parseLegislator(asString(value))
  if (legislator === null) throw new MalformedError(`no legislator: ${JSON.stringify(value)}`)
  return legislator
}

export function readName(value: unknown): Name {
  const name = asString(value)
  if (!isName(name)) throw new MalformedError(`no name: ${JSON.stringify(value)}`)
  return name
}

export function readBirth(value: unknown): Seat['birth'] {
  const birth = asString(value)
  if (!isBirth(birth)) throw new MalformedError(`no birth: ${JSON.stringify(value)}`)
  return birth
}

export function readFoundingBallot(value: unknown): FoundingBallot {
  const { round, god } = asObject(value)
  return { round: asInteger(round, 0), god: asString(god) }
}

function readSeat(value: unknown): Seat {
  const { name, incarnation, birth, weight } = asObject(value)
  return {
    name: readName(name),
    incarnation: asInteger(incarnation, 1),
    birth: readBirth(birth),
    weight: asInteger(weight, 1),
  }
}

export function readFounding(value: unknown): Founding {
  const { parliament, roll, alpha, law, format } = asObject(value)
  const { name, version } = asObject(law)
  return {
    parliament: asString(parliament),
    roll: asArray(roll).map(readSeat),
    alpha: asInteger(alpha, 1),
    law: { name: asString(name), version: asInteger(version, 1) },
    format: asInteger(format, 1),
  }
}

export const addressesJson = (addresses: ReadonlyMap<Name, Address>): readonly unknown[] => [...addresses]

export function readAddresses(value: unknown): ReadonlyMap<Name, Address> {
  return new Map(
    asArray(value).map((entry): [Name, Address] => {
      const [name, address] = asArray(entry)
      const { peer, citizens } = asObject(address)
      return [readName(name), { peer: asString(peer), citizens: asString(citizens) }]
    }),
  )
}

export const peerLedgersJson = (peers: readonly PeerLedger[]): readonly unknown[] =>
  peers.map(({ birth, life, start, batch, before }) => [birth, life, start, batch, before])

export const readPeerLedgers = (value: unknown): readonly PeerLedger[] =>
  asArray(value).map((entry) => {
    const [birth, life, start, batch, before] = asArray(entry)
    return {
      birth: readBirth(birth),
      life: asString(life),
      start: asInteger(start, 0),
      batch: asInteger(batch, 0),
      before: asInteger(before, 0),
    }
  })

export function readAgreed(value: unknown): Agreed {
  const [digest, boundary] = [asObject(value).digest, asObject(value).boundary].map((part) => orNull(part, asObject))
  return {
    digest: digest
      ? { number: asInteger(digest.number, 1), decrees: asString(digest.decrees), answers: asString(digest.answers) }
      : null,
    boundary: boundary ? { number: asInteger(boundary.number, 1), snapshot: asString(boundary.snapshot) } : null,
  }
}

export const readBallotOrNull = (value: unknown): Ballot | null => orNull(value, readBallot)
