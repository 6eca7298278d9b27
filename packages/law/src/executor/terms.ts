import { decodeUtf8, encodeUtf8 } from '../encoding.ts'
import { isWhole } from '../operations/fields.ts'

const MODES = ['running', 'paused', 'paused briefly'] as const

/**
 * A decree that changes a custom law's replicated settings ({@link Terms}), from feature level 6 on. It carries no
 * timestamp.
 */
export interface AmendEnvelope {
  readonly kind: 'amend'
  /** The number of the previous `amend` decree. This decree is ignored if another `amend` has taken effect since. */
  readonly after: number
  /**
   * Whether the law is paused, in which case it applies no petition. The president ends a brief pause automatically.
   */
  readonly mode: (typeof MODES)[number]
  /** The commands in force (enabled). Null for a law not made with `defineLaw`, and before the first `amend`. */
  readonly commands: readonly string[] | null
  /**
   * The ledger ids of the priests that restarted during the last change of the law, and so are taken to run the new
   * code. If absent, the list is kept.
   */
  readonly witnesses?: readonly string[]
  /** The revision, above 1, to which the state is migrated (feature level 7). */
  readonly revision?: number
}

/**
 * The replicated settings of a custom law, such as its enabled commands and whether it is paused
 * (docs/internals/LAWS.md).
 */
export interface Terms extends Pick<AmendEnvelope, 'mode' | 'commands' | 'witnesses'> {
  readonly amendedAt: number
  /** The decree that began the last pause; pausing again while paused does not change it. 0 if there was no pause. */
  readonly pausedAt: number
  /** The law revision that the state has been migrated to. */
  readonly revision: number
}

export const NO_TERMS: Terms = { amendedAt: 0, mode: 'running', commands: null, pausedAt: 0, revision: 1 }

/** Returns the terms after `amend` decree `number`, or null if it is outdated or would lower the revision. */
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

/** Encodes the part of an `amend` envelope after its version and kind bytes. */
export const amendmentBytes = (envelope: AmendEnvelope): Uint8Array => encodeUtf8(amendmentText(envelope))

const amendmentText = (envelope: AmendEnvelope): string =>
  JSON.stringify([envelope.after, envelope.mode, envelope.commands, ...lastFields(envelope)])

/** The optional trailing fields. Revision 1 is omitted, so that the bytes match the format of feature level 6. */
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

/** Returns the terms in their snapshot format, or null if they are still the defaults. */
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
