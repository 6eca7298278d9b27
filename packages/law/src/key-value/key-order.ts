/** Whether key `a` sorts before key `b` in UTF-8 byte order. */
export const isBefore = (a: string, b: string): boolean => sortKeyOf(a) < sortKeyOf(b)

/**
 * Maps a key to a string for which `<` gives UTF-8 order. JavaScript compares UTF-16 code units, which matches UTF-8
 * except from U+D800 on: characters above U+FFFF use the surrogates U+D800 to U+DFFF, but must sort after U+FFFF. So
 * this swaps the surrogates with the code units above them. Hardly any key has such units.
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
