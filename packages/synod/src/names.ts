/** Who a legislator is: names, incarnations, births and seats (the paper, section 3.3.6). */

declare const brand: unique symbol
/** A string or number that the compiler tells apart from others. */
export type Brand<T, B extends string> = T & { readonly [brand]: B }

/** A priest's name, `[a-z][a-z0-9-]{0,30}`; names are ordered by bytes. */
export type Name = Brand<string, 'Name'>
/**
 * 64 random bits drawn when a ledger is made, as 16 hex digits. They tell a new ledger from a lost one
 * of the same name.
 */
export type Birth = Brand<string, 'Birth'>

const NAME = /^[a-z][a-z0-9-]{0,30}$/
const BIRTH = /^[0-9a-f]{16}$/

export const isName = (text: string): text is Name => NAME.test(text)
export const isBirth = (text: string): text is Birth => BIRTH.test(text)

/** @throws RangeError when the text is no name. */
export function nameOf(text: string): Name {
  if (!isName(text))
    throw new RangeError(
      `"${text}" is not a valid name: use a letter, then up to 30 letters, digits and dashes, all lower case.`,
    )
  return text
}

const LETTERS =
  'alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu nu xi omicron pi rho sigma tau upsilon phi chi psi omega'

/** The names of priests for which nobody has chosen any, in their order: the Greek letters. */
export const ISLAND_NAMES: readonly Name[] = LETTERS.split(' ').map(nameOf)

/** @throws RangeError when the text is no birth. */
export function birthOf(text: string): Birth {
  if (!isBirth(text)) throw new RangeError(`"${text}" is not a valid birth: it must be 16 hex digits, in lower case.`)
  return text
}

/** A name and an incarnation, from 1. A priest that has lost its ledger comes back under the next incarnation. */
export interface Legislator {
  readonly name: Name
  readonly incarnation: number
}

/** A legislator with the birth of its ledger. Both must agree with the roll before a promise or a vote counts. */
export interface Identity extends Legislator {
  readonly birth: Birth
}

/**
 * An entry of the roll. In a real parliament every seat has weight 1. Only the simulator's chamber sets another, to
 * show what a quorum that is too small does.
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

/** `alpha`, and `alpha.2` for its second incarnation: the written form in logs, files and frames. */
export const legislatorText = (l: Legislator): string => (l.incarnation === 1 ? l.name : `${l.name}.${l.incarnation}`)

const LEGISLATOR = /^([a-z][a-z0-9-]{0,30})(?:\.([1-9][0-9]{0,8}))?$/

/** Reads {@link legislatorText} back; null when the text is not a legislator. */
export function parseLegislator(text: string): Legislator | null {
  const parts = LEGISLATOR.exec(text)
  if (parts === null) return null
  const [, name, incarnation] = parts
  return { name: nameOf(name ?? ''), incarnation: incarnation === undefined ? 1 : Number(incarnation) }
}
