import type { Account } from '@paxon/citizen'
import { ACCOUNTS_LEVEL } from '@paxon/law'
import { type ClientCounts, type ClientList, type ListedClient, loadOf, sumOfCounts, writeLoadOf } from '@paxon/wire'

// What accounts do, whether a limit would help against a client, and which one to propose.

export type Limits = Pick<Account, 'rate' | 'bandwidth'>

const NOTHING: ClientCounts = { reads: 0, writes: 0, refusals: 0, connects: 0, writtenBytes: 0, sentBytes: 0 }

/** The secrets of an entry with the same name have no limit, so its clients do not count. */
export const clientsOf = (account: string, { clients }: ClientList): ListedClient[] =>
  clients.filter(({ entry, isAccount }) => entry === account && isAccount)

export interface DatedList {
  readonly list: ClientList
  readonly at: number
}

/**
 * What the clients of an account have done in each second between two lists. The recent counts are of up to a minute,
 * and would hide for so long that a limit works.
 * @returns null where the lists cannot be compared, as after a priest has restarted
 */
export function useBetween(account: string, earlier: DatedList, later: DatedList): ClientCounts | null {
  const silent = ({ list }: DatedList) => list.untold.map(({ priest }) => priest).sort()
  if (later.at <= earlier.at || `${silent(earlier)}` !== `${silent(later)}`) return null
  const totalOf = ({ list }: DatedList) =>
    clientsOf(account, list).reduce((sum, { total }) => sumOfCounts(sum, total), NOTHING)
  const done = sumOfCounts(totalOf(later), totalOf(earlier), -1)
  if (Object.values(done).some((count) => count < 0)) return null
  return sumOfCounts(NOTHING, done, 1_000 / (later.at - earlier.at))
}

/** A proposal is this part of what the account writes, but not less than these, so that it can still take its locks. */
const SHARE = 0.1
const RATE_MIN = 10
const KIB_MIN = 10

/** It is never more than the limits that the account has. */
export function proposedLimits(account: Account, list: ClientList): Limits {
  const clients = clientsOf(account.name, list)
  const share = (count: (recent: ClientCounts) => number, least: number) => {
    const eachSecond = ({ recent, ageMs }: ListedClient) =>
      (1_000 * count(recent)) / Math.max(1_000, Math.min(list.recentMs, ageMs))
    const all = clients.reduce((sum, client) => sum + eachSecond(client), 0)
    return Number(Math.max(least, SHARE * all).toPrecision(1))
  }
  const rate = share(({ writes }) => writes, RATE_MIN)
  const bandwidth = 1_024 * share(({ writtenBytes }) => writtenBytes / 1_024, KIB_MIN)
  return { rate: Math.min(rate, account.rate ?? rate), bandwidth: Math.min(bandwidth, account.bandwidth ?? bandwidth) }
}

export interface Circumstances {
  /** The page has the secret of an account or an entry. */
  readonly isTeam: boolean
  readonly hasSecret: boolean
  readonly hasMajority: boolean
  /** The feature level of the parliament. */
  readonly level: number
}

/** With less than this part of its load in writes, a client floods by reads. One that loops over `update` has half. */
const WRITES_SHARE_MIN = 0.1
const STOP = 'Stop the program instead'

/**
 * Why a limit cannot be set, or would not slow this client down; null if it would.
 * @param client null asks only whether limits can be set
 */
export function whyNoLimit(client: ListedClient | null, page: Circumstances): string | null {
  if (page.isTeam)
    return 'This page has the rights of a team, and only the main secret may change limits. Ask an operator of the parliament, or stop the program.'
  if (page.level < ACCOUNTS_LEVEL)
    return `Only accounts have limits. They need feature level ${ACCOUNTS_LEVEL}, and this parliament has ${page.level}. ${STOP}, and later upgrade all priests and take --hold-level away.`
  if (!page.hasSecret) return `Only accounts have limits, and a parliament without a main secret has none. ${STOP}.`
  if (client !== null) {
    const { entry, isAccount, recent } = client
    const later = `${STOP}, and give it an account with "parliament account add".`
    if (entry === null) return `This client has the main secret, and only accounts have limits. ${later}`
    if (!isAccount)
      return `This client has a secret of the entry ${entry} in the rights file, and only accounts have limits. ${later}`
    if (writeLoadOf(recent) <= WRITES_SHARE_MIN * loadOf(recent))
      return `Most of this client's load is reads, and a limit slows only writes. To set one all the same, use the list of accounts. If its reads are the trouble, stop the program, or shut out all clients of its account with "parliament account remove ${entry}".`
  }
  return page.hasMajority ? null : `A limit is set by a decree, and none can pass without a majority. ${STOP}.`
}
