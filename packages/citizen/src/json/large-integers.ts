import { type Path, partsOf } from './draft.ts'
import { DEPTH_MAX } from './fingerprint.ts'

// `JSON.parse` rounds integers above 2^53, such as the 64-bit ids that programs in other languages store.

/** Returns the parsed values of the integers in `json` that `JSON.parse` rounds. */
export function roundedIn(json: string): Set<unknown> {
  if (!/\d{16}/.test(json)) return new Set()
  const tokens = json.replace(/\\./g, '').match(/"[^"]*"|[-+.\deE]+/g) ?? []
  return new Set(tokens.filter((token) => /^-?\d{16,}$/.test(token) && String(Number(token)) !== token).map(Number))
}

/**
 * Replaces each rounded integer in `parsed` by a getter that throws. A schema that ignores the integer then works as
 * usual, while one that checks or converts it fails. A look at the schema's output would miss a conversion.
 * @returns whether `json` has such an integer
 */
export function guardRounded(json: string, parsed: unknown, errorAt: (path: Path) => Error): boolean {
  const rounded = roundedIn(json)
  if (rounded.size === 0) return false
  // `partsOf` stops at `DEPTH_MAX`, so an object there may hide one.
  const suspects = partsOf(parsed).filter(
    ({ value, path }) => rounded.has(value) || (path.length > DEPTH_MAX && Object(value) === value),
  )
  for (const { path } of suspects) {
    const name = path.at(-1)
    if (name === undefined) throw errorAt(path)
    const parent = path.slice(0, -1).reduce((part, step) => Reflect.get(Object(part), step), parsed)
    Object.defineProperty(parent, name, {
      get() {
        throw errorAt(path)
      },
    })
  }
  return true
}
