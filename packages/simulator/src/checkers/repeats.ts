import { KeyValueLaw, LawExecutor, NO_ROOM_FOR_RECORD, REPEATED, readOnceRefusal, tagOf } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import type { Verdict } from '../outcome.ts'

/** A tagged write, which a `Repeater` has sent several times. */
export interface RepeatedWrite {
  /** The id of its tag. */
  readonly id: string
  /** A counter that the write increments whether its condition holds or not, and that nothing else writes. */
  readonly counter: string
  /** One for each attempt: its reply, or the outcome of its error. */
  readonly told: ({ readonly decree: number; readonly answer: Uint8Array } | 'none' | 'unknown')[]
}

/**
 * Checks that each tagged write has taken effect at most once, and that each attempt has got the decree and the answer
 * of that effect. Effects are counted by the changes of the write's counter, so the law's records are not trusted.
 */
export function checkRepeats(
  writes: readonly RepeatedWrite[],
  decrees: readonly Decree[],
  level: number,
  verdict: Verdict,
): void {
  const law = new KeyValueLaw()
  const changedIn = new Map<string, number[]>()
  law.onChanges = (number, changes) => {
    for (const change of changes) if ('key' in change) changedIn.getOrInsert(change.key, []).push(number)
  }
  /** By the id of a tag, the result of the first decree with it. */
  const firstResults = new Map<string, string>()
  const apply = law.apply.bind(law)
  law.apply = (body, number, ...rest) => {
    const [answer, id] = [apply(body, number, ...rest), tagOf(body)?.id]
    if (id !== undefined && !firstResults.has(id) && !lacksRoom(answer)) firstResults.set(id, resultOf(number, answer))
    return answer
  }
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
  for (const [index, decree] of decrees.entries()) executor.apply(index + 1, decree)
  for (const { id, counter, told } of writes) {
    const [effects, first] = [changedIn.get(counter) ?? [], firstResults.get(id)]
    if (effects.length > 1)
      return verdict.wrong(`the tagged write of ${counter} took effect in each of the decrees ${effects.join(', ')}`)
    if (first !== undefined && told.every((reply) => reply === 'none'))
      return verdict.wrong(`each attempt to write ${counter} was said to have no effect; the ledgers say: ${first}`)
    for (const reply of told) {
      if (typeof reply === 'string' || lacksRoom(reply.answer)) continue
      const refusal = readOnceRefusal(reply.answer)
      const result =
        refusal?.refused === REPEATED
          ? `${JSON.stringify(refusal.answer)} by decree ${refusal.decree}`
          : resultOf(reply.decree, reply.answer)
      if (result !== first)
        return verdict.wrong(`an attempt to write ${counter} was told ${result}; the first result was ${first}`)
    }
  }
}

const lacksRoom = (answer: Uint8Array): boolean => readOnceRefusal(answer)?.refused === NO_ROOM_FOR_RECORD

/** Leaves out the space that `FaultyLaw` may have added. */
const resultOf = (decree: number, answer: Uint8Array): string =>
  `${new TextDecoder().decode(answer).trimEnd()} by decree ${decree}`
