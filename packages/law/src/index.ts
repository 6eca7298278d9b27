export * from './decree-json.js'
export { isCostlyJson, writeDecimal } from './encoding.js'
export {
  type BallotNumber,
  type DecreeEnvelope,
  decodeEnvelope,
  ENVELOPE_HEAD_BYTES_MAX,
  type EnrolEnvelope,
  type Envelope,
  EXPIRED_MAX,
  type ExpireEnvelope,
  encodeEnvelope,
  encodeEnvelopes,
  type InquireEnvelope,
  type PresidesEnvelope,
  type RaiseEnvelope,
  type ReadmitEnvelope,
  readTime,
  type SaveEnvelope,
  SESSION_ID_MIN,
  type SessionEnvelope,
  type SettleEnvelope,
  type SweepEnvelope,
  type WantEnvelope,
} from './executor/envelope.js'
export * from './executor/first-state.js'
export * from './executor/law-executor.js'
export { isOwner, ownerBytesOf } from './executor/owner.js'
export type { FirstRoll, Membership, ReadmissionRefusal, RollInForce, RollSeat } from './executor/roll.js'
export {
  ANSWERS_BYTES_MAX,
  type Answered,
  SESSION_BYTES_MAX,
  SESSIONS_MAX,
  UNACKED_ANSWERS_MAX,
} from './executor/sessions.js'
export { FIRST_LEVEL, LATEST_LEVEL, MEMBERSHIP_LEVEL, RIGHTS_LEVEL, SNAPSHOTS_LEVEL } from './feature-level.js'
export { memoryOf } from './key-value/entries.js'
export { KEY_TTL_MS_MAX } from './key-value/expiry.js'
export { KEY_BYTES_MAX, type Reason, startsWith, VALUE_BYTES_MAX } from './key-value/fields.js'
export * from './key-value/key-value-law.js'
export {
  type EndAnswer,
  type EndLease,
  type FreeLock,
  type GrantLease,
  type Holder,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  type LeaseAnswer,
  type LeaseOperation,
  LOCK_TEXT_BYTES_MAX,
  type LockAnswer,
  type LockRequest,
  type LockState,
  leaseEnded,
  PERMITS_MAX,
  type RenewAnswer,
  type RenewedLease,
  type ShareRequest,
  type StealRequest,
  type Unlock,
  type UnlockAnswer,
  WAITING_SHOWN_MAX,
} from './key-value/lease-operations.js'
export type { LockEntry, LockRange, LocksAnswer } from './key-value/lock-list.js'
export { OLD_NAMED_MAX, type OldLeases } from './key-value/old-leases.js'
export {
  type Answer,
  type CasAnswer,
  type CasCondition,
  casBody,
  type DeleteAnswer,
  deleteBody,
  endBody,
  freeBody,
  type GetAnswer,
  isRefusal,
  type LeasedPut,
  type Limit,
  type LimitAnswer,
  leaseBody,
  levelOfOperation,
  limitBody,
  lockBody,
  MEMORY_MAX_LEAST,
  maySetTtl,
  type Operation,
  type PutAnswer,
  putBody,
  type Refusal,
  readCasAnswer,
  readDeleteAnswer,
  readEndAnswer,
  readFreeAnswer,
  readGetAnswer,
  readLeaseAnswer,
  readLimitAnswer,
  readListAnswer,
  readLockAnswer,
  readLockState,
  readLocksAnswer,
  readOperation,
  readPutAnswer,
  readQuestion,
  readRenewAnswer,
  readTransactAnswer,
  readUnlockAnswer,
  shareBody,
  shortPutBody,
  stealBody,
  transactBody,
  unlockBody,
} from './key-value/operations.js'
export { PUT_JSON_HEAD_BYTES_MAX, PutJsonWriter } from './key-value/put-json-writer.js'
export {
  EMPTY_QUESTION,
  type GetQuestion,
  getQuestion,
  isRenewal,
  LIST_ENTRIES_MAX,
  type ListAnswer,
  type ListEntry,
  type ListQuestion,
  type ListRange,
  type LockQuestion,
  levelOfQuestion,
  listQuestion,
  lockQuestion,
  locksQuestion,
  type Question,
  RENEWED_MAX,
  type RenewQuestion,
  renewQuestion,
} from './key-value/questions.js'
export {
  type Condition,
  type IncrementResult,
  TRANSACTION_SIZE_MAX,
  type Transact,
  type TransactAnswer,
  type Transaction,
  type TransactOperation,
  type TransactPut,
  type TransactResult,
} from './key-value/transaction-json.js'
export type { Law } from './law.js'
export type { Pieces } from './piece-reader.js'
export { type OwnBytes, ownBytesJson, ownBytesText, withoutControls } from './readable.js'
export { shortLivedBytes } from './short-lived-bytes.js'
