/*
 * Package god starts and supervises a parliament. Paxos needs an initial roll (membership), and its priests (replicas)
 * need each other's addresses. God provides both. It has no vote and holds no replicated state, so the priests keep
 * working without it.
 *
 * - `God` accepts connections from priests, relays their addresses, and runs the founding ballot with synod's
 *   `Founder`. Construct it with the founders' `names`, call `enter()`, and wait for the listener's `onFounded`.
 * - `Island` is a whole parliament on one machine, as run by `parliament up`: a `God` plus a process per priest,
 *   restarted when it dies. Call `raise()` to start it and `leave()` to stop it.
 * - `commandGod`, `setPresence` and `endIsland` control a running god or island from another process.
 * - `restore` writes a new parliament from a backup, and `refound` from the ledgers that survive a lost majority.
 *
 * island/ has the process supervision, the folder locks and `island.json`. backup/ has `restore` and `refound`.
 * chamber-server.ts serves the web console.
 *
 * Read god.ts first, then island/island.ts and island/priest-process.ts. See also:
 *
 * - docs/internals/PROTOCOL.md, "Founding": how the priests agree on the first roll
 * - docs/internals/ARCHITECTURE.md: where this package fits
 * - docs/operations/BACKUP.md: backups and recovery, for operators
 */

export type { PriestAnswer } from '@paxon/messenger'
export { ISLAND_NAMES } from '@paxon/synod'
export { type Access, askPatiently, askPriest } from './ask-priest.ts'
export { BackupSource } from './backup/backup-source.ts'
export { ABOVE_MAX, safelyAbove } from './backup/first-number.ts'
export { comesFrom } from './backup/lineage.ts'
export { type Refounded, type RefoundOptions, refound } from './backup/refound.ts'
export { type Restored, type RestoreOptions, restore } from './backup/restore.ts'
export type { NewIslandOptions } from './backup/write-island.ts'
export * from './chamber-server.ts'
export * from './command-god.ts'
export { findOriginal } from './find-original.ts'
export * from './god.ts'
export * from './island/end-island.ts'
export { hasGod, hasPriestOrCopy } from './island/folders.ts'
export * from './island/island.ts'
export {
  ISLAND_PORT,
  ISLAND_SIZE,
  type IslandPriest,
  type IslandRecord,
  readIsland,
} from './island/island-file.ts'
export type { Pages } from './listen.ts'
export { nodeRandomHex } from './random-hex.ts'
export { CAUTION_MS, FOUNDING_BEAT_MS, HELLO_MS, PRESENCE_MS } from './scaled-timeouts.ts'
