/** The types that identify a legislator: names, incarnations, births and seats (section 3.3.6 of the paper). */

declare const brand: unique symbol
/** A nominal type: a string or number that the compiler does not let mix with other strings or numbers. */
export type Brand<T, B extends string> = T & { readonly [brand]: B }

/** A priest's name, `[a-z][a-z0-9-]{0,30}`; names are ordered by bytes. */
export type Name = Brand<string, 'Name'>
/**
 * A ledger's storage id: 64 random bits generated when it is created, as 16 hex digits. It distinguishes a priest's new
 * ledger from a lost one.
 */
export type Birth = Brand<string, 'Birth'>

const NAME = /^[a-z][a-z0-9-]{0,30}$/
const BIRTH = /^[0-9a-f]{16}$/

export const isName = (text: string): text is Name => NAME.test(text)
export const isBirth = (text: string): text is Birth => BIRTH.test(text)

/** @throws RangeError if `text` is not a valid name. */
export function nameOf(text: string): Name {
  if (!isName(text))
    throw new RangeError(
      `"${text}" is not a valid name: use a letter, then up to 30 letters, digits and dashes, all lower case.`,
    )
  return text
}

const LETTERS =
  'alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu nu xi omicron pi rho sigma tau upsilon phi chi psi omega'

/** The default names for priests: the Greek letters, in order. */
export const ISLAND_NAMES: readonly Name[] = LETTERS.split(' ').map(nameOf)

/** @throws RangeError if `text` is not 16 lower-case hex digits. */
export function birthOf(text: string): Birth {
  if (!isBirth(text)) throw new RangeError(`"${text}" is not a valid birth: it must be 16 hex digits, in lower case.`)
  return text
}

/**
 * A priest's name and incarnation number, which starts at 1. A priest that has lost its ledger rejoins with the next
 * incarnation.
 */
export interface Legislator {
  readonly name: Name
  readonly incarnation: number
}

/**
 * A legislator together with its ledger's birth (storage id). A promise or vote counts only if name and birth match the
 * roll.
 */
export interface Identity extends Legislator {
  readonly birth: Birth
}

/**
 * An entry of the roll. In a real parliament every seat has weight 1. Only the simulator uses other weights, to
 * demonstrate the effect of a quorum that is too small.
 */
export interface Seat extends Identity {
  readonly weight: number
}

export const sameLegislator = (a: Legislator, b: Legislator): boolean =>
  a.name === b.name && a.incarnation === b.incarnation

/** Whether both lists have the same legislators in the same order. */
export const sameLegislators = (a: readonly Legislator[], b: readonly Legislator[]): boolean =>
  a.length === b.length &&
  a.every((legislator, i) => {
    const other = b[i]
    return other !== undefined && sameLegislator(legislator, other)
  })

export const sameIdentity = (a: Identity, b: Identity): boolean => sameLegislator(a, b) && a.birth === b.birth

/** Formats a legislator for logs, files and frames: `alpha`, or `alpha.2` for its second incarnation. */
export const legislatorText = (l: Legislator): string => (l.incarnation === 1 ? l.name : `${l.name}.${l.incarnation}`)

const LEGISLATOR = /^([a-z][a-z0-9-]{0,30})(?:\.([1-9][0-9]{0,8}))?$/

/** Parses the output of {@link legislatorText}. Returns null if `text` is invalid. */
export function parseLegislator(text: string): Legislator | null {
  const parts = LEGISLATOR.exec(text)
  if (parts === null) return null
  const [, name, incarnation] = parts
  return { name: nameOf(name ?? ''), incarnation: incarnation === undefined ? 1 : Number(incarnation) }
}
