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
export * from './size-text.js'
export * from './user-input/options.js'
export * from './user-input/spelling.js'
export * from './user-input/user-text.js'
