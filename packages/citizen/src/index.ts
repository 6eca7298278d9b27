/*
 * Package citizen is the client library, for Node and browsers. Any priest may crash, freeze or be cut off, and a write
 * whose answer is lost may still have passed. The library hides that: it changes priests, retries each call until its
 * deadline, and numbers writes within a session, so that a retried write is applied at most once.
 *
 * The main type is `Citizen`. Its methods return the others, such as `JsonKeys`, `Mirror`, `HeldLock` and `Lease`. A
 * caller drives it like this:
 *
 * 1. Call `Citizen.connect(url)` once, and share the citizen.
 * 2. Make calls, concurrently if you like. Each accepts `deadlineMs` and `signal`.
 * 3. When a call rejects with a `ParliamentError`, look at `outcome`: `none` means that it had no effect, and `unknown`
 *    that its decree may have passed or may still pass.
 * 4. Finish with `await using`, which also releases locks and leases, or with `close`, which leaves them to expire.
 *
 * The folders, from the lowest layer up. Each imports only from lower ones, as packages/floors.json declares:
 *
 * - connection/ chooses a priest, reconnects, and detects outages.
 * - calls/ takes one request to its result: sessions, the send queue, retries.
 * - accounts/ manages accounts and their secrets.
 * - keys/ has reads, writes, transactions, and the optimistic retry loops of `update` and `atomically`.
 * - watches/ has watches, mirrors, and reads of the history.
 * - locks/ has locks, lease renewal, and `runOnce`.
 * - lasting/ has `lead`, `register` and `consume`, which keep running through outages.
 * - json/ has typed keys, validated by a schema.
 * - plans/ computes and writes bulk changes for `import --sync`, `undo` and the console.
 *
 * Read citizen.ts first (the API), then parts.ts (how it is assembled). Then follow a `put` through keys/write.ts,
 * calls/caller.ts, calls/sending-and-retries.ts and connection/link.ts. Timeouts and limits are in
 * defaults-and-limits.ts. See also:
 *
 * - docs/internals/ARCHITECTURE.md, "A client's link", for when a citizen changes priests.
 * - docs/internals/PROTOCOL.md, "Writes that are repeated", "Reads" and "Leases", for why calls are safe.
 * - docs/internals/WATCHES.md for watches and lists.
 * - docs/internals/HACKING.md, "A new operation", for adding a call.
 */

export type { KeyChange } from '@paxon/law'
export {
  type ErrorCode,
  type ErrorReason,
  type Level,
  type Outcome,
  ParliamentError,
  type PriestStatus,
} from '@paxon/wire'
export type {
  Account,
  AccountAccess,
  AccountChanged,
  AccountClient,
  AccountList,
  AccountSettings,
  Accounts,
  AccountUse,
  FinishRotationOptions,
  ListedAccount,
} from './accounts/accounts.ts'
export { askClients } from './ask-clients.ts'
export type { CallEvent } from './calls/call-events.ts'
export type { Stored } from './calls/law-calls.ts'
export * from './citizen.ts'
export { addressesFrom } from './connection/addresses.ts'
export { BODY_BYTES_MAX } from './defaults-and-limits.ts'
export { HELD_VIEW, LIFETIMES, RELAYED } from './internal-options.ts'
export * as internals from './internals.ts'
export { InvalidValue, type StandardSchema } from './json/json-codec.ts'
export type { JsonKeys, JsonOptions } from './json/json-keys.ts'
export type { JsonChange, JsonMirror } from './json/typed-entries.ts'
export type { AtomicallyOptions } from './keys/atomically.ts'
export type { Tx, TxListOptions, TxPutOptions } from './keys/attempt.ts'
export type { ExpireOptions } from './keys/expire.ts'
export type { WriteOptions } from './keys/fence.ts'
export type { Lease } from './keys/lease.ts'
export type { Entry, KeyEntry, KeyRange, ListOptions, Page, PageOptions } from './keys/list.ts'
export type { MemoryLimited, PrefixLimited, RecordsLimited } from './keys/memory-limit.ts'
export { type NotingOptions, OWN_WRITES, OwnWrites, type Span } from './keys/own-writes.ts'
export type { PrefixDeleted, PutAll, PutAllOptions } from './keys/put-all-and-delete-prefix.ts'
export type { CasChange, Incremented, IncrementOptions, Swapped } from './keys/put-cas-increment.ts'
export type { Deleted, Got, Put } from './keys/results.ts'
export type { StepResult, StepResults, Transacted, TransactRequest, TransactStep } from './keys/transactions.ts'
export type { Updated, UpdateOptions } from './keys/updates.ts'
export type { KeyTtl, PutOptions } from './keys/write-options.ts'
export type { ConsumeOptions, Consuming } from './lasting/consume.ts'
export type { LeadOptions } from './lasting/lead.ts'
export type { Registration } from './lasting/register.ts'
export type { LastingOptions } from './lasting/retry-loop.ts'
export type { LawClient, RemoteFunctions } from './law-client.ts'
export type { HeldLock } from './locks/held-lock.ts'
export { leaseAgeMs } from './locks/held-lock.ts'
export type { Leader } from './locks/leaders.ts'
export type { LeaseOptions } from './locks/lease-renewer.ts'
export type { LockMode, LockOptions } from './locks/lock-option-checks.ts'
export type { Freed, ListedLock, LockHolder, LockStatus, LockWaiter, WhoseLock } from './locks/lock-status.ts'
export { type RanOnce, ResultNotKept, type RunOnceOptions } from './locks/run-once.ts'
export type { WebLock, WebLockInfo, WebLockOptions, WebLocks } from './locks/web-locks.ts'
export type { HeldLocks } from './locks/work-under-locks.ts'
export type { CallOptions, CitizenOptions, InquiryOptions, PriestHere, UrlOptions, Watched } from './options.ts'
export { burstBeside, isInOneBurst } from './plans/bursts.ts'
export { commonPrefix, LEFT_OUT, type Plan, type PlannedChange, progressKind } from './plans/plan.ts'
export { planSync } from './plans/sync-plan.ts'
export { planUndo, type UndoPlan } from './plans/undo-plan.ts'
export { type PlanPart, type PlanWritten, partsOf, writePlan } from './plans/write-plan.ts'
export type { Inquired, Proposed } from './raw-calls.ts'
export type { ChangeRollOptions, RollStatus, RollWish } from './roll-requests.ts'
export type { HistoryChange, HistoryOptions, HistoryReach, KeyHistory } from './watches/history.ts'
export type { Mirror, MirrorChange, MirrorOptions } from './watches/mirror.ts'
export type { PastEntry, PastOptions } from './watches/past.ts'
export type { WaitForOptions } from './watches/wait-for.ts'
export type { LockEvent, WatchOptions } from './watches/watch.ts'
export type { WatchEvent } from './watches/watch-event.ts'
