import { eventually } from './eventually.js'

// The president answers a change of an account or a limit before its followers have applied it. A test that then turns
// to a follower would fail now and then, so the fixtures that run in real time wait for all priests.

const CHANGES_OF_ACCOUNTS = ['add', 'set', 'rotate', 'finishRotation', 'remove']
const OTHER_CHANGES = ['limitPrefix', 'preside']

/** @param {readonly string[]} words of a command line */
export const isAdministrative = (words) =>
  /^(?:account (?:add|set|rotate|remove)|decree limit|preside) /.test(words.join(' '))

/**
 * Lets each administrative change of a client resolve only after `wait`.
 * @param {import('@paxon/citizen').Citizen} citizen
 * @param {() => Promise<void>} wait
 */
export function waitAfterChanges(citizen, wait) {
  /** @type {(owner: object, names: readonly string[]) => object} */
  const waiting = (owner, names) =>
    Object.fromEntries(
      names.map((name) => {
        const change = Reflect.get(owner, name).bind(owner)
        const changeAndWait = async (/** @type {unknown[]} */ ...given) => {
          const result = await change(...given)
          await wait()
          return result
        }
        return [name, changeAndWait]
      }),
    )
  const accounts = Object.assign(citizen.accounts, waiting(citizen.accounts, CHANGES_OF_ACCOUNTS))
  Object.defineProperty(citizen, 'accounts', { value: accounts })
  Object.assign(citizen, waiting(citizen, OTHER_CHANGES))
  return citizen
}

/**
 * Waits until some priests name one president, and each has applied what any of them had applied at first.
 * @param {() => Promise<readonly (import('@paxon/citizen').PriestStatus | null)[]>} ask null stands for no answer
 * @param {number} [deadlineMs]
 */
export async function inStep(ask, deadlineMs) {
  /** @type {number | undefined} */
  let goal
  const look = async () => {
    const answers = await ask()
    if (answers.includes(null)) return false
    const present = answers.flatMap((status) => (status?.present ? [status] : []))
    goal ??= Math.max(0, ...present.map(({ applied }) => applied))
    return present.every(
      ({ applied, president }) => applied >= Number(goal) && president !== null && president === present[0]?.president,
    )
  }
  await eventually('all priests in step, except those in "lagging"', look, deadlineMs)
}
