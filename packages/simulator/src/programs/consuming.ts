import type { ConsumeOptions, HeldLock, KeyChange, Tx } from '@paxon/citizen'
import { ParliamentError, placeOf } from '@paxon/wire'
import type { Chance } from '../world/chance.js'
import { Attempt } from './attempts.js'
import { type Call, OwnError, type Program } from './program.js'
import type { Goal } from './programs.js'
import { checkGone } from './reading.js'
import type { Replay } from './replay.js'
import { ORDERS, tolerating } from './writing.js'

const NAME = 'consumer'
/** Each batch reads and writes this key, as a sum would be. */
const SUM = 'sum'
const KEYS = { prefix: ORDERS }

/** The key that a handler writes for a change. */
const markOf = ({ version, key }: KeyChange): string => `handled/${version}/${key.slice(ORDERS.length)}`

/** The instances of one consumer. Together they must commit each change once, and in order. */
export class Consumers {
  /** The decrees of the states that `onGap` has got. */
  private readonly gaps: number[] = []

  /** The job of one instance. */
  consume(program: Program, chance: Chance): Goal {
    void program.repeat(chance, () => this.callOnce(program, chance), { lasts: true })
    return async ({ citizen, decree }) => {
      const [cursor = ''] = (await citizen.get(NAME)).value?.split('+') ?? []
      return (placeOf(cursor)?.decree ?? 0) >= decree ? null : `the consumer stands at ${cursor || 'no cursor'}`
    }
  }

  private async callOnce(program: Program, chance: Chance): Promise<void> {
    const catches = program.draws('catches everything', chance) && false
    const copies = program.draws('writes too much', chance) ? chance.pick([2, 5, 20]) : 0
    const hasOnGap = program.scene.isCalm || chance.happens(0.7)
    let batch: readonly KeyChange[] = []
    let batches = 0
    const consume = (call: Call) => {
      const handle = async (changes: readonly KeyChange[], tx: Tx, lock: HeldLock) => {
        batch = changes
        const attempt = new Attempt(`${call.tag}-${++batches}`, lock)
        program.note(`${attempt.value} handles ${changes.length} changes from decree ${changes[0]?.version}`)
        program.check(call, (replay) => objectionToBatch(replay, changes) ?? attempt.objection(replay))
        await tolerating(catches, () => attempt.get(tx, SUM))
        await tolerating(catches, () => attempt.put(tx, SUM))
        for (const change of changes)
          await tolerating(catches, () => {
            for (let copy = 0; copy < copies; copy++) attempt.put(tx, `copies/${changes.indexOf(change)}/${copy}`)
            attempt.put(tx, markOf(change))
          })
        await program.stumble(chance, lock.signal)
        attempt.mayPass = !lock.signal.aborted
      }
      const onGap: ConsumeOptions['onGap'] = async ({ decree, entries }, lock) => {
        program.note(`${call.tag} has a gap up to decree ${decree}`)
        if (program.scene.world.histories.look() === 0) program.wrong(call, 'it has a gap, and no history has one')
        const state = new Map(entries.map(({ key, value }) => [key, value]))
        program.check(call, (replay) => (replay.hadState(decree, KEYS, state) ? null : 'onGap got a wrong state'))
        await program.stumble(chance, lock.signal)
        this.gaps.push(decree)
      }
      return program.citizen.consume(NAME, KEYS, handle, { ...program.lasting, ...(hasOnGap && { onGap }) })
    }
    const call = await program.call('consume', consume, { lasts: true })
    const { error } = call
    checkGone(program, call)
    if (error === undefined && !program.isEnding) program.wrong(call, 'it has ended by itself')
    if (error === undefined || error instanceof OwnError) return
    // One change may have run out of time again and again.
    const isTooSlow = error instanceof ParliamentError && error.code === 'BAD_REQUEST' && batch.length === 1
    if (!isTooSlow && (hasOnGap || error.code !== 'STATE_GONE')) program.wrong(call, 'it should have gone on')
  }

  /** @param isComplete whether the consumer has come to the last change */
  objection(replay: Replay, upTo: number): string | null {
    const [first] = replay.changesOf({ key: NAME })
    if (first === undefined) return null
    const changes = replay.changesOf(KEYS)
    const commitsOf = (change: KeyChange) => replay.changesOf({ key: markOf(change) }).map(({ version }) => version)
    const handled = changes.filter((change) => commitsOf(change).length > 0)
    let before = 0
    for (const change of changes) {
      const { version, key } = change
      const [commit, again] = commitsOf(change)
      const what = `the change of ${key} by decree ${version}`
      if (again !== undefined) return `the consumer has committed ${what} twice, as decrees ${commit} and ${again}`
      if (commit !== undefined && commit < before) return `the consumer has committed ${what} before an earlier one`
      before = commit ?? before
      if (commit !== undefined || version > upTo) continue
      if (version <= Math.min(first.version, (handled[0]?.version ?? Number.POSITIVE_INFINITY) - 1)) continue
      const next = handled.find((each) => each.version > version)?.version ?? Number.POSITIVE_INFINITY
      if (!this.gaps.some((gap) => gap >= version && gap < next)) return `the consumer has skipped ${what}`
    }
    return null
  }
}

/** A batch has changes that happened, one after the other. */
function objectionToBatch(replay: Replay, batch: readonly KeyChange[]): string | null {
  const all = replay.changesOf(KEYS)
  const begin = all.findIndex(({ key, version }) => key === batch[0]?.key && version === batch[0].version)
  const isAt = ({ key, value, version }: KeyChange, at: number) =>
    all[at]?.key === key && all[at].value === value && all[at].version === version
  return begin >= 0 && batch.every((change, i) => isAt(change, begin + i))
    ? null
    : `it was given changes that did not happen so: ${JSON.stringify(batch)}`
}
