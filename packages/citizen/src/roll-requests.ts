import type { Clock } from '@paxon/messenger'
import { isName, type Name, SEATS_MAX } from '@paxon/synod'
import {
  badRequest,
  checkFields,
  decodeRollAnswer,
  nameValue,
  type OptionNames,
  ParliamentError,
  type RollAnswer,
  type RollState,
} from '@paxon/wire'
import type { RollReply, RollRequest } from './calls/call.ts'
import { type CallOptions, OF_EVERY_CALL } from './options.ts'

/** The membership of the parliament, and the progress of any pending change. A priest with a seat is a voter. */
export interface RollStatus {
  /** The last decree that this status includes. */
  readonly decree: number
  /** The name of the president, which gave this answer. */
  readonly president: string
  /** The voting priests. `since` is the first decree on which the priest could vote. */
  readonly seats: readonly { readonly name: string; readonly since: number }[]
  /** The target membership. It differs from `seats` while a change is pending. */
  readonly wanted: readonly string[]
  /** Priests that no longer vote, but must not be stopped yet. */
  readonly leaving: readonly string[]
  /** Priests that are connected but do not vote. */
  readonly learners: readonly string[]
  /** Current or wanted voters that cannot take part at the moment. `lag` is how many decrees one is behind. */
  readonly unready: readonly { readonly name: string; readonly why: string; readonly lag: number }[]
  /**
   * The names of priests that the president sees running in two processes at once. The president's own name is never
   * listed. Absent if there are none.
   */
  readonly doubled?: readonly string[]
  /** A description of what the pending change waits for; null if no change is pending. */
  readonly waitsFor: string | null
}

/** One membership change: the priests to add and to remove. */
export interface RollWish {
  /** The names of the priests to add as voters. */
  readonly add?: readonly string[] | undefined
  /** The names of the priests to remove as voters. */
  readonly remove?: readonly string[] | undefined
}

/** Options of `changeRoll`. Its default deadline is 10 minutes, since a newcomer has to copy the whole state. */
export interface ChangeRollOptions extends CallOptions {
  /** Called about ten times a second while the change waits. */
  readonly onWait?: ((roll: RollStatus) => void) | undefined
}

export const OF_ROLL_CHANGE: OptionNames<ChangeRollOptions> = { ...OF_EVERY_CALL, onWait: true }
export const ROLL_CHANGE_MS = 600_000
/** The polling interval of a waiting call, in ms. */
const POLL_MS = 100

type Answered = RollAnswer & Omit<RollReply, 'body'>

/** Sends one request. @param wholeMs the deadline of the whole call, for error messages */
type Ask = (request: RollRequest, leftMs: number, wholeMs: number) => Promise<RollReply>

/** One call that reads or changes the roll. It may poll the president many times before its deadline. */
export class RollCall {
  readonly #ask: Ask
  readonly #clock: Clock
  readonly #deadlineMs: number
  readonly #deadlineAt: number

  constructor(ask: Ask, clock: Clock, deadlineMs: number) {
    this.#ask = ask
    this.#clock = clock
    this.#deadlineMs = deadlineMs
    this.#deadlineAt = clock.now() + deadlineMs
  }

