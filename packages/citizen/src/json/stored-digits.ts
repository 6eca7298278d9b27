import type { Path } from './draft.ts'
import { DEPTH_MAX } from './fingerprint.ts'
import { roundedIn } from './large-integers.ts'
import { shapeBelow } from './origins.ts'

// `JSON.parse` keeps only about 17 digits of a number, and forgets a spelling such as `1.50`. Programs in other
// languages store both, so a typed `update` writes back the stored text of each number that it has not changed.

/** A number of a JSON text. */
interface Found {
  readonly token: string
  /** Its position among the numbers of the text. */
  readonly index: number
  readonly path: Path
  /**
   * Identifies the number by more and more of its surroundings: first by its value and shape, then also by the content
   * of its parent, and so on up to the root. Numbers with an equal entry lie at the same place in equal parts.
   */
  readonly places: number[]
}

const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[-+.\deE]*/g

/**
 * Returns `json` with the numbers that it has taken over from `stored` spelt as they are there. A number is traced by
 * the largest unchanged part that contains it, so it is also found in an array that was reordered.
 * @param unclear returns the error for a number whose stored digits cannot be determined
 */
export function withStoredDigits(json: string, stored: string, unclear: (path: Path) => Error): string {
  const respelt = new Set<number>()
  for (const [token] of stored.matchAll(STRINGS_AND_NUMBERS))
    if (token[0] !== '"' && token !== String(Number(token))) respelt.add(Number(token))
  if (respelt.size === 0) return json

  const ids = new Map<string, number>()
  const [olds, news] = [new Set(numbersIn(stored, respelt, ids)), new Set(numbersIn(json, respelt, ids))]
  const tokens = new Map<number, string>()
  // An item that was changed can look like another that has moved. So different numbers that look alike in the items of
  // one array are traced only if all of them stay where they are.
  const [oldKin, newKin] = [Map.groupBy(olds, kinOf), Map.groupBy(news, kinOf)]
  const lookalikes = new Set([...oldKin].flatMap(([kin, numbers]) => (areEqual(numbers) ? [] : [kin])))
  const mayBeAnother = (source: Found, target: Found, kin = kinOf(source)) =>
    lookalikes.has(kin) &&
    (oldKin.get(kin)?.length !== newKin.get(kin)?.length || source.path.some((step, i) => step !== target.path[i]))
  const pairBy = (placeOf: (number: Found) => number | undefined) => {
    const sources = Map.groupBy(olds, placeOf)
    for (const [place, targets] of Map.groupBy(news, placeOf)) {
      const twins = place === undefined ? [] : (sources.get(place) ?? [])
      const isClear = areEqual(twins)
      for (const [at, target] of targets.entries()) {
        const source = twins[at]
        if (source === undefined) break
        if (!isClear || mayBeAnother(source, target)) throw unclear(target.path)
        tokens.set(target.index, source.token)
        olds.delete(source)
        news.delete(target)
      }
    }
  }
  const depth = [...news].reduce((most, { path }) => Math.max(most, path.length), 0)
  for (let height = depth; height >= 0; height--) pairBy(({ places }) => places[height])
  // What is left may have moved to another field. Only digits follow it there: a spelling belongs to its field.
  for (const old of olds) if (exactly(old.token) === exactly(String(Number(old.token)))) olds.delete(old)
  pairBy(({ token }) => Number(token))
  // The function cannot have seen a rounded integer, so one without a source is in a copy of a stored part.
  const rounded = roundedIn(stored)
  for (const { token, path } of news) if (rounded.has(Number(token))) throw unclear(path)
  return mapNumbers(json, (token, index) => tokens.get(index) ?? token)
}

/** Is equal for numbers with the same value in JavaScript, whose paths differ only in the indexes of arrays. */
const kinOf = ({ places }: Found) => places[0]

const areEqual = (numbers: readonly Found[]): boolean => new Set(numbers.map(({ token }) => exactly(token))).size <= 1

/** Finds the numbers that have one of `values`. @param ids numbers the descriptions of parts, alike for all texts */
function numbersIn(json: string, values: ReadonlySet<number>, ids: Map<string, number>): Found[] {
  const idOf = (text: string) => ids.get(text) ?? ids.set(text, ids.size).size - 1
  const tokens: string[] = []
  const found: Found[] = []
  /** @returns an id of the part's content */
  const visit = (part: unknown, path: Path, shape: string): number => {
    if (typeof part === 'number') {
      const token = tokens[part] ?? ''
      const value = Number(token)
      if (values.has(value)) found.push({ token, index: part, path, places: [idOf(`@${value} ${shape}`)] })
      return idOf(String(value))
    }
    if (typeof part !== 'object' || part === null) return idOf(JSON.stringify(part))
    // A value that is deeper cannot be written.
    if (path.length > DEPTH_MAX) return -1
    const first = found.length
    const steps: (string | number)[] = Array.isArray(part) ? [...part.keys()] : Object.keys(part).sort()
    const parts = steps.map((step) => [step, visit(Reflect.get(part, step), [...path, step], shapeBelow(shape, step))])
    const id = idOf(JSON.stringify(parts))
    for (const { places, path: own } of found.slice(first))
      places.push(idOf(`#${id} ${places.at(-1)} ${own[path.length]}`))
    return id
  }
  // Each number becomes its index, so that the parsed value leads back to the text.
  visit(JSON.parse(mapNumbers(json, (token) => String(tokens.push(token) - 1))), [], '')
  return found
}

function mapNumbers(json: string, map: (token: string, index: number) => string): string {
  let count = 0
  return json.replace(STRINGS_AND_NUMBERS, (token) => (token[0] === '"' ? token : map(token, count++)))
}

/** Returns one spelling for all tokens that mean exactly the same number. */
function exactly(token: string): string {
  const [mantissa = '', exponent = 0] = token.split(/e/i)
  const [whole = '', fraction = ''] = mantissa.replace('-', '').split('.')
  const digits = whole + fraction
  const first = digits.search(/[1-9]/)
  if (first < 0) return '0'
  let end = digits.length
  while (digits[end - 1] === '0') end--
  return `${token[0] === '-' ? '-' : ''}.${digits.slice(first, end)}e${Number(exponent) + whole.length - first}`
}
