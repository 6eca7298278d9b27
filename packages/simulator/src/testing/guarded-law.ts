import { type DefinedLaw, defineLaw, isDefinedLaw, type Law, type LawFunctions, Refused } from '@paxon/law'

/**
 * The same law, in whose commands the clock and random numbers throw. All priests of a test share one clock, so a
 * command that reads it would mostly pass there, and fail only in production.
 */
export function guardedLaw(law: Law | DefinedLaw): Law | DefinedLaw {
  if (!isDefinedLaw(law)) return law
  const commands = Object.entries(law.commands).map(([name, work]): [string, LawFunctions[string]] => [
    name,
    (...args) => guarded(name, () => work.apply(law.commands, args)),
  ])
  return defineLaw({ ...law, commands: Object.fromEntries(commands) })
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
  try {
    return work()
  } finally {
    globalThis.Date = RealDate
    Date.now = now
    Math.random = random
  }
}
