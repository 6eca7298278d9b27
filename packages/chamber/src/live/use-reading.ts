import { Citizen } from '@paxon/citizen'
import { systemClock } from '@paxon/messenger'
import type { ClientList } from '@paxon/wire'
import {
  type Circumstances,
  type Quota,
  type RatedClient,
  ratesOf,
  type TeamUse,
  usesOf,
  whyNoLimit,
} from './account-use.ts'
import type { Follower } from './follower.ts'
import { storeOf } from './history.ts'
import { areAllAsked, isBlind, pauseOf } from './live-scene.ts'
import { RefreshedAnswer } from './refreshed-answer.ts'
import { type RefusedTeam, refusedTeams } from './refused-writes.ts'
import { operates } from './team.ts'

/** The minimum interval between fetches of clients and accounts. */
export const CLIENTS_MS = 2_000
/** Extra interval per listed client, since long lists cost the priests more. */
const MS_PER_CLIENT = 3
/** The interval between fetches of all quotas, if the routine status has only the fullest. */
const QUOTAS_MS = 10_000
/** Rates are computed against the oldest client list within this window. */
const RATES_MS = 10_000

export const circumstancesOf = ({ team, hasSecret, priests }: Follower): Circumstances => ({
  isTeam: !operates(team),
  hasSecret,
  hasMajority: pauseOf(priests) !== 'no majority',
})

export type RatedList = Omit<ClientList, 'clients'> & { readonly clients: readonly RatedClient[] }

type ReadAccounts = Awaited<ReturnType<ReturnType<typeof Citizen.accountLimits>['read']>>

/** Polls the clients and accounts. All panels share one instance, so that their figures agree. */
export class UseReading {
  readonly clients: RefreshedAnswer<RatedList>
  readonly accounts: RefreshedAnswer<ReadAccounts>
  /** Incremented to make the next `refresh` reread the accounts. */
  openings = 0
  private readonly follower: Follower
  private readonly quotas: RefreshedAnswer<readonly Quota[]>
  /** The last result of `teams`, and its inputs. With thousands of accounts it is too slow to compute at each draw. */
  private computed: { readonly from: readonly unknown[]; readonly teams: TeamUse[] } | null = null
  private lists: { readonly list: ClientList; readonly at: number }[] = []

  constructor(follower: Follower, onChange: () => void) {
    this.follower = follower
    this.clients = new RefreshedAnswer(async () => this.rated(await follower.askClients({})), onChange)
    this.accounts = new RefreshedAnswer<ReadAccounts>(async (before) => {
      const read = await Citizen.accountLimits(follower.citizen).read(before)
      if (read !== before) follower.history.compare(systemClock.now(), { accounts: read.accounts })
      return read
    }, onChange)
    this.quotas = new RefreshedAnswer<readonly Quota[]>(
      async () => (await follower.citizen.status()).store?.prefixes ?? [],
      onChange,
    )
  }

  /** The usage of each account. A team's page sees only its own account. */
  get teams(): TeamUse[] {
    const { team, priests } = this.follower
    const { prefixes: fullest = [], morePrefixes } = storeOf(priests) ?? {}
    const [clients, all] = [this.clients.answer?.clients, morePrefixes ? this.quotas.answer : null]
    const own =
      team?.rights?.isAccount && !operates(team) ? [{ ...team.rights, name: team.name, isRotating: false }] : null
    const from = [this.accounts.answer, clients, all, JSON.stringify([own, fullest])]
    if (this.computed?.from.every((input, at) => input === from[at])) return this.computed.teams
    const quotas = [...new Map([...(all ?? []), ...fullest].map((quota) => [quota.prefix, quota])).values()]
    this.computed = { from, teams: usesOf(own ?? this.accounts.answer?.accounts ?? [], clients ?? [], quotas) }
    return this.computed.teams
  }

  /**
   * The teams with refused writes. Empty while the whole parliament refuses writes, which the health verdict explains.
   */
  get refused(): RefusedTeam[] {
    const { verdict, priests } = this.follower
    return verdict?.code === null ? refusedTeams(this.clients.answer?.clients ?? [], this.teams, storeOf(priests)) : []
  }

  /**
   * Polls when due. Accounts are read whichever tab is open, because the event list dates an account's change by when
   * the page first saw it.
   */
  refresh(withClients: boolean): void {
    const { follower, clients, accounts } = this
    if (!areAllAsked(follower.priests)) return
    const period = (ms: number) => Math.floor(systemClock.now() / ms)
    if (withClients)
      void clients.refresh(`${period(CLIENTS_MS + MS_PER_CLIENT * (clients.answer?.clients.length ?? 0))}`)
    if (storeOf(follower.priests)?.morePrefixes) void this.quotas.refresh(`${this.openings} ${period(QUOTAS_MS)}`)
    if (!isBlind(follower.priests) && whyNoLimit(null, circumstancesOf(follower)) === null)
      void accounts.refresh(`${this.openings} ${period(CLIENTS_MS)}`)
  }

  private rated(list: ClientList): RatedList {
    const now = systemClock.now()
    this.lists = [...this.lists.filter(({ at }) => now - at < RATES_MS), { list, at: now }]
    const earlier = this.lists.find(({ at }) => now - at >= CLIENTS_MS / 2)
    return { ...list, clients: ratesOf(list, earlier && { list: earlier.list, agoMs: now - earlier.at }) }
  }
}
