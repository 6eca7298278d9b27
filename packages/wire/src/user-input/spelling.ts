import editDistance from 'damerau-levenshtein'

/** One typo is tolerated per this many letters, and always at least one. Two swapped letters are one typo. */
const LETTERS_PER_MISTAKE = 3
/** The minimum length at which a prefix of a name matches that name. */
const PREFIX_LETTERS = 3

/** The name that the user most likely meant by a mistyped one; null if none is likely. */
export function nearestName(mistyped: string, names: readonly string[]): string | null {
  const mistakes = Math.max(1, Math.floor(mistyped.length / LETTERS_PER_MISTAKE))
  const likely = names
    // Skip names half as long as the input or shorter: they cannot match, and a long input makes the distance slow to
    // compute.
    .filter((name) => mistyped.length < 2 * name.length)
    .map((name) => ({ name, distance: editDistance(mistyped, name).steps }))
    .filter(({ name, distance }) => distance <= mistakes && distance < name.length)
    .sort((a, b) => a.distance - b.distance)
  const begun = mistyped.length >= PREFIX_LETTERS ? names.find((name) => name.startsWith(mistyped)) : undefined
  return likely[0]?.name ?? begun ?? null
}
