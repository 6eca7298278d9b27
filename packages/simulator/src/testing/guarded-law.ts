import {
  type DefinedLaw,
  defineLaw,
  hasPromises,
  isDefinedLaw,
  type Law,
  type LawFunctions,
  Refused,
  type State,
} from '@paxon/law'
import { Leftovers } from '@paxon/priest'

/**
 * Wraps a law so that its commands are refused if they use the clock or random numbers, or leave asynchronous work
 * behind. All priests of a test share one clock, so such a command would usually work in tests and diverge only in
 * production.
 */
export function guardedLaw(law: Law | DefinedLaw): Law | DefinedLaw {
  if (!isDefinedLaw(law)) return law
  const commands = Object.entries(law.commands).map(([name, work]): [string, LawFunctions[string]] => [
    name,
    (...args) => guarded(name, () => work.apply(law.commands, args)),
  ])
  const migrate = (state: State, from: number) => guarded('migrate', () => law.migrate?.(state, from))
  return defineLaw({ ...law, commands: Object.fromEntries(commands), ...(law.migrate && { migrate }) })
}

/** Some builds of Node have no `Temporal`. */
const NOW: object = globalThis.Temporal?.Now ?? {}
const CLOCKS = Object.entries(Object.getOwnPropertyDescriptors(NOW))

function guarded(command: string, work: () => unknown): unknown {
  // Throw `Refused`, because only a refusal's message reaches the caller, and the test's author needs to read it.
  const refuse = (what: string, instead: string): never => {
    throw new Refused(`The command ${command} uses ${what}, which differs between priests: use ${instead}.`)
  }
  const [RealDate, now, random] = [Date, Date.now, Math.random]
  Date.now = () => refuse('Date.now', 'state.time or an argument')
  Math.random = () => refuse('Math.random', 'state.decree or an argument')
  globalThis.Date = new Proxy(RealDate, {
    apply: () => refuse('Date()', 'state.time or an argument'),
    construct: (target, args, newTarget) =>
      args.length === 0 ? refuse('new Date()', 'an argument') : Reflect.construct(target, args, newTarget),
  })
  for (const [name] of CLOCKS) Reflect.set(NOW, name, () => refuse(`Temporal.Now.${name}`, 'state.time or an argument'))
  const places: string[] = []
  const leftovers = new Leftovers(({ where }) => places.push(where))
  try {
    const result = work()
    leftovers.stop()
    // A result that contains promises is left to the law, which refuses it and handles the promises' rejections.
    if (places.length === 0 || hasPromises(result)) return result
    throw new Refused(`The command ${command} leaves asynchronous work behind ${places[0]}: make it synchronous.`)
  } finally {
    leftovers.stop()
    globalThis.Date = RealDate
    Date.now = now
    Math.random = random
    for (const [name, { value }] of CLOCKS) Reflect.set(NOW, name, value)
  }
}
