import { INTEGER_BYTES, readInteger, writeInteger } from '../encoding.ts'
import type { DecreeEnvelope } from './envelope.ts'
import { UNACKED_ANSWERS_MAX } from './sessions.ts'

/**
 * Whether a petition only voids others of its session, so that a late copy of them is never applied. Such a petition
 * acknowledges its own number, and therefore reaches no law at any feature level. It voids all numbers up to `acked`,
 * and from `VOIDING_LEVEL` on also the higher ones that its body lists.
 */
export const isVoiding = ({ seq, acked, body }: Pick<DecreeEnvelope, 'seq' | 'acked' | 'body'>): boolean =>
  seq === acked &&
  body.length % INTEGER_BYTES === 0 &&
  body.length <= UNACKED_ANSWERS_MAX * INTEGER_BYTES &&
  voidedIn(body).every(Number.isSafeInteger)

export function voidingBody(seqs: readonly number[]): Uint8Array {
  const body = new Uint8Array(seqs.length * INTEGER_BYTES)
  for (const [i, seq] of seqs.entries()) writeInteger(body, i * INTEGER_BYTES, seq)
  return body
}

/** Reads what {@link voidingBody} wrote. */
export const voidedIn = (body: Uint8Array): number[] =>
  Array.from({ length: body.length / INTEGER_BYTES }, (_, i) => readInteger(body, i * INTEGER_BYTES))
