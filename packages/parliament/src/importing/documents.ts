// YAML and .properties files may have several documents. Spring lays those of a profile over the shared ones.

/** A document that has settings. */
export interface Document {
  /** From 1. Empty documents count, so that no number changes when a profile is emptied. */
  readonly number: number
  /** Spring reads it only for some profile. */
  hasProfile: boolean
}

/** Whether a setting makes its document one of a profile. Spring ignores the letter case. */
export const namesProfile = (name: string): boolean => /^spring\.(?:config\.activate\.|profiles(?:\[|$))/i.test(name)

/**
 * Checks the numbers of `--document`, and says which documents they leave out.
 * @param count of all documents, also the empty ones
 * @throws RangeError which ends a sentence that begins with the name of the file
 */
export function checkChoice(
  chosen: ReadonlySet<number>,
  documents: readonly Document[],
  count: number,
  onNote?: (note: string) => void,
): void {
  for (const number of chosen)
    if (number > count) throw new RangeError(`has no document ${number}: give --document from 1 to ${count}`)
  const leftOut = documents.filter(({ number }) => !chosen.has(number))
  if (leftOut.length === 0) return
  const shared = leftOut.filter(({ hasProfile }) => !hasProfile)
  const lacksShared = shared.length > 0 && documents.some(({ number, hasProfile }) => hasProfile && chosen.has(number))
  const all = [...chosen, ...shared.map(({ number }) => number)].sort((a, b) => a - b)
  const why = lacksShared ? `; Spring also reads those without a profile, as --document '${all.join(',')}' does` : ''
  onNote?.(`left out ${documentsText(leftOut)} of ${count}${why}`)
}

const NAMED_MAX = 20

/** Such as `document 2` and `documents 2, 3`. */
export function documentsText(documents: readonly Document[]): string {
  const numbers = documents.slice(0, NAMED_MAX).map(({ number }) => number)
  return `document${numbers.length === 1 ? '' : 's'} ${numbers.join(', ')}${documents.length > NAMED_MAX ? ', …' : ''}`
}
