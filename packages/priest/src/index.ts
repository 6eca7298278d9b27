export { DIGESTS, FORWARDED_REPLIES } from './carrier.js'
export { type Environment, nodeEnvironment } from './environment.js'
export * from './god/god-link.js'
export type { Bearer, CallerRecord, HttpCounts, HttpDoor, HttpHost } from './http-host.js'
export { type Leftover, Leftovers } from './law/leftovers.js'
export * from './logging/log.js'
export * from './loop.js'
export type { BookFile } from './messagebook/book-file.js'
export type { BookForm } from './messagebook/decree-texts.js'
export * from './priest.js'
export { lawObjection, OPTIONS as PRIEST_OPTIONS, type OwnGod, type PriestOptions } from './priest-options.js'
export { REQUEST_LIMITS, type RequestLimits } from './request-limits.js'
export { decodeForwarded, FORWARDED_HEAD_BYTES } from './requests/forwarding.js'
export type { Here } from './requests/in-process.js'
export { digestOf as rightsDigestOf } from './rights/access.js'
export { LIMITED_PART, LimitedRoom, type RoomSize } from './rights/limited-room.js'
export {
  ACCEPTED_SECRETS_MAX,
  checkSecrets,
  ENTRY_SECRETS_MAX,
  entriesIn,
  type RightsEntry,
  type Secrets,
} from './rights/secrets.js'
export {
  EXIT_INVARIANT,
  EXIT_LEDGER,
  MemoryNote,
  type Stopped,
  StoppedBeforeError,
  type StoppedNote,
  stoppedFile,
} from './stopping.js'
