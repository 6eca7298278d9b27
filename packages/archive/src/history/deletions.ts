import { type DecreeOutcome, decodeEnvelope, jsonPartOf, readOperation, startsWith } from '@paxon/law'
import { textOf, utf8 } from '@paxon/wire'

/** A `deletePrefix` that spans several decrees, since each deletes a limited number of keys. */
export interface Deletion {
  readonly prefix: string
  readonly first: number
  /** Its latest decree so far. */
  last: number
}

const ANSWER_BEGINS = utf8('{"ok":true,"results":[{"deleted":')

/** Tracks the `deletePrefix` operations that have begun and still have keys left. */
export class Deletions {
  private readonly bySessionAndPrefix = new Map<string, Deletion>()

  get unfinished(): Deletion[] {
    return [...this.bySessionAndPrefix.values()]
  }

  carriedOut(number: number, decree: Uint8Array, outcome: DecreeOutcome): void {
    if (outcome.kind !== 'answered' || outcome.number !== number || !startsWith(outcome.bytes, ANSWER_BEGINS)) return
    const envelope = decodeEnvelope(decree)
    if (envelope?.kind !== 'decree') return
    const operation = readOperation(envelope.body)
    const [step] = typeof operation !== 'string' && 'then' in operation ? operation.then : []
    if (step === undefined || !('deletePrefix' in step)) return
    const name = `${envelope.session} ${step.deletePrefix}`
    const deletion = this.bySessionAndPrefix.get(name) ?? { prefix: step.deletePrefix, first: number, last: number }
    deletion.last = number
    if (JSON.parse(textOf(jsonPartOf(outcome.bytes))).results[0].more) this.bySessionAndPrefix.set(name, deletion)
    else this.bySessionAndPrefix.delete(name)
  }
}
