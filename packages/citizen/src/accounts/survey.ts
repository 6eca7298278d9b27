import {
  type ClientsQuestion,
  clientListOf,
  type ListedClient,
  type PriestClients,
  type PriestStatus,
  type Rotations,
} from '@paxon/wire'
import { Caller } from '../calls/caller.js'
import { AddressBook } from '../connection/addresses.js'
import type { SearchOptions } from '../connection/priest-search.js'

/** What the priests tell of their clients and of their rights files. */
export interface Survey {
  /** Those that are connected. */
  readonly clients: readonly ListedClient[]
  readonly answered: readonly string[]
  readonly unanswered: readonly string[]
  /** By the names of those that have answered. Undefined for one that is too old to tell. */
  readonly rotations: ReadonlyMap<string, Rotations | undefined>
  /** As the priest that is furthest ahead knows it. */
  readonly store: PriestStatus['store']
  /** The priests whose rights file has an entry of this name. */
  entryAt(name: string): string[]
}

export interface SurveyQuestion {
  /** The addresses of the present priests, by their names. */
  readonly priests: ReadonlyMap<string, string>
  readonly clients: ClientsQuestion
  /** A priest whose law does not come to this decree counts as not answering, since it may misjudge secrets. */
  readonly atLeast: number
  readonly signal: AbortSignal | undefined
}

/** A priest gets the time of so many dials. */
const PATIENCE = 2
/** A follower hears of a decree with the next heartbeat. */
const POLL_MS = 50

/** Asks each priest by itself. The given addresses are tried too, since those of the priests may be out of reach. */
export async function survey(search: SearchOptions, question: SurveyQuestion): Promise<Survey> {
  const { book, clock, times } = search
  const { priests, atLeast, signal } = question
  const endsAt = clock.now() + PATIENCE * times.connectMsMax
  const told = new Map<string, PriestClients>()
  const answered = new Set<string>()
  const rotations = new Map<string, Rotations | undefined>()
  let furthest: PriestStatus | undefined
  const missing = () => [...priests.keys()].filter((name) => !answered.has(name)).sort()
  const callers = [...new Set([...book.all(), ...(search.learn ? priests.values() : [])])].map(
    (url) => new Caller({ ...search, book: new AddressBook([url]), learn: false, followRestore: false }, 1),
  )
  const closeAll = () => {
    for (const calls of callers) calls.close()
  }
  const ask = async (calls: Caller) => {
    while (clock.now() < endsAt) {
      const { status, clients } = await calls.glance({ signal, deadlineMs: endsAt - clock.now() }, question.clients)
      if (clients === undefined) return
      told.set(status.name, clients)
      if (status.applied >= atLeast) {
        answered.add(status.name)
        rotations.set(status.name, clients.rotations)
        if (status.applied >= (furthest?.applied ?? 0)) furthest = status
        return missing().length === 0 ? closeAll() : undefined
      }
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve))
    }
  }
  await Promise.allSettled(callers.map(ask))
  closeAll()
  return {
    clients: clientListOf([...told].map(([priest, clients]) => ({ priest, ...clients }))).clients,
    answered: [...answered],
    unanswered: missing(),
    rotations,
    store: furthest?.store,
    entryAt: (name) => [...told].flatMap(([priest, { entries }]) => (entries?.includes(name) ? priest : [])).sort(),
  }
}
