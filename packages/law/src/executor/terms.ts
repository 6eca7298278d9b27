import { decodeUtf8, encodeUtf8 } from '../encoding.js'
import { isWhole } from '../operations/fields.js'

const MODES = ['running', 'paused', 'paused briefly'] as const

/** Replaces the {@link Terms}, at feature level 6. It has no time. */
export interface AmendEnvelope {
  readonly kind: 'amend'
  /** The last decree that replaced them. After another one this has no effect. */
  readonly after: number
  /** A paused law carries out no petition. Presidents end a brief pause by themselves. */
  readonly mode: (typeof MODES)[number]
  /** The commands in force. Null for a law of bytes, and before the first of these decrees. */
  readonly commands: readonly string[] | null
}

/** What the replicated state says about a law of the user's own (docs/internals/PROTOCOL.md, "Changing a law"). */
export interface Terms extends Pick<AmendEnvelope, 'mode' | 'commands'> {
  readonly amendedAt: number
  /** The decree with which the last pause began, however often it was repeated; 0 if there was none. */
  readonly pausedAt: number
}

export const NO_TERMS: Terms = { amendedAt: 0, mode: 'running', commands: null, pausedAt: 0 }

/** The terms after decree `number`; null if it is out of turn. */
export function amended(terms: Terms, number: number, { after, mode, commands }: AmendEnvelope): Terms | null {
  if (after !== terms.amendedAt) return null
  return {
    amendedAt: number,
    mode,
    commands,
    pausedAt: mode === 'running' || terms.mode !== 'running' ? terms.pausedAt : number,
  }
}

/** What follows the version and the kind of the envelope. */
export const amendmentBytes = ({ after, mode, commands }: AmendEnvelope): Uint8Array =>
  encodeUtf8(JSON.stringify([after, mode, commands]))

export function readAmendment(bytes: Uint8Array): AmendEnvelope | null {
  const text = decodeUtf8(bytes) ?? ''
  try {
    const { amendedAt: after, mode, commands } = termsFrom([...JSON.parse(text), 0])
    return JSON.stringify([after, mode, commands]) === text ? { kind: 'amend', after, mode, commands } : null
  } catch {
    return null
  }
}

/** As a snapshot has them. */
export const termsJson = ({ amendedAt, mode, commands, pausedAt }: Terms): unknown[] | null =>
  amendedAt === 0 ? null : [amendedAt, mode, commands, pausedAt]

/** @throws RangeError */
export function termsFrom([amendedAt, given, commands, pausedAt]: readonly unknown[]): Terms {
  const mode = MODES.find((each) => each === given)
  if (!isWhole(amendedAt) || !isWhole(pausedAt) || mode === undefined || !(commands === null || isNames(commands)))
    throw new RangeError('the terms of the law are malformed')
  return { amendedAt, mode, commands, pausedAt }
}

const isNames = (given: unknown): given is string[] =>
  Array.isArray(given) && given.every((name) => typeof name === 'string')
