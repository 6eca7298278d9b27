import { asGiven } from './calls/body-forms.ts'
import type { Answer } from './calls/call.ts'
import { checkedBytes } from './calls/caller.ts'
import type { LawCalls } from './calls/law-calls.ts'
import { adviceOnLocks } from './keys/fence.ts'
import { noteWrite } from './keys/plain-reads.ts'
import { type CallOptions, checkCall, type InquiryOptions, OF_EVERY_CALL, OF_INQUIRY } from './options.ts'

// `propose` and `inquire`, which send a law the bytes that the program has encoded itself.

/** The result of `propose`. */
export interface Proposed {
  /** The number of the decree. A call that was retried gets that of its first execution. */
  readonly decree: number
  /** What the law answered. */
  readonly answer: Uint8Array
}

/** The result of `inquire`. */
export interface Inquired {
  /** The answer includes all decrees up to this number. */
  readonly decree: number
  /** The name of the priest that answered. */
  readonly by: string
  /** What the law answered. */
  readonly answer: Uint8Array
}

export function propose(calls: LawCalls, body: Uint8Array, options?: CallOptions): Promise<Proposed> {
  // Copy the answer: it is a view into the received frame, and would keep that whole frame in memory.
  const read = ({ decree, body: answer }: Answer) => ({ decree, answer: answer.slice() })
  const copy = () => {
    checkCall('propose', options, OF_EVERY_CALL, adviceOnLocks(options, 'put the condition "held" into the decree'))
    // We cannot tell which keys a raw body writes. So tell any enclosing `atomically` that all keys (the empty
    // prefix) may have been written.
    noteWrite('', 'prefix')
    return copyOf(body)
  }
  return calls.petition(copy, options, read)
}

export function inquire(calls: LawCalls, question: Uint8Array, options?: InquiryOptions): Promise<Inquired> {
  const read = ({ decree, by, body: answer }: Answer) => ({ decree, by, answer: answer.slice() })
  const copy = () => {
    checkCall('inquire', options, OF_INQUIRY)
    return copyOf(question)
  }
  return calls.inquiry(copy, options, read)
}

/** Copies the caller's array, which might be mutated before it is sent or retried. */
const copyOf = (bytes: Uint8Array): Uint8Array => asGiven(new Uint8Array(checkedBytes(bytes)))