  async read(): Promise<RollStatus> {
    return statusOf(await this.#call({ type: 'roll' }))
  }

  /** @param firstMs the timeout of the first request, so that a wrong address does not use up the whole deadline */
  async change(wish: RollWish, firstMs: number, onWait: ChangeRollOptions['onWait']): Promise<RollStatus> {
    const { add, remove } = namesIn(wish)
    const first = await this.#call({ type: 'roll' }, firstMs)
    const isWanted = ({ wanted }: RollState) =>
      add.every((name) => wanted.includes(name)) && !remove.some((name) => wanted.includes(name))
    let roll = await this.#want(first, (now) => wantedAfter(now, add, remove), isWanted, onWait)
    const [wantedAt, namesBefore] = [roll.decree, namesOf(roll)]
    for (;;) {
      const { seats, former, wanted, isSettled } = roll
      // Count a priest as added even if somebody removed it again between two of our polls.
      const toAdd = add.filter(
        (name) => !hasSeat(roll, name) && !former.some((one) => one.name === name && one.until > wantedAt),
      )
      const toRemove = remove.filter((name) => seats.some((seat) => seat.name === name && seat.since <= wantedAt))
      if (toAdd.length + toRemove.length === 0 && isSettled) return statusOf(roll)
      if (toAdd.some((name) => !wanted.includes(name)) || toRemove.some((name) => wanted.includes(name))) {
        const isWhole = !isWaiting(roll) && namesOf(roll) === namesBefore
        const text = `Somebody else has taken the change back${isWhole ? '' : ', or a part of it'}. ${rollText(roll)}`
        throw new ParliamentError('ABORTED', text, isWhole ? 'none' : 'unknown')
      }
      const status = statusOf(roll)
      onWait?.(status)
      roll = await this.#askAgain({ type: 'roll' }).catch((error) => {
        throw staysWanted(status, error)
      })
    }
  }

  /**
   * Cancels a pending membership change, by decreeing the current members as the target. It does so even if no change
   * is pending. A delayed request for a change may still be on its way, and this decree invalidates it.
   */
  async cancel(): Promise<RollStatus & { readonly cancelled: boolean }> {
    let waitingRoll: string | null = null
    const choose = (now: Answered) => {
      if (isWaiting(now)) waitingRoll = namesOf(now)
      return now.seats.map(({ name }) => name)
    }
    const roll = await this.#want(await this.#call({ type: 'roll' }), choose, (now) => !isWaiting(now))
    // The change may have completed before it could be cancelled.
    const cancelled = waitingRoll === namesOf(roll)
    return { ...statusOf(roll), cancelled }
  }

  async preside(given: string): Promise<RollStatus> {
    const request = { type: 'roll', preside: checkedName(given) } as const
    let roll = await this.#call(request)
    while (roll.by !== given) {
      if (!hasSeat(roll, request.preside)) throw badRequest(`${given} has no seat. The roll is ${namesOf(roll)}.`)
      const { by, unready } = roll
      const why = unready.find(({ name }) => name === given)?.why
      roll = await this.#askAgain(request).catch((error) => {
        if (!(error instanceof Overdue)) throw error
        if (why !== undefined) throw new ParliamentError('UNREACHABLE', `${given} ${why}, so ${by} goes on presiding.`)
        throw new ParliamentError('OUTCOME_UNKNOWN', `${error.message} ${by} was asked to hand over to ${given}.`)
      })
    }
    return statusOf(roll)
  }

  /**
   * Decrees the target membership, once the previous change has settled. If a concurrent change passes first, it calls
   * `choose` again and retries.
   *
   * It does not retry after a lost answer. Our change may have passed and been cancelled since, and a retry would undo
   * that cancellation.
   * @param isWanted whether the target membership is what this call asks for
   */
  async #want(
    first: Answered,
    choose: (roll: Answered) => Name[],
    isWanted: (roll: Answered) => boolean,
    onWait?: ChangeRollOptions['onWait'],
  ): Promise<Answered> {
    for (let roll = first; ;) {
      if (roll.isSettled) {
        const names = choose(roll)
        roll = await this.#call({ type: 'want', after: roll.changedAt, names })
        if (roll.changedAt === roll.decree || (roll.isRepeated && isWanted(roll))) return roll
        if (!roll.isRepeated) continue
        const text = `An answer was lost, and somebody else has asked for a change meanwhile. ${rollText(roll)}`
        throw new ParliamentError('OUTCOME_UNKNOWN', text)
      }
      const status = statusOf(roll)
      onWait?.(status)
      roll = await this.#askAgain({ type: 'roll' }).catch((error) => {
        if (!(error instanceof Overdue)) throw error
        throw new ParliamentError(
          'NO_MAJORITY',
          `${error.message} The previous change still waits: ${status.waitsFor}.`,
        )
      })
    }
  }

  async #askAgain(request: RollRequest): Promise<Answered> {
    const isLast = this.#deadlineAt - this.#clock.now() < 2 * POLL_MS
    await new Promise<void>((resolve) => this.#clock.after(isLast ? this.#leftMs : POLL_MS, resolve))
    if (isLast) throw new Overdue(`It was not done in ${this.#deadlineMs} ms.`)
    return await this.#call(request)
  }

  async #call(request: RollRequest, mostMs = this.#deadlineMs): Promise<Answered> {
    const { body, ...reply } = await this.#ask(
      request,
      Math.min(mostMs, this.#leftMs),
      Math.min(mostMs, this.#deadlineMs),
    )
    return { ...decodeRollAnswer(body), ...reply }
  }

  get #leftMs(): number {
    return Math.max(1, this.#deadlineAt - this.#clock.now())
  }
}

/** Thrown when the deadline expires between two polls. */
class Overdue extends Error {}

