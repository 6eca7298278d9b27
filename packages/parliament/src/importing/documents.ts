// A YAML or .properties file may consist of several documents. In Spring, some of them apply only to one profile, and
// override the shared ones.

/** A document that has settings. */
export interface Document {
  /** The 1-based position in the file. Empty documents count, so that emptying a profile renumbers nothing. */
  readonly number: number
  /** Whether Spring reads this document only for a certain profile. */
  hasProfile: boolean
}

/** Whether a setting of this name ties its document to a Spring profile. Spring ignores case. */
export const namesProfile = (name: string): boolean => /^spring\.(?:config\.activate\.|profiles(?:\[|$))/i.test(name)

/**
 * Validates the numbers given with `--document`, and reports which documents they leave out.
 * @param count the number of documents, including empty ones
 * @throws RangeError whose message is meant to follow the file name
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

export function documentsText(documents: readonly Document[]): string {
  const numbers = documents.slice(0, NAMED_MAX).map(({ number }) => number)
  return `document${numbers.length === 1 ? '' : 's'} ${numbers.join(', ')}${documents.length > NAMED_MAX ? ', …' : ''}`
}
