import { readOperation, rowOfOperation } from '@paxon/law'
import type { MessengersPlan } from '../faults/message-faults.ts'
import type { Verdict } from '../outcome.ts'
import { idOf, type Timeline } from './timeline.ts'

/**
 * Checks that a president proposes a session's writes of one key in the order in which one connection has brought them.
 * The law refuses a write that has overtaken another, and its client sends it again, so the ledger alone would hide a
 * priest that reorders. Below feature level 11, nothing would repair the order.
 */
export function checkWriteOrder(timeline: Timeline, { repeat, delay }: MessengersPlan, verdict: Verdict): void {
  const keys = new Set<string>()
  const lastByKey = new Map<string, { readonly id: string; readonly number: number }>()
  for (const { priest, request, arrivedAt } of timeline.exchanges) {
    if (request.type !== 'petition') continue
    const proposal = timeline.firstProposalOf(request)
    // A write may change its place while it waits for a president, is repeated, or is forwarded in a frame that is
    // late.
    if (proposal === undefined || arrivedAt < proposal.proposesSince) continue
    const [first, second] = timeline.attemptsOf(request)
    if (first?.request !== request || (second !== undefined && second.arrivedAt <= proposal.at)) continue
    if (proposal.by !== priest && repeat + delay > 0) continue
    const id = idOf(request)
    for (const key of keysWrittenBy(request.body, keys)) {
      keys.add(key)
      const name = `${request.session} ${first.connection} ${proposal.ballot} ${key}`
      const last = lastByKey.get(name)
      // The write of a turn belongs to a call that began before the writes that wait for it.
      if (last !== undefined && last.number > proposal.number && request.turn === undefined)
        return verdict.wrong(`${proposal.by} proposed the write ${id} before ${last.id}, an earlier one of ${key}`)
      lastByKey.set(name, { id, number: proposal.number })
    }
  }
}

/** @param known the keys of earlier writes, which stand in for a prefix */
function keysWrittenBy(body: Uint8Array, known: ReadonlySet<string>): readonly string[] {
  const operation = readOperation(body)
  if (typeof operation === 'string') return []
  return [...rowOfOperation(operation).accesses(operation)].flatMap((access) => {
    if (access.kind !== 'write' || !('name' in access) || access.subject === 'the lock') return []
    return access.subject === 'the key' ? [access.name] : [...known].filter((key) => key.startsWith(access.name))
  })
}
