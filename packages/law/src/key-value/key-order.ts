/** Whether the first key comes before the second one. */
export const isBefore = (a: string, b: string): boolean => sortKeyOf(a) < sortKeyOf(b)

/**
 * JavaScript compares texts by code units. That is the order of UTF-8 except from U+D800 on: characters beyond U+FFFF
 * are written with surrogates, U+D800 to U+DFFF, but come after U+FFFF. So the tree has keys in which the surrogates
 * have changed places with the units above them. Hardly any key has such units.
 */
export const sortKeyOf = (key: string): string =>
  ANY_HIGH.test(key) ? key.replace(ALL_HIGH, (unit) => shifted(unit, unit < '\ue000' ? 0x2000 : -0x800)) : key

export const keyOf = (sortKey: string): string =>
  ANY_HIGH.test(sortKey)
    ? sortKey.replace(ALL_HIGH, (unit) => shifted(unit, unit < '\uf800' ? 0x800 : -0x2000))
    : sortKey

const ANY_HIGH = /[\ud800-\uffff]/
const ALL_HIGH = /[\ud800-\uffff]/g
const shifted = (unit: string, by: number): string => String.fromCharCode(unit.charCodeAt(0) + by)
