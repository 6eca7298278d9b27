import { LawExecutor } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import type { Verdict } from '../outcome.ts'
import { type Call, callText, type Reply } from '../world/history.ts'
import { readAddition, readJson, SimulatedLaw, tokenOfValue } from '../world/law.ts'

/** The state of a register or counter from decree `number` on. */
interface State {
  readonly number: number
  readonly value: string | number | null
  readonly version: number | null
}

const ABSENT: State = { number: 0, value: null, version: null }

/** The body of a petition to the built-in law. */
interface Operation {
  readonly op: 'put' | 'delete' | 'cas'
  readonly key: string
  readonly value?: string
  readonly to?: string
  readonly if?: string
  readonly ifVersion?: number
}

/**
 * Checks citizens' replies against the ledgers. It replays all decrees in a simple model of the law, and compares each
 * reply with the state after the decree that the reply names.
 */
export class AnswerChecker {
  /** Maps each petition's token (unique id) to its decree number. */
  readonly executedAs = new Map<string, number>()
  /** Each key's states, oldest first. */
  private readonly states = new Map<string, State[]>()
  /** The effect of each delete, by decree number. */
  private readonly deletes = new Map<number, { readonly key: string; readonly changed: boolean }>()
  /** Whether each cas matched, by decree number. */
  private readonly casResults = new Map<number, boolean>()

  /** @param decrees all decrees from number 1 on @param level the feature level of the founding */
  constructor(decrees: readonly Decree[], level: number) {
    const law = new SimulatedLaw((number, body) => this.execute(number, body))
    const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
    for (const [index, decree] of decrees.entries()) executor.apply(index + 1, decree)
  }

  /**
   * Checks each call against the decrees:
   * - An answered write was applied, with the reported result.
   * - A write reported to have no effect was not applied.
   * - A read matches the state after its decree, and is not older than what its citizen had already seen.
   * - A write of unknown outcome was not applied after a write that its citizen began later and saw succeed.
   */
  check(calls: readonly Call[], verdict: Verdict): void {
    for (const call of calls) {
      const why = this.objection(call) ?? this.objectionToLatePassing(call, calls)
      if (why !== null) return verdict.wrong(`${callText(call)}: ${why}`)
    }
  }

  /** Whether a call's own result contradicts the decrees. */
  objectsTo(call: Call): boolean {
    return this.objection(call) !== null
  }

  private objection({ wish, seen, ended }: Call): string | null {
    const how = ended?.how
    if (how?.kind === 'none' && 'token' in wish && this.executedAs.has(wish.token))
      return `it was said to have no effect, but it is decree ${this.executedAs.get(wish.token)}`
    if (how?.kind !== 'answered') return null
    const { reply } = how
    if ('token' in wish && this.executedAs.get(wish.token) !== reply.decree)
      return `in the ledgers it is decree ${this.executedAs.get(wish.token) ?? '(none)'}`
    switch (wish.kind) {
      case 'put':
        return reply.version === reply.decree ? null : 'the version differs from the number of the decree'
      case 'delete': {
        const deleted = this.deletes.get(reply.decree)
        return deleted?.key === wish.key && deleted.changed === reply.changed ? null : 'that decree did something else'
      }
      case 'cas':
        return this.casResults.get(reply.decree) === reply.changed
          ? this.difference(wish.key, reply)
          : 'the cas had the other result'
      case 'add':
        return this.difference(wish.key, reply)
      case 'get':
      case 'total':
        return reply.decree < seen ? `the citizen had already seen decree ${seen}` : this.difference(wish.key, reply)
    }
  }

  private objectionToLatePassing({ wish, by, ended }: Call, calls: readonly Call[]): string | null {
    const number = 'token' in wish ? this.executedAs.get(wish.token) : undefined
    if (ended?.how.kind !== 'unknown' || number === undefined) return null
    const fence = calls.find((later) => {
      const how = later.ended?.how
      const settles = !('level' in later.wish) || ['linearizable', 'decree'].includes(later.wish.level)
      return (
        settles && later.by === by && later.began > ended.at && how?.kind === 'answered' && how.reply.decree < number
      )
    })
    return fence === undefined ? null : `it is decree ${number}, after the later call ${callText(fence)}`
  }

  /** Describes how the reply differs from the state after its decree, or returns null. */
  private difference(key: string, reply: Reply): string | null {
    const { value, version } = this.stateAt(key, reply.decree)
    if ((reply.value ?? null) === value && (reply.version === undefined || reply.version === version)) return null
    return `after decree ${reply.decree} it was ${JSON.stringify({ value, version })}`
  }

  private stateAt(key: string, number: number): State {
    const states = this.states.get(key) ?? []
    return states.findLast((state) => state.number <= number) ?? (isCounter(key) ? { ...ABSENT, value: 0 } : ABSENT)
  }

  private execute(number: number, body: Uint8Array): void {
    const addition = readAddition(body)
    if (addition !== null) {
      const { counter, amount, token } = addition
      this.executedAs.set(token, number)
      this.addState(counter, { number, value: Number(this.stateAt(counter, number).value) + amount, version: null })
      return
    }
    const operation = readJson<Operation>(body)
    const { op, key } = operation
    // `LeaseChecker` checks operations on leases and locks, and `ExpiryChecker` those on expiring keys.
    if (!['put', 'delete', 'cas'].includes(op)) return
    const before = this.stateAt(key, number)
    if (op === 'put') {
      const value = tokenOfValue(operation.value ?? '')
      this.executedAs.set(value, number)
      this.addState(key, { number, value, version: number })
    } else if (op === 'delete') {
      this.deletes.set(number, { key, changed: before.value !== null })
      this.addState(key, { number, value: null, version: null })
    } else {
      const to = tokenOfValue(operation.to ?? '')
      const changed = matches(operation, before)
      this.executedAs.set(to, number)
      this.casResults.set(number, changed)
      if (changed) this.addState(key, { number, value: to, version: number })
    }
  }

  private addState(key: string, state: State): void {
    this.states.getOrInsert(key, []).push(state)
  }
}

/** Simulated citizens name counters n0, n1 and so on, and registers k0, k1 and so on. */
const isCounter = (key: string): boolean => key.startsWith('n')

function matches(operation: Operation, before: State): boolean {
  if (operation.if !== undefined) return before.value === tokenOfValue(operation.if)
  if (operation.ifVersion !== undefined) return before.version === operation.ifVersion
  return before.value === null
}
