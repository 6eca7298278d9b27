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
 * The same law, in whose commands the clock and random numbers throw. All priests of a test share one clock, so a
 * command that reads it would mostly pass there, and fail only in production. A command that leaves asynchronous
 * work behind is refused too.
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

function guarded(command: string, work: () => unknown): unknown {
  // The caller gets only the text of a refusal, and the author of the test needs to read this one.
  const refuse = (what: string, instead: string): never => {
    throw new Refused(`The command ${command} uses ${what}, which differs between priests: use ${instead}.`)
  }
  const [RealDate, now, random] = [Date, Date.now, Math.random]
  Date.now = () => refuse('Date.now', 'state.time or an argument')
  Math.random = () => refuse('Math.random', 'state.decree or an argument')
  globalThis.Date = new Proxy(RealDate, {
    construct: (target, args, newTarget) =>
      args.length === 0 ? refuse('new Date()', 'an argument') : Reflect.construct(target, args, newTarget),
  })
  const places: string[] = []
  const leftovers = new Leftovers(({ where }) => places.push(where))
  try {
    const result = work()
    leftovers.stop()
    // The law itself refuses a result with promises, and handles their rejections.
    if (places.length === 0 || hasPromises(result)) return result
    throw new Refused(`The command ${command} leaves asynchronous work behind ${places[0]}: make it synchronous.`)
  } finally {
    leftovers.stop()
    globalThis.Date = RealDate
    Date.now = now
    Math.random = random
  }
}
