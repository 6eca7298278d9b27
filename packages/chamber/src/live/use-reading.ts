import { type Account, Citizen } from '@paxon/citizen'
import { systemClock } from '@paxon/messenger'
import type { ClientList } from '@paxon/wire'
import { type Circumstances, type RatedClient, ratesOf, type TeamUse, useOf, whyNoLimit } from './account-use.ts'
import type { Follower } from './follower.ts'
import { storeOf } from './history.ts'
import { areAllAsked, isBlind, pauseOf } from './live-scene.ts'
import { RefreshedAnswer } from './refreshed-answer.ts'
import { type RefusedTeam, refusedTeams } from './refused-writes.ts'

/** The minimum interval between fetches of clients and accounts. */
export const CLIENTS_MS = 2_000
/** Extra interval per listed client, since long lists cost the priests more. */
const MS_PER_CLIENT = 3
/** Rates are computed against the oldest client list within this window. */
const RATES_MS = 10_000

export const circumstancesOf = ({ team, hasSecret, priests }: Follower): Circumstances => ({
  isTeam: team !== null,
  hasSecret,
  hasMajority: pauseOf(priests) !== 'no majority',
})

export type RatedList = Omit<ClientList, 'clients'> & { readonly clients: readonly RatedClient[] }

/** Polls the clients and accounts. All panels share one instance, so that their figures agree. */
export class UseReading {
  readonly clients: RefreshedAnswer<RatedList>
  readonly accounts: RefreshedAnswer<Account[]>
  /** Incremented to make the next `refresh` reread the accounts. */
  openings = 0
  private readonly follower: Follower
  private lists: { readonly list: ClientList; readonly at: number }[] = []

  constructor(follower: Follower, onChange: () => void) {
    this.follower = follower
    this.clients = new RefreshedAnswer(async () => this.rated(await follower.askClients({})), onChange)
    this.accounts = new RefreshedAnswer<Account[]>(async () => {
      const accounts = await Citizen.accountLimits(follower.citizen).read()
      follower.history.compare(systemClock.now(), { accounts })
      return accounts
    }, onChange)
  }

  /** The usage of each account. A page that uses an account's secret sees only that account. */
  get teams(): TeamUse[] {
    const { team, priests } = this.follower
    const accounts = team?.rights?.isAccount
      ? [{ ...team.rights, name: team.name, isRotating: false }]
      : this.accounts.answer
    return (accounts ?? []).map((account) => useOf(account, this.clients.answer?.clients ?? [], storeOf(priests)))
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
