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
  /** The births that took part in the last change of the law. A decree without them leaves them as they are. */
  readonly witnesses?: readonly string[]
  /** At feature level 7: the state is migrated to this revision, which is above 1. */
  readonly revision?: number
}

/** What the replicated state says about a law of the user's own (docs/internals/LAWS.md). */
export interface Terms extends Pick<AmendEnvelope, 'mode' | 'commands' | 'witnesses'> {
  readonly amendedAt: number
  /** The decree with which the last pause began, however often it was repeated; 0 if there was none. */
  readonly pausedAt: number
  /** The revision of the law whose shape the state has. */
  readonly revision: number
}

export const NO_TERMS: Terms = { amendedAt: 0, mode: 'running', commands: null, pausedAt: 0, revision: 1 }

/** The terms after decree `number`; null if it is out of turn. */
export function amended(terms: Terms, number: number, envelope: AmendEnvelope): Terms | null {
  const { after, mode, commands, witnesses = terms.witnesses, revision = terms.revision } = envelope
  if (after !== terms.amendedAt || revision < terms.revision) return null
  return {
    amendedAt: number,
    mode,
    commands,
    revision,
    pausedAt: mode === 'running' || terms.mode !== 'running' ? terms.pausedAt : number,
    ...(witnesses && { witnesses }),
  }
}

/** What follows the version and the kind of the envelope. */
export const amendmentBytes = (envelope: AmendEnvelope): Uint8Array => encodeUtf8(amendmentText(envelope))

const amendmentText = (envelope: AmendEnvelope): string =>
  JSON.stringify([envelope.after, envelope.mode, envelope.commands, ...lastFields(envelope)])

/** Without a revision, the bytes are those of feature level 6. */
const lastFields = ({ witnesses, revision = 1 }: AmendEnvelope | Terms): unknown[] =>
  revision > 1 ? [witnesses ?? null, revision] : witnesses ? [witnesses] : []

export function readAmendment(bytes: Uint8Array): AmendEnvelope | null {
  const text = decodeUtf8(bytes) ?? ''
  try {
    const [number, mode, commands, ...last] = JSON.parse(text)
    const { amendedAt: after, pausedAt: _, revision, ...terms } = termsFrom([number, mode, commands, 0, ...last])
    const envelope: AmendEnvelope = { kind: 'amend', after, ...terms, ...(revision > 1 && { revision }) }
    return amendmentText(envelope) === text ? envelope : null
  } catch {
    return null
  }
}

/** As a snapshot has them. */
export function termsJson(terms: Terms): unknown[] | null {
  const { amendedAt, mode, commands, pausedAt, revision } = terms
  return amendedAt === 0 && revision === 1 ? null : [amendedAt, mode, commands, pausedAt, ...lastFields(terms)]
}

/** @throws RangeError */
export function termsFrom(fields: readonly unknown[]): Terms {
  const [amendedAt, given, commands, pausedAt, witnesses = null, revision = 1] = fields
  const mode = MODES.find((each) => each === given)
  if (!isWhole(amendedAt) || !isWhole(pausedAt) || mode === undefined || !(commands === null || isNames(commands)))
    throw new RangeError('the terms of the law are malformed')
  if (witnesses !== null && !isNames(witnesses)) throw new RangeError('the witnesses of the law are malformed')
  if (!isWhole(revision) || revision < 1) throw new RangeError('the revision of the law is malformed')
  return { amendedAt, mode, commands, pausedAt, revision, ...(witnesses && { witnesses }) }
}

const isNames = (given: unknown): given is string[] =>
  Array.isArray(given) && given.every((name) => typeof name === 'string')
