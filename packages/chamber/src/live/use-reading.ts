import { type Account, Citizen } from '@paxon/citizen'
import { systemClock } from '@paxon/messenger'
import type { ClientList } from '@paxon/wire'
import { type Circumstances, type RatedClient, ratesOf, type TeamUse, useOf, whyNoLimit } from './account-use.js'
import type { Follower } from './follower.js'
import { storeOf } from './history.js'
import { areAllAsked, isBlind, pauseOf } from './live-scene.js'
import { RefreshedAnswer } from './refreshed-answer.js'
import { type RefusedTeam, refusedTeams } from './refused-writes.js'

/** Priests are asked for their clients and accounts at most so often. */
export const CLIENTS_MS = 2_000
/** A long list costs each priest more, so it is read less often. */
const MS_PER_CLIENT = 3
/** Rates are of the time since the oldest list that is younger than this. */
const RATES_MS = 10_000

export const circumstancesOf = ({ team, hasSecret, priests }: Follower): Circumstances => ({
  isTeam: team !== null,
  hasSecret,
  hasMajority: pauseOf(priests) !== 'no majority',
  level: Math.max(1, ...priests.map(({ status }) => status?.level ?? 1)),
})

export type RatedList = Omit<ClientList, 'clients'> & { readonly clients: readonly RatedClient[] }

/** The clients and the accounts. All panels share it, so that their figures agree. */
export class UseReading {
  readonly clients: RefreshedAnswer<RatedList>
  readonly accounts: RefreshedAnswer<Account[]>
  /** A change of it has the accounts read at once. */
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

  /** A team has only its own account. */
  get teams(): TeamUse[] {
    const { team, priests } = this.follower
    const accounts = team?.rights?.isAccount
      ? [{ ...team.rights, name: team.name, isRotating: false }]
      : this.accounts.answer
    return (accounts ?? []).map((account) => useOf(account, this.clients.answer?.clients ?? [], storeOf(priests)))
  }

  /** It is empty while the whole parliament refuses writes, since the verdict has the reason for that. */
  get refused(): RefusedTeam[] {
    const { verdict, priests } = this.follower
    return verdict?.code === null ? refusedTeams(this.clients.answer?.clients ?? [], this.teams, storeOf(priests)) : []
  }

  /** The accounts are read for every tab, so that their changes get the right time. */
  refresh(withClients: boolean): void {
    const { follower, clients, accounts } = this
    if (!areAllAsked(follower.priests)) return
    const turn = (ms: number) => Math.floor(systemClock.now() / ms)
    if (withClients) void clients.refresh(`${turn(CLIENTS_MS + MS_PER_CLIENT * (clients.answer?.clients.length ?? 0))}`)
    if (!isBlind(follower.priests) && whyNoLimit(null, circumstancesOf(follower)) === null)
      void accounts.refresh(`${this.openings} ${turn(CLIENTS_MS)}`)
  }

  private rated(list: ClientList): RatedList {
    const now = systemClock.now()
    this.lists = [...this.lists.filter(({ at }) => now - at < RATES_MS), { list, at: now }]
    const earlier = this.lists.find(({ at }) => now - at >= CLIENTS_MS / 2)
    return { ...list, clients: ratesOf(list, earlier && { list: earlier.list, agoMs: now - earlier.at }) }
  }
}
