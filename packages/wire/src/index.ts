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

export * from './amount-texts.js'
export * from './bytes.js'
export * from './citizen-messages.js'
export * from './clients/client-list.js'
export * from './clients/clients.js'
export * from './cursor.js'
export * from './error-codes.js'
export * from './founding-schemas.js'
export * from './frame.js'
export * from './frozen-texts.js'
export * from './god-messages.js'
export {
  DISK_WARN_BYTES,
  fullestPrefixes,
  lawTrouble,
  PROBLEM_SECTIONS,
  type Problem,
  progressOf,
  runbookAt,
} from './health/problems.js'
export * from './health/roll-standing.js'
export { majorityIn, type Sighting, type Told } from './health/sightings.js'
export * from './health/verdict.js'
export * from './limits.js'
export { decodeMirrorPace, encodeMirrorPace } from './mirror-pace.js'
export * from './parliament-url.js'
export { decodePeerFrame, encodePeerFrame, type PeerFrame } from './peer-frame.js'
export * from './peer-hello.js'
export * from './proof.js'
export * from './release.js'
export * from './retry-rules.js'
export * from './roll-state.js'
export * from './round-trip.js'
export * from './samples.js'
export * from './schemas.js'
export * from './shell/shell-lines.js'
export * from './turn-answer.js'
export * from './user-input/options.js'
export * from './user-input/spelling.js'
export * from './user-input/user-text.js'
