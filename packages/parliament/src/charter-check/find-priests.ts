import { isShutOut, type PriestAnswer, withTls } from '@paxon/messenger'
import { decodeClients, type LoadedCharter, neededNames, type RollState, rollOf, type Told } from '@paxon/wire'
import { statusIn } from '../survey/ask-all-priests.ts'
import { type Introduction, namedIn, Survey } from '../survey/survey.ts'
import type { LocalCharter } from './local-charter.ts'

// Discovers the priests that must have the charter, without connecting to those that were removed from the roll.

/** The result of connecting to one address with each secret of the charter. */
export interface Visit {
  readonly url: string
  /** The main secret's answer comes first. */
  readonly answers: readonly PriestAnswer[]
  /** `status` and `loaded` come from the first secret that the priest accepted. */
  readonly status: Told | null
  readonly loaded: LoadedCharter | null
}

export interface Found {
  /** Null if no priest reports the roll, or if priests of several parliaments answer. */
  readonly roll: RollState | null
  /** The priests on the roll and the connected learners, by name. The value is undefined if no address is known. */
  readonly priests: ReadonlyMap<string, Visit | undefined>
  /** The addresses at which priests dial each other, by name. */
  readonly addresses: ReadonlyMap<string, string>
  readonly removed: readonly string[]
  /** Learners that priests still know of, but that neither are connected nor answer. */
  readonly away: readonly string[]
}

export type Ask = (url: string, secret: string) => Promise<PriestAnswer>

/**
 * Finds the priests and asks each which charter it has loaded.
 * @param given the starting addresses. Some may belong to removed priests, which must not be contacted. So they are
 * tried one by one, until an answer tells us who was removed
 */
export async function findPriests(local: LocalCharter, given: readonly string[], ask: Ask): Promise<Found> {
  const survey = new Survey({ given, inFiles: local.founders, ask: (url) => visitAt(url, local, ask), introductionIn })
  const known = () => knownFrom(survey, local, given)
  for (const url of given) {
    if (!known().isShunned(url)) await survey.ask([url])
    if (known().isCurrent) break
  }
  await survey.ask(known().unasked, () => known().unasked)
  return known()
}

/** A priest names the addresses at which priests dial each other, and those for clients. A charter always has TLS. */
function introductionIn({ status, loaded, answers }: Visit): Introduction | null {
  if (status === null) return null
  const peers = (loaded?.peers ?? []).flatMap(({ url, ...peer }) => (url === null ? [] : { ...peer, url }))
  const named = [...peers, ...namedIn(answers.find(statusIn)?.welcome?.priests ?? {})]
  return {
    name: status.name,
    parliament: status.parliament,
    named: named.map((one) => ({ ...one, url: withTls(one.url) })),
  }
}

async function visitAt(url: string, { secret, otherSecrets }: LocalCharter, ask: Ask): Promise<Visit> {
  const answers = await Promise.all([secret, ...otherSecrets].map((each) => ask(url, each)))
  const { reply, welcome } = answers.find(statusIn) ?? {}
  // Behind a load balancer, the connection for each secret may have reached a different priest.
  const isOnePriest = new Set(answers.flatMap((answer) => answer.welcome?.name ?? [])).size === 1
  if (reply?.type !== 'status' || !isOnePriest) return { url, answers, status: null, loaded: null }
  const status = { ...reply.status, absent: false, parliament: welcome?.parliament ?? null }
  return { url, answers, status, loaded: ('body' in reply && decodeClients(reply.body).charter) || null }
}

const isShutOutAt = (visit: Visit | undefined): boolean => visit?.answers.some(isShutOut) === true

function knownFrom(survey: Survey<Visit>, { founders }: LocalCharter, given: readonly string[]) {
  const visits = [...survey.answers.values()]
  const roll = rollOf(visits.flatMap(({ status }) => status ?? []))
  const needed = new Set<string>(roll === null ? founders.map(({ name }) => name) : neededNames(roll))
  const removed: string[] = (roll?.former ?? []).map(({ name }) => name).filter((name) => !needed.has(name))
  const heard = visits.filter(({ status }) => status !== null && !removed.includes(status.name))
  const peers = heard.flatMap(({ loaded }) => loaded?.peers ?? [])
  const places = survey.addresses(({ name }) => !removed.includes(name))
  const urlsOf = (name: string) => places.ownOf(name)
  const addresses = places.dialled

  const connected = peers.flatMap(({ name, isConnected }) => (isConnected ? name : []))
  const answering: string[] = heard.flatMap(({ status }) => status?.name ?? [])
  const visitOf = (name: string) => {
    const own = urlsOf(name).flatMap((url) => visits.filter((visit) => visit.url === url))
    const refused = own.find(isShutOutAt)
    return [...own, ...heard].find(({ status }) => status?.name === name) ?? refused ?? own[0]
  }
  const shunned = removed.flatMap(urlsOf)
  const isShunned = (url: string) => shunned.includes(url)
  const all = [...new Set([...needed, ...connected, ...answering, ...addresses.keys()])].filter(
    (name) => !removed.includes(name),
  )
  // Also count a learner that rejects the connection: an outdated charter may be the reason why it is disconnected.
  const counts = (name: string) => [...needed, ...connected, ...answering].includes(name) || isShutOutAt(visitOf(name))
  const names = all.filter(counts).sort()
  const missing = all.filter((name) => !answering.includes(name))
  return {
    roll,
    priests: new Map(names.map((name) => [name, visitOf(name)])),
    addresses,
    removed,
    away: all.filter((name) => !counts(name)).sort(),
    isShunned,
    /** A priest without a president may have a stale roll that misses a removal. */
    isCurrent: roll !== null && heard.some(({ status }) => status?.president != null),
    unasked: [...given.filter((url) => !isShunned(url)), ...(roll === null ? [] : missing.flatMap(urlsOf))],
  }
}
