import { quoted } from '@paxon/wire'

/** All options of a call by their names. The type sees to it that a new option is not left out. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>

/**
 * Warns of fields that are no options of a call, and so have no effect. It never throws: a program may hand over an
 * object of its own that has more in it. Values are not shown, since one may be a secret.
 * @param call names it in the warning: `cas`, `a Priest`
 * @param advice what to do instead, by the names of fields
 */
export type WarnOfIgnored = (
  call: string,
  given: object | undefined,
  names: Readonly<Record<string, true>>,
  advice?: ReadonlyMap<string, string>,
) => void

/** The most fields that a process is warned of. Their names may come from data, and each one is remembered. */
const WARNED_MAX = 1_000

/** Warns once for each call and field, however often the call is made. */
export function warningOnce(warn: (message: string) => void): WarnOfIgnored {
  const warned = new Set<string>()
  return (call, given, names, advice) => {
    if (typeof given !== 'object' || given === null) return
    const ignored: string[] = []
    for (const name of Object.keys(given)) {
      if (Object.hasOwn(names, name) || Reflect.get(given, name) === undefined) continue
      const field = `${call} ${name}`
      if (warned.has(field) || warned.size >= WARNED_MAX) continue
      warned.add(field)
      ignored.push(name)
    }
    if (ignored.length === 0) return
    const options = `Its options are ${Object.keys(names).join(', ') || 'none'}.`
    const what = new Set(ignored.map((name) => advice?.get(name) ?? options))
    warn(`paxon: ${call} ignores ${ignored.map((name) => quoted(name)).join(', ')}. ${[...what].join(' ')}`)
  }
}
