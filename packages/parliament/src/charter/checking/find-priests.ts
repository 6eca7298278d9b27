import { askEachPriest, isShutOut, type PriestAnswer, withTls } from '@paxon/messenger'
import { decodeClients, type LoadedCharter, neededNames, type RollState, rollOf, type Told } from '@paxon/wire'
import { statusIn } from '../../commands/ask-all-priests.js'
import type { LocalCharter } from './local-charter.js'

// Finds the priests that must have the charter, and keeps away from those that were removed.

/** What has come of dialling one address with each secret of the charter. */
export interface Visit {
  readonly url: string
  /** That to the main secret comes first. */
  readonly answers: readonly PriestAnswer[]
  /** These two are from the first secret that was let in. */
  readonly status: Told | null
  readonly loaded: LoadedCharter | null
}

export interface Found {
  /** Null if nobody tells it, or if priests of several parliaments answer. */
  readonly roll: RollState | null
  /** The seats and the connected learners, by name. The visit is missing if no address is known. */
  readonly priests: ReadonlyMap<string, Visit | undefined>
  /** The addresses at which priests dial each other, by name. */
  readonly addresses: ReadonlyMap<string, string>
  readonly removed: readonly string[]
  /** Learners that priests still know of, but that neither are connected nor answer. */
  readonly away: readonly string[]
}

export type Ask = (url: string, secret: string) => Promise<PriestAnswer>

/** @param given where to begin. They are tried one by one, since only an answer shows which must not be dialled */
export async function findPriests(local: LocalCharter, given: readonly string[], ask: Ask): Promise<Found> {
  const visits = new Map<string, Visit>()
  const visit = async (url: string) => {
    if (!visits.has(url)) visits.set(url, await visitAt(url, local, ask))
  }
  const known = () => knownFrom([...visits.values()], local, given)
  for (const url of given) {
    if (!known().isShunned(url)) await visit(url)
    if (known().isCurrent) break
  }
  await askEachPriest(known().unasked, visit, () => known().unasked)
  return known()
}

async function visitAt(url: string, { secret, otherSecrets }: LocalCharter, ask: Ask): Promise<Visit> {
  const answers = await Promise.all([secret, ...otherSecrets].map((each) => ask(url, each)))
  const { reply, welcome } = answers.find(statusIn) ?? {}
  // Through a load balancer each secret may have reached another priest.
  const isOnePriest = new Set(answers.flatMap((answer) => answer.welcome?.name ?? [])).size === 1
  if (reply?.type !== 'status' || !isOnePriest) return { url, answers, status: null, loaded: null }
  const status = { ...reply.status, absent: false, parliament: welcome?.parliament ?? null }
  return { url, answers, status, loaded: ('body' in reply && decodeClients(reply.body).charter) || null }
}

const isShutOutAt = (visit: Visit | undefined): boolean => visit?.answers.some(isShutOut) === true

function knownFrom(visits: readonly Visit[], { founders }: LocalCharter, given: readonly string[]) {
  const roll = rollOf(visits.flatMap(({ status }) => status ?? []))
  const needed = new Set<string>(roll === null ? founders.map(({ name }) => name) : neededNames(roll))
  const removed: string[] = (roll?.former ?? []).map(({ name }) => name).filter((name) => !needed.has(name))
  const heard = visits.filter(({ status }) => status !== null && !removed.includes(status.name))
  const peers = heard.flatMap(({ loaded }) => loaded?.peers ?? [])
  // Later ones win. A priest that is connected has told its address itself.
  const withUrls = [...peers, ...peers.filter(({ isConnected }) => isConnected)]
  const addresses = new Map(withUrls.flatMap(({ name, url }) => (url === null ? [] : [[name, withTls(url)] as const])))
  const forClients = heard.flatMap(({ answers }) => Object.entries(answers.find(statusIn)?.welcome?.priests ?? {}))
  const unshared = forClients.filter(([name, url]) =>
    forClients.every((other) => other[1] !== url || other[0] === name),
  )
  const places = [...addresses, ...founders.map(({ name, url }) => [name, url] as const), ...unshared]
  const urlsOf = (name: string) => places.flatMap(([each, url]) => (each === name ? withTls(url) : []))

  const connected = peers.flatMap(({ name, isConnected }) => (isConnected ? name : []))
  const answering: string[] = heard.flatMap(({ status }) => status?.name ?? [])
  const visitOf = (name: string) => {
    const own = urlsOf(name).flatMap((url) => visits.filter((visit) => visit.url === url))
    const refused = own.find(isShutOutAt)
    return [...own, ...heard].find(({ status }) => status?.name === name) ?? refused ?? own[0]
  }
  const isShunned = (url: string) => removed.some((name) => urlsOf(name).includes(url))
  const all = [...new Set([...needed, ...connected, ...answering, ...addresses.keys()])].filter(
    (name) => !removed.includes(name),
  )
  // A learner may have lost its connection just because it lacks the charter.
  const counts = (name: string) => [...needed, ...connected, ...answering].includes(name) || isShutOutAt(visitOf(name))
  const names = all.filter(counts).sort()
  const missing = all.filter((name) => !answering.includes(name))
  return {
    roll,
    priests: new Map(names.map((name) => [name, visitOf(name)])),
    addresses,
    removed,
    away: all.filter((name) => !counts(name)),
    isShunned,
    /** A priest without a president may not have heard of a removal. */
    isCurrent: roll !== null && heard.some(({ status }) => status?.president != null),
    unasked: [...given.filter((url) => !isShunned(url)), ...(roll === null ? [] : missing.flatMap(urlsOf))],
  }
}
