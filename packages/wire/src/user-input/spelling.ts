/** One typo is tolerated per this many letters, and always at least one. */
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
    .map((name) => ({ name, distance: editDistance(mistyped, name) }))
    .filter(({ name, distance }) => distance <= mistakes && distance < name.length)
    .sort((a, b) => a.distance - b.distance)
  const begun = mistyped.length >= PREFIX_LETTERS ? names.find((name) => name.startsWith(mistyped)) : undefined
  return likely[0]?.name ?? begun ?? null
}

/** The number of letters to insert, delete, replace or swap with the next one (Damerau-Levenshtein distance). */
export function editDistance(a: string, b: string): number {
  let before: number[] = []
  let above = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1]
      let least = Math.min((above[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, (above[j - 1] ?? 0) + (same ? 0 : 1))
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]
      if (isSwapped) least = Math.min(least, (before[j - 2] ?? 0) + 1)
      row.push(least)
    }
    before = above
    above = row
  }
  return above[b.length] ?? 0
}
