import { startOf } from '@paxon/archive'

const GREEK = 'αβγδεζηθικλμνξοπρστυφχψω'
const GREEK_NAMES =
  'alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu nu xi omicron pi rho sigma tau upsilon phi chi psi omega'.split(
    ' ',
  )

/** Returns a name's index in the Greek alphabet, ignoring a suffix as in `alpha.2`. Other names come after omega. */
function placeOf(name: string): number {
  const place = GREEK_NAMES.indexOf(name.split('.')[0] ?? '')
  return place < 0 ? GREEK.length : place
}

export const initialOf = (name: string): string => GREEK[placeOf(name)] ?? name.slice(0, 1)

/** Sorts Greek letter names in Greek order, then other names, with `p2` before `p10`. */
export const compareNames = (a: string, b: string): number =>
  placeOf(a) - placeOf(b) || a.localeCompare(b, 'en', { numeric: true })

/** Abbreviates a long decree number. After a restore, numbers have 16 digits, of which only the last few change. */
export const shortNumber = (number: number): string => (number < 1e8 ? `${number}` : `…${`${number}`.slice(-5)}`)

/** Joins names as `alpha, beta and gamma`. */
export function listed(names: Iterable<string>): string {
  const all = [...names]
  return all.length < 2 ? all.join('') : `${all.slice(0, -1).join(', ')} and ${all.at(-1)}`
}

/** Cuts a text that does not fit and ends it with an ellipsis, because SVG has no `text-overflow`. */
export function shortened(text: string, fits: (text: string) => boolean): string {
  if (fits(text)) return text
  const cutAt = (count: number) => `${startOf(text, count).trimEnd()}…`
  let [fitting, tooMany] = [0, text.length]
  while (tooMany - fitting > 1) {
    const count = (fitting + tooMany) >> 1
    if (fits(cutAt(count))) fitting = count
    else tooMany = count
  }
  return cutAt(fitting)
}
