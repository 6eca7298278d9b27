import { badRequest, checkMs, checkOptionsOf, nameValue, type OptionNames } from '@paxon/wire'

/** Validates the arguments of an adapter, so that a mistake is reported at startup and not at the first request. */
export function checkAdapter(
  what: string,
  citizen: unknown,
  options: { readonly prefix?: string | undefined },
  names: OptionNames = { prefix: true },
): void {
  if (typeof Reflect.get(Object(citizen), 'transact') !== 'function')
    throw badRequest(`The first argument of ${what} must be a Citizen: await Citizen.connect(url) gives one.`)
  checkOptionsOf(what, options, names)
  for (const name of Object.keys(names).filter((each) => each !== 'prefix')) {
    const given: unknown = Reflect.get(options, name)
    if (given === undefined) continue
    if (name.endsWith('Ms')) checkMs(name, given, 2 ** 31 - 1)
    else if (typeof given !== 'boolean')
      throw badRequest(`${name} of ${what} is ${nameValue(given)}: it must be true or false.`)
  }
  const { prefix } = options
  if (prefix !== undefined && (typeof prefix !== 'string' || prefix === ''))
    throw badRequest(`The prefix of ${what} is ${nameValue(prefix)}: it must be a string that is not empty.`)
}