function staysWanted({ waitsFor }: RollStatus, error: unknown): unknown {
  if (!(error instanceof ParliamentError || error instanceof Overdue)) return error
  const code = error instanceof ParliamentError && ['ABORTED', 'CLOSED'].includes(error.code) ? error.code : null
  const fate =
    error instanceof ParliamentError && error.code === 'WRONG_PARLIAMENT'
      ? 'The former parliament had accepted the change, which says nothing about the roll of this one.'
      : `The change stays pending until it is made or cancelled, and waits: ${waitsFor}.`
  return new ParliamentError(code ?? 'OUTCOME_UNKNOWN', `${error.message} ${fate}`, 'unknown', { cause: error })
}

function namesIn(wish: RollWish): { readonly add: Name[]; readonly remove: Name[] } {
  checkFields('the lists of a change of the roll', wish, { add: true, remove: true })
  const [add = [], remove = []] = [wish.add, wish.remove].map((names = []) => {
    if (!Array.isArray(names)) throw badRequest(`"add" and "remove" are lists of names, and not ${nameValue(names)}.`)
    return [...new Set(names.map(checkedName))]
  })
  if (add.length + remove.length === 0) throw badRequest('A change of the roll needs a name to add or to remove.')
  const both = add.find((name) => remove.includes(name))
  if (both !== undefined)
    throw badRequest(`${both} is both added and removed. To replace its disk, start it with an empty folder.`)
  return { add, remove }
}

function checkedName(name: unknown): Name {
  if (typeof name === 'string' && isName(name)) return name
  throw badRequest(
    `${nameValue(name)} is not a valid priest name: write a lower-case letter, then up to 30 such letters, digits and dashes.`,
  )
}

function wantedAfter(roll: Answered, add: readonly Name[], remove: readonly Name[]): Name[] {
  const { wanted, former, learners } = roll
  // Reject unknown names. If removing a misspelt name succeeded, the operator might destroy the disk of a priest that
  // still votes.
  const known = [...wanted, ...learners, ...[...roll.seats, ...former].map(({ name }) => name)]
  const unknown = remove.find((name) => !known.includes(name))
  if (unknown !== undefined) throw badRequest(`${unknown} has never had a seat. The roll is ${namesOf(roll)}.`)
  const names = [...new Set([...wanted, ...add])].filter((name) => !remove.includes(name))
  if (names.length === 0 || names.length > SEATS_MAX)
    throw badRequest(`A roll has 1 to ${SEATS_MAX} priests, and this one would have ${names.length}.`)
  return names
}

const hasSeat = ({ seats }: RollState, name: Name): boolean => seats.some((seat) => seat.name === name)

const namesOf = ({ seats }: RollState): string => seats.map(({ name }) => name).join(', ')

const rollText = (roll: RollState): string =>
  `The roll is ${namesOf(roll)}${isWaiting(roll) ? `, and shall become ${roll.wanted.join(', ')}` : ''}.`

const isWaiting = (roll: RollState): boolean =>
  roll.wanted.length !== roll.seats.length || !roll.wanted.every((name) => hasSeat(roll, name))

function statusOf(roll: Answered): RollStatus {
  const { decree, by, seats, wanted, former, isSettled, changedAt, learners, unready } = roll
  const leaving = isSettled ? [] : former.filter(({ until }) => until >= changedAt).map(({ name }) => name)
  return {
    decree,
    president: by,
    seats: seats.map(({ name, since }) => ({ name, since })),
    wanted,
    leaving,
    learners: learners.filter((name) => !leaving.includes(name)),
    unready,
    ...(roll.doubled === undefined ? {} : { doubled: roll.doubled }),
    waitsFor: waitsFor(roll),
  }
}

function waitsFor(roll: Answered): string | null {
  if (roll.isSettled && !isWaiting(roll)) return null
  const unready = roll.unready.filter(({ name }) => roll.wanted.includes(name))
  const textOf = (some: typeof unready) => some.map(({ name, why }) => `${name} ${why}`)
  if (!roll.isSettled) return ['the new roll has yet to get all decrees of the old one', ...textOf(unready)].join('; ')
  if (roll.wanted.length === 1 && unready.length === 1) return textOf(unready).join()
  if (2 * unready.length >= roll.wanted.length && unready.some(({ name }) => hasSeat(roll, name)))
    return ['the new roll would have no majority', ...textOf(unready)].join('; ')
  const newcomers = textOf(unready.filter(({ name }) => !hasSeat(roll, name)))
  return newcomers.length > 0 ? newcomers.join('; ') : 'the president is about to make it'
}
