/*
 * Package wire defines what Paxon's programs send each other: priests (replicas), citizens (clients) and god (the
 * supervisor). Different releases must interoperate, and any frame may be malformed, so the protocols are versioned and
 * every decoder validates its input. The package does no I/O, and also runs in browsers.
 *
 * A frame is a 4-byte length, a JSON header (`head` in the code), and the raw bytes of decrees (log entries) or request
 * bodies. A sender passes the `FrameParts` from an encoder to a connection. A receiver calls the matching decoder
 * through `tryDecode`, and closes the connection on `BadFrame`. Each protocol has its own files:
 *
 * - citizen-messages.ts: `CitizenRequest` and `CitizenReply`, between clients and priests
 * - peer-hello.ts and peer-frame.ts: `PeerHello` and `PeerFrame`, the handshake and Paxos messages between priests
 * - god-messages.ts: `GodMessage`, for founding and supervision
 * - proof.ts: the authentication that precedes all three when there is a secret
 *
 * Frequent messages bypass `JSON.parse` through fast paths (head-codec.ts, message-layout.ts, scanner.ts), which fall
 * back to the general parser. Failed calls throw `ParliamentError` (error-codes.ts), and retry-rules.ts says who
 * retries. The folders hold code that the client library, the commands and the console share:
 *
 * - health/: turns priests' statuses into one verdict (`judgeHealth`)
 * - clients/: priests' reports on their clients, and merging them
 * - user-input/: checks of options, settings and files that people write
 * - shell/: quoting for suggested command lines
 *
 * To add a field to a message between priests, add it to its type in synod. The table `MESSAGES` in peer-frame.ts then
 * does not compile until it has the field too. Encoding, decoding and the tests follow that table.
 *
 * Read frame.ts first, then citizen-messages.ts and peer-frame.ts. See also:
 *
 * - docs/internals/PROTOCOL.md: what the messages mean, feature levels and close codes
 * - docs/reference/LIMITS.md: the limits
 * - docs/internals/README.md: the vocabulary
 */

export * from './amount-texts.ts'
export * from './bytes.ts'
export * from './citizen-messages.ts'
export * from './clients/client-list.ts'
export * from './clients/clients.ts'
export * from './cursor.ts'
export * from './error-codes.ts'
export * from './fit-turn.ts'
export * from './founding-schemas.ts'
export * from './frame.ts'
export * from './frozen-texts.ts'
export * from './god-messages.ts'
export {
  DISK_WARN_BYTES,
  fullestPrefixes,
  isFilledByLocks,
  lawTrouble,
  PROBLEM_SECTIONS,
  type Problem,
  progressOf,
  RECORDS_SECTION,
  type RecordBudget,
  recordsText,
  runbookAt,
} from './health/problems.ts'
export * from './health/roll-standing.ts'
export { majorityIn, type Sighting, type Told } from './health/sightings.ts'
export * from './health/verdict.ts'
export * from './limits.ts'
export { decodeMirrorPace, encodeMirrorPace } from './mirror-pace.ts'
export * from './parliament-url.ts'
export { decodePeerFrame, encodePeerFrame, type PeerFrame } from './peer-frame.ts'
export * from './peer-hello.ts'
export * from './proof.ts'
export * from './release.ts'
export * from './retry-rules.ts'
export * from './roll-state.ts'
export * from './round-trip.ts'
export * from './samples.ts'
export * from './schemas.ts'
export * from './shell/shell-lines.ts'
export * from './turn-answer.ts'
export * from './user-input/options.ts'
export * from './user-input/spelling.ts'
export * from './user-input/user-text.ts'
