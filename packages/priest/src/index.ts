/*
 * Package `priest` is one replica of a parliament. The protocol in `synod` is a pure state machine without I/O or
 * clock. This package runs it: it stores its records, sends its messages, applies the decrees that pass to the law (the
 * replicated state machine), and serves citizens (clients).
 *
 * The main types, from the outside in:
 * - `Priest` (priest.ts) is the class to embed. It owns the port, the ledger and the connections to peers and gods.
 * - `Member` (member.ts) exists once the priest belongs to a parliament and has replayed its ledger. It is replaced
 *   whenever the ledger is reopened, as after receiving a snapshot.
 * - `PriestLoop` (loop.ts) feeds events to `LegislatorCore` and executes the effects. It sends no promise or vote
 *   before the ledger has synced it.
 * - `RequestTable` (requests/) proposes, answers or forwards citizens' requests.
 * - `LawKeeper` (law/) applies decrees, and compares digests with peers to detect divergence.
 *
 * A caller constructs a `Priest`, awaits `enter()` to open the port and the ledger, and may await `ready()`. A priest
 * with an empty ledger waits until a god founds a parliament or a peer reports one. `leave()` shuts down gracefully,
 * and `done` rejects if the priest has failed. Clock, network, disk and randomness come from an `Environment`, so the
 * simulator runs the same code.
 *
 * Read loop.ts first, then member.ts and priest.ts, then follow a write from requests/request-table.ts.
 *
 * See also:
 * - docs/internals/ARCHITECTURE.md: data flow, iterations of the loop, backpressure and digests.
 * - docs/internals/PROTOCOL.md: elections, reads, roll changes and snapshots.
 * - docs/internals/LAWS.md: changing a user-defined law safely.
 * - docs/internals/STORE.md and docs/internals/WATCHES.md: the built-in key-value store.
 */

export { DIGESTS, FORWARDED_REPLIES } from './carrier.ts'
export { cloneStop, replacedStop, stopInForce } from './data-folder/stops.ts'
export { successorIn } from './data-folder/succession.ts'
export { type Environment, nodeEnvironment } from './environment.ts'
export * from './god/god-link.ts'
export type { Bearer, CallerRecord, HttpCounts, HttpDoor, HttpHost } from './http-host.ts'
export { LAST_ANSWERS_FILE } from './law/digest-file.ts'
export { type Leftover, Leftovers } from './law/leftovers.ts'
export * from './logging/log.ts'
export * from './loop.ts'
export type { BookFile } from './messagebook/book-file.ts'
export type { BookForm } from './messagebook/decree-texts.ts'
export * from './priest.ts'
export {
  checkLeaving,
  HOLD_ADVICE,
  isStopId,
  lawObjection,
  liftFrom,
  OPTIONS as PRIEST_OPTIONS,
  type OwnGod,
  type PriestOptions,
} from './priest-options.ts'
export { REQUEST_LIMITS, type RequestLimits } from './request-limits.ts'
export { decodeForwarded, FORWARDED_HEAD_BYTES } from './requests/forwarding.ts'
export type { Here } from './requests/in-process.ts'
export { digestOf as rightsDigestOf } from './rights/access.ts'
export { LIMITED_PART, LimitedRoom, type RoomSize } from './rights/limited-room.ts'
export {
  ACCEPTED_SECRETS_MAX,
  checkSecrets,
  ENTRY_SECRETS_MAX,
  entriesIn,
  type RightsEntry,
  type Secrets,
} from './rights/secrets.ts'
export {
  EXIT_INVARIANT,
  EXIT_LEDGER,
  EXIT_USAGE,
  MemoryNote,
  type Stopped,
  StoppedBeforeError,
  type StoppedNote,
  stoppedFile,
} from './stopping.ts'
