import { type Account, Citizen } from '@paxon/citizen'
import { ACCOUNTS_LEVEL } from '@paxon/law'
import { systemClock } from '@paxon/messenger'
import { type ClientList, isBystander, loadOf } from '@paxon/wire'
import { clientsOf, type DatedList, useBetween, whyNoLimit } from '../../live/account-use.js'
import type { Follower } from '../../live/follower.js'
import { areAllAsked } from '../../live/live-scene.js'
import { RefreshedAnswer } from '../../live/refreshed-answer.js'
import { bytesText, countOf, countText, oneLine } from '../../live/value-texts.js'
import { button, type Child, html, patch, remark, table } from '../elements.js'
import { failureNote } from './list-view.js'
import { link } from './place.js'
import { askToLift, askToSlow, circumstancesOf, limitsText } from './slow-down.js'

const READ_MS = 2_000
/** So many of the busiest are shown at first, since the list of clients is below them. */
const ACCOUNTS_SHOWN = 4
/** So many prefixes of a list are named, unless its account is the only one shown. */
const PREFIXES_SHOWN = 3
const HEADS = ['account', 'may write', 'may read', 'reads/s', 'writes/s', 'refused/s', 'written/s', 'limits']

/** The accounts above the list of clients, with their rights, limits and use. A team sees its own. */
export class AccountsPanel {
  readonly element = html('section', { class: 'list accounts', 'aria-label': 'Accounts' })
  private readonly follower: Follower
  private readonly reading: RefreshedAnswer<Account[]>
  private readonly onChange: () => void
  private openings = 0
  private showsAll = false
  /** The last two lists of clients. */
  private earlier: DatedList | null = null
  private later: DatedList | null = null

  constructor(follower: Follower, onChange: () => void) {
    this.follower = follower
    this.onChange = onChange
    this.reading = new RefreshedAnswer(() => Citizen.accountLimits(follower.citizen).read(), onChange)
  }

  open(): void {
    this.openings += 1
  }

  /** @param only the name of the one account that is wanted */
  draw(list: ClientList | null, only: string | undefined): void {
    if (list !== null && list !== this.later?.list)
      [this.earlier, this.later] = [this.later, { list, at: systemClock.now() }]
    const title = html('h2', {}, only === undefined ? 'Accounts' : `The team ${oneLine(only)}`)
    const all = only === undefined ? '' : link({ view: 'clients' }, 'All accounts and clients')
    patch(this.element, html('div', { class: 'head' }, title, all), ...this.contents(only))
  }

  private contents(only: string | undefined): Child[] {
    const { follower, reading } = this
    const { team, priests } = follower
    if (!areAllAsked(priests) || priests.every(({ status }) => status === null)) return []
    if (team?.rights?.isAccount) return this.tableOf([{ ...team.rights, name: team.name, isRotating: false }], true)
    if (team !== null) return [remark(`${team.name} is an entry of the rights file. Only accounts have limits.`)]
    const { hasSecret, level } = circumstancesOf(follower)
    if (level < ACCOUNTS_LEVEL)
      return [remark(`Accounts need feature level ${ACCOUNTS_LEVEL}, and this parliament has ${level}.`)]
    if (!hasSecret) return [remark('Accounts need a main secret, and this parliament has none.')]
    void reading.refresh(`${this.openings} ${Math.floor(systemClock.now() / READ_MS)}`)
    const { answer, failure } = reading
    const trouble = failureNote(reading)
    if (answer === null) return [failure === null ? remark('The accounts are being read…') : trouble]
    const shown = answer.filter(({ name }) => only === undefined || name === only)
    if (shown.length > 0) return [trouble, ...this.tableOf(shown, only !== undefined)]
    const none = only === undefined ? 'There is no account' : 'This team has no account, and so no limit'
    return [trouble, remark(`${none}. "parliament account add" adds one.`)]
  }

  private tableOf(accounts: readonly Account[], isAlone: boolean): Child[] {
    const { follower, earlier, later } = this
    const whyNot = whyNoLimit(null, circumstancesOf(follower))
    const load = ({ name }: Account) =>
      later === null ? 0 : clientsOf(name, later.list).reduce((sum, { recent }) => sum + loadOf(recent), 0)
    const loads = new Map(accounts.map((account) => [account, load(account)]))
    const busiest = accounts.toSorted((a, b) => (loads.get(b) ?? 0) - (loads.get(a) ?? 0)).slice(0, ACCOUNTS_SHOWN)
    const shown = accounts.filter((account) => this.showsAll || busiest.includes(account))
    const rows = shown.map((account) => {
      const { name, read, write, rate, bandwidth, isRotating } = account
      const use = earlier && later && useBetween(name, earlier, later)
      const connected = later && clientsOf(name, later.list).filter((one) => one.connections > 0 && !isBystander(one))
      const facts = [connected && countOf(connected.length, 'client'), isRotating && 'two secrets work'].filter(Boolean)
      const isLimited = rate !== null || bandwidth !== null
      const act = (label: string, run: () => unknown) => button(label, run, { 'aria-label': `${label} ${name}` })
      const actions = [
        act('Slow…', () => askToSlow(follower, name)),
        isLimited ? act('Lift…', () => askToLift(follower, account)) : '',
      ]
      const limits = html(isLimited ? 'b' : 'span', {}, limitsText(account))
      const cells = [
        html('div', {}, link({ view: 'clients', team: name }, name), remark(facts.join(', '))),
        prefixList(write, isAlone),
        prefixList(
          read.filter((prefix) => !write.includes(prefix)),
          isAlone,
        ),
        use ? countText(use.reads) : '–',
        use ? countText(use.writes) : '–',
        use ? html('span', { class: use.refusals > 0 ? 'bad' : null }, countText(use.refusals)) : '–',
        use ? bytesText(use.writtenBytes) : '–',
        html('div', { class: 'team' }, limits, ...(whyNot === null ? actions : [])),
      ]
      return { id: name, cells }
    })
    const counted = 'The use is that of the last seconds, and includes the writes that were refused.'
    const toggle = button(
      this.showsAll ? 'Show only the busiest accounts' : `Show all ${accounts.length} accounts`,
      () => {
        this.showsAll = !this.showsAll
        this.onChange()
      },
    )
    const more = accounts.length > ACCOUNTS_SHOWN ? [html('p', { 'data-name': 'more' }, toggle)] : []
    return [table(HEADS, rows), ...more, remark(`${counted} ${whyNot ?? ''}`)]
  }
}

function prefixList(prefixes: readonly string[], showsAll: boolean): Child {
  if (prefixes.length === 0) return ''
  const shown = showsAll ? prefixes : prefixes.slice(0, PREFIXES_SHOWN)
  const items = shown.map((prefix) => html('li', {}, link({ view: 'keys', prefix }, oneLine(prefix) || 'all keys')))
  const more = prefixes.length - shown.length
  return html('ul', {}, ...items, more > 0 ? html('li', {}, `and ${more} more`) : '')
}
