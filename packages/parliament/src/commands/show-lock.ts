import type { Citizen, LockHolder, LockStatus, LockWaiter } from '@paxon/citizen'
import { WAITING_SHOWN_MAX } from '@paxon/law'
import { type ClientIdentity, keeperLabel, ParliamentError } from '@paxon/wire'
import type { Call } from '../define-command.ts'
import { EXIT, print, shown } from '../output/print-and-exit-codes.ts'
import { asCitizen, type citizenSettings } from '../settings/priests.ts'
import { nameClients } from './ask-for-clients.ts'

/**
 * A holder or waiter with its client: null if unknown, and omitted if the caller's rights do not allow listing clients.
 */
type Named<P> = P & { readonly client?: ClientIdentity | null }

interface Shown extends LockStatus {
  readonly holders: readonly Named<LockHolder>[]
  /**
   * The waiters with their leases and clients. They come from a later read than `waiting`, which has only their values.
   */
  readonly waiters?: readonly Named<LockWaiter>[] | undefined
}

export async function showLock(name: string, { values, json }: Pick<Call<typeof citizenSettings>, 'values' | 'json'>) {
  const { status, waiters } = await asCitizen(values, async (citizen, signal) => {
    const status = await citizen.lockStatus(name, { signal })
    return { status, waiters: status.waiting.length === 0 ? [] : await waitersFor(name, citizen, signal) }
  })
  const [named] = await nameClients(values, [{ holders: status.holders, waiting: waiters ?? [] }])
  const result: Shown = named ? { ...status, holders: named.holders, waiters: waiters && named.waiting } : status
  print(json, result, textOf(name, result))
  return EXIT.DONE
}

/**
 * Returns a lock's waiters with their leases, which only `listLocks` reports. Returns undefined if the caller's rights
 * do not allow that call.
 */
async function waitersFor(name: string, citizen: Citizen, signal: AbortSignal) {
  try {
    for await (const first of citizen.listLocks({ prefix: name }, { signal }))
      return first.name === name ? first.waiting.slice(0, WAITING_SHOWN_MAX) : []
    return []
  } catch (error) {
    if (error instanceof ParliamentError && error.code !== 'ABORTED') return undefined
    throw error
  }
}

function textOf(name: string, { holders, waiting, waiters, waitingCount, moreMayWait }: Shown): string {
  const more = waitingCount === null ? 'more may wait' : `${waitingCount - waiting.length} more wait`
  if (holders.length === 0) return `${shown(name)} is free`
  return [
    ...holders.map((holder) => {
      const { mode, heldMs, token } = holder
      const how = `${mode === 'shared' ? 'shared' : 'held'} by ${whoIs(holder)}`
      return `${shown(name)} is ${how} for at least ${Math.floor(heldMs / 1_000)} s, token ${token}`
    }),
    ...(waiters ?? waiting.map((value) => ({ value }))).map((waiter) => `${whoIs(waiter)} waits`),
    ...(moreMayWait ? [`${more}: only the first ${waiting.length} are shown`] : []),
  ].join('\n')
}

function whoIs({ value, client }: Named<{ readonly value: string }>): string {
  if (client === undefined) return shown(value) || 'somebody'
  if (client === null) return `${shown(value) || 'somebody'} (its program is not known)`
  return value === '' ? keeperLabel(client) : `${shown(value)}, which is ${keeperLabel(client)},`
}
