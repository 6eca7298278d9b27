import {
  BadFrame,
  type CitizenReply,
  type ClientsQuestion,
  clientListOf,
  decodeClients,
  type ListedClient,
  type PriestClients,
  type PriestStatus,
  type Rotations,
  tryDecode,
} from '@paxon/wire'
import { askEach } from '../connection/ask-each.ts'
import type { SearchOptions } from '../connection/priest-search.ts'
import { anyOf } from '../signals.ts'

interface ToldRotations extends Pick<Rotations, 'peers'> {
  /** By account. */
  readonly secrets: ReadonlyMap<string, Rotations['secrets'][number]>
}

/** What the priests report about their clients and rights files. */
export interface Survey {
  /** The connected clients. */
  readonly clients: readonly ListedClient[]
  readonly answered: readonly string[]
  readonly unanswered: readonly string[]
  /** For each priest that answered, by name, the secret rotations that it reports. */
  readonly rotations: ReadonlyMap<string, ToldRotations | undefined>
  /** Store statistics from the priest that has applied the most decrees. */
  readonly store: PriestStatus['store']
  /** The priests whose rights file has an entry of this name. */
  entryAt(name: string): string[]
}

export interface SurveyQuestion {
  /** The addresses of the present priests, by their names. */
  readonly priests: ReadonlyMap<string, string>
  readonly clients: ClientsQuestion
  /** Whether `store` must have all quotas. */
  readonly quotas: boolean
  /** A priest that has not applied this decree counts as unanswered, since its view of the secrets may be stale. */
  readonly atLeast: number
  readonly signal: AbortSignal | undefined
}

/** Each priest must answer within this many connect timeouts. */
const PATIENCE = 2

/**
 * Queries each priest directly. The configured addresses are tried too, since the advertised ones may be unreachable
 * from here.
 */
export async function survey(search: SearchOptions, question: SurveyQuestion): Promise<Survey> {
  const { priests, atLeast } = question
  const told = new Map<string, PriestClients>()
  const rotations = new Map<string, ToldRotations | undefined>()
  let furthest: PriestStatus | undefined
  const missing = () => [...priests.keys()].filter((name) => !rotations.has(name)).sort()
  const complete = new AbortController()
  const isFinal = (reply: CitizenReply | null) => {
    if (reply?.type !== 'status') return false
    const clients = 'body' in reply ? tryDecode(decodeClients, reply.body) : null
    if (clients === null || clients instanceof BadFrame) return true
    const { status } = reply
    told.set(status.name, clients)
    if (status.applied < atLeast) return false
    rotations.set(status.name, clients.rotations && byAccount(clients.rotations))
    if (status.applied >= (furthest?.applied ?? 0)) furthest = status
    if (missing().length === 0) complete.abort()
    return true
  }
  const urls = [...new Set([...search.book.all(), ...(search.learn ? priests.values() : [])])]
  const request = {
    type: 'status',
    id: 1,
    clients: question.clients,
    ...(question.quotas && { quotas: true as const }),
  } as const
  const { signal, detach } = anyOf([question.signal, complete.signal])
  await askEach(search, urls, { request, ms: PATIENCE * search.times.connectMsMax, signal, isFinal }).finally(detach)
  return {
    clients: clientListOf([...told].map(([priest, clients]) => ({ priest, ...clients }))).clients,
    answered: [...rotations.keys()],
    unanswered: missing(),
    rotations,
    store: furthest?.store,
    entryAt: (name) => [...told].flatMap(([priest, { entries }]) => (entries?.includes(name) ? priest : [])).sort(),
  }
}

const byAccount = ({ secrets, peers }: Rotations): ToldRotations => ({
  secrets: new Map(secrets.map((secret) => [secret.account, secret])),
  peers,
})
