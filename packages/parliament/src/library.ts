/**
 * The entry point `paxon`, packaged by `scripts/build-package.js`. Names are listed one by one, since a published
 * export can never be removed and the workspace packages also export internals. `checks/exports.test.ts` pins the list.
 */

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
  nodeEnvironment,
  Priest,
  type PriestOptions,
  type RightsEntry,
  type Secrets,
} from '@paxon/priest'
export { TestParliament, type TestParliamentOptions } from '@paxon/simulator'
export type { Founder } from './charter/hosts.js'
export { type WriteCharterOptions, writeCharter } from './charter/write-charter.js'
export * from './library-browser.js'
export * from './library-deprecated.js'
export { type Founded, type FoundOptions, found } from './serving/found.js'
export { type ServeOptions, type Serving, serve } from './serving/serve.js'
