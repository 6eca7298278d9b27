export type { PriestAnswer } from '@paxon/messenger'
export { ISLAND_NAMES } from '@paxon/synod'
export { KILL_AFTER_MS as LEAVE_MS } from '@paxon/wire'
export { type Access, askPatiently, askPriest } from './ask-priest.js'
export { BackupSource } from './backup/backup-source.js'
export { type Refounded, type RefoundOptions, refound } from './backup/refound.js'
export { type Restored, type RestoreOptions, restore } from './backup/restore.js'
export * from './chamber-server.js'
export * from './command-god.js'
export * from './god.js'
export * from './island/end-island.js'
export { hasGod, hasPriestOrCopy } from './island/folders.js'
export * from './island/island.js'
export {
  ISLAND_PORT,
  ISLAND_SIZE,
  type IslandPriest,
  type IslandRecord,
  readIsland,
} from './island/island-file.js'
export type { Pages } from './listen.js'
export { nodeRandomHex } from './random-hex.js'
export { CAUTION_MS, FOUNDING_BEAT_MS, HELLO_MS, PRESENCE_MS } from './scaled-timeouts.js'
