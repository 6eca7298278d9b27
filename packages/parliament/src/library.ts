/**
 * What programs import as `paxon`; `scripts/build-package.js` makes that package. Each name is listed, since it can
 * never be taken back: the packages also export what only their neighbours need. `checks/exports.test.ts` pins them.
 */

export * from './library-browser.js'

// What the manual offers, and the types that go with it.

export {
  commandGod,
  type EndIslandOptions,
  endIsland,
  God,
  type GodCommand,
  type GodListener,
  type GodOptions,
  ISLAND_NAMES,
  Island,
  type IslandOptions,
  type IslandPriest,
  type IslandRecord,
  type PresenceOptions,
  type Refounded,
  type RefoundOptions,
  type Restored,
  type RestoreOptions,
  readIsland,
  refound,
  restore,
  setPresence,
} from '@paxon/god'
export { httpDoor } from '@paxon/http'
export {
  type BookForm,
  type Here,
  type Log,
  Priest,
  type PriestOptions,
  type RightsEntry,
  type Secrets,
} from '@paxon/priest'
export { TestParliament, type TestParliamentOptions } from '@paxon/simulator'

// What the manual does not offer. These stay because a release has exported them; add no name here.

/** @internal */
export {
  type ChamberFacts,
  type ChamberOptions,
  chamberPages,
  FOUNDING_BEAT_MS,
  HELLO_MS,
  hasGod,
  ISLAND_PORT,
  ISLAND_SIZE,
  LEAVE_MS,
  type Pages,
  PRESENCE_MS,
  PRIEST_CHANGES,
  type PriestChange,
} from '@paxon/god'
/** @internal */
export { nodeMac } from '@paxon/messenger'
/** @internal */
export {
  type BookFile,
  type Environment,
  EXIT_INVARIANT,
  EXIT_LEDGER,
  FORWARDED_HEAD_BYTES,
  FORWARDED_REPLIES,
  GodLink,
  type GodLinkOptions,
  type LoopListener,
  type LoopOptions,
  lawObjection,
  MemoryNote,
  nodeEnvironment,
  type PeerSender,
  PriestLoop,
  REQUEST_LIMITS,
  type RequestLimits,
  type Stopped,
  type StoppedNote,
  silentLog,
  stoppedFile,
  TICK_MS,
} from '@paxon/priest'
