import { decodeFields, type Fields, isValue, isVersion, isWhole, type Reason } from './fields.ts'
import {
  type AcquireAnswer,
  type EndAnswer,
  type FreeAnswer,
  type FreeTokenAnswer,
  isAcquireAnswer,
  isEndAnswer,
  isFreeAnswer,
  isFreeTokenAnswer,
  isLeaseAnswer,
  isLockAnswer,
  isLockState,
  isRenewAnswer,
  isUnlockAnswer,
  type LeaseAnswer,
  type LockAnswer,
  type LockState,
  type RenewAnswer,
  type UnlockAnswer,
} from './lease-operations.ts'
import { isLocksAnswer, type LocksAnswer } from './lock-list.ts'
import { isListAnswer, type ListAnswer } from './questions.ts'
import { isTransactAnswer, type TransactAnswer } from './transactions.ts'

/** The answers of the key-value law, and their parsers for clients. Every export here is re-exported by the package. */

/** The answer to an operation or question that the law cannot parse or does not allow. Nothing was changed. */
export interface Refusal {
  readonly refused: Reason
}
/** The answer to a put. A key's version is the number of the decree that wrote it. */
export interface PutAnswer {
  readonly version: number
}
/** The answer to a delete: whether the key had a value. */
export interface DeleteAnswer {
  readonly deleted: boolean
}
/** The answer to a compare-and-set, with the key's resulting `value` and `version`; null if the key does not exist. */
export interface CasAnswer extends Omit<GetAnswer, 'lease'> {
  readonly ok: boolean
}
/** The limit that is in force, and the memory that keys and values take. */
export interface LimitAnswer {
  readonly limit: number
  readonly used: number
}
/** A prefix's new and previous limit, each null for none, and the memory that its keys use. */
export interface PrefixLimitAnswer {
  readonly limit: number | null
  readonly previous: number | null
  readonly used: number
}
/** The answer to a get. `value` and `version` are null if the key does not exist. */
export interface GetAnswer {
  readonly value: string | null
  readonly version: number | null
  /** The key's remaining TTL, if it has one. */
  readonly ttlMs?: number
  /** The key's lease, if it has one. Reported from feature level 4 on. */
  readonly lease?: number
}
export type Answer =
  | PutAnswer
  | DeleteAnswer
  | CasAnswer
  | LimitAnswer
  | PrefixLimitAnswer
  | GetAnswer
  | TransactAnswer
  | LeaseAnswer
  | EndAnswer
  | LockAnswer
  | AcquireAnswer
  | UnlockAnswer
  | FreeAnswer
  | FreeTokenAnswer
  | LocksAnswer
  | ListAnswer
  | LockState
  | RenewAnswer
  | Refusal

/**
 * Parses the answer to a put. The functions below do the same for the other answers.
 * @throws RangeError if the bytes are not such an answer, as from another law or version
 */
export const readPutAnswer = (answer: Uint8Array): PutAnswer | Refusal => readAnswer(answer, isPutAnswer)
export const readDeleteAnswer = (answer: Uint8Array): DeleteAnswer | Refusal => readAnswer(answer, isDeleteAnswer)
export const readCasAnswer = (answer: Uint8Array): CasAnswer | Refusal => readAnswer(answer, isCasAnswer)
export const readLimitAnswer = (answer: Uint8Array): LimitAnswer | Refusal => readAnswer(answer, isLimitAnswer)
export const readPrefixLimitAnswer = (answer: Uint8Array): PrefixLimitAnswer | Refusal =>
  readAnswer(answer, isPrefixLimitAnswer)
/** Decodes the answer of `KeyValueLaw` to a `getQuestion`. */
export const readGetAnswer = (answer: Uint8Array): GetAnswer | Refusal => readAnswer(answer, isGetAnswer)
export const readTransactAnswer = (answer: Uint8Array): TransactAnswer | Refusal => readAnswer(answer, isTransactAnswer)
export const readLeaseAnswer = (answer: Uint8Array): LeaseAnswer | Refusal => readAnswer(answer, isLeaseAnswer)
export const readEndAnswer = (answer: Uint8Array): EndAnswer | Refusal => readAnswer(answer, isEndAnswer)
export const readLockAnswer = (answer: Uint8Array): LockAnswer | Refusal => readAnswer(answer, isLockAnswer)
export const readAcquireAnswer = (answer: Uint8Array): AcquireAnswer | Refusal => readAnswer(answer, isAcquireAnswer)
export const readUnlockAnswer = (answer: Uint8Array): UnlockAnswer | Refusal => readAnswer(answer, isUnlockAnswer)
export const readFreeAnswer = (answer: Uint8Array): FreeAnswer | Refusal => readAnswer(answer, isFreeAnswer)
export const readFreeTokenAnswer = (answer: Uint8Array): FreeTokenAnswer | Refusal =>
  readAnswer(answer, isFreeTokenAnswer)
export const readLocksAnswer = (answer: Uint8Array): LocksAnswer | Refusal => readAnswer(answer, isLocksAnswer)
export const readListAnswer = (answer: Uint8Array): ListAnswer | Refusal => readAnswer(answer, isListAnswer)
export const readLockState = (answer: Uint8Array): LockState | Refusal => readAnswer(answer, isLockState)
export const readRenewAnswer = (answer: Uint8Array): RenewAnswer | Refusal => readAnswer(answer, isRenewAnswer)

export const isRefusal = (answer: Answer): answer is Refusal => 'refused' in answer

/** @param isForm whether an object has all fields of T, each with a value of its type */
function readAnswer<T extends Answer>(answer: Uint8Array, isForm: (fields: Fields<T>) => boolean): T | Refusal {
  const fields = decodeFields<T | Refusal>(answer)
  if (fields !== null && (isForm(fields) || typeof fields.refused === 'string')) return fields as T | Refusal
  throw new RangeError('this is not an answer of the key-value law')
}

const isPutAnswer = (fields: Fields<PutAnswer>): boolean => isVersion(fields.version)
const isDeleteAnswer = (fields: Fields<DeleteAnswer>): boolean => typeof fields.deleted === 'boolean'
const isLimitAnswer = (fields: Fields<LimitAnswer>): boolean => isVersion(fields.limit) && isWhole(fields.used)
const isPrefixLimitAnswer = ({ limit, previous, used }: Fields<PrefixLimitAnswer>): boolean =>
  [limit, previous].every((bytes) => bytes === null || isVersion(bytes)) && isWhole(used)
const isGetAnswer = ({ value, version }: Fields<GetAnswer>): boolean =>
  (isValue(value) && isVersion(version)) || (value === null && version === null)
const isCasAnswer = (fields: Fields<CasAnswer>): boolean => typeof fields.ok === 'boolean' && isGetAnswer(fields)
