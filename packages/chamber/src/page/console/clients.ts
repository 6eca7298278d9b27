import { systemClock } from '@paxon/messenger'
import {
  type ClientIdentity,
  type ClientList,
  clientLabel,
  isBystander,
  type ListedClient,
  type UntoldClients,
} from '@paxon/wire'
import type { Follower } from '../../live/follower.js'
import { ROWS } from '../../live/keys.js'
import { areAllAsked } from '../../live/live-scene.js'
import { RefreshedAnswer } from '../../live/refreshed-answer.js'
import { bytesText, countOf, countText, oneLine, timeText } from '../../live/value-texts.js'
import { button, byId, type Child, html, patch, remark, table } from '../elements.js'
import { AccountsPanel } from './accounts.js'
import { pageTurns } from './list-view.js'
import { link, notePlace, type Place } from './place.js'
import { askToSlowClient } from './slow-down.js'

// The tab of all clients, and the busiest ones on the first page.

/** Priests are asked for their clients at most so often. */
export const CLIENTS_MS = 2_000
/** A long list costs each priest more, so it is read less often. */
const MS_PER_CLIENT = 3
const BUSIEST = 5
/** So many are asked for, since consoles and commands may be among them. */
const CANDIDATES = 50
const NO_PROGRAM = 'No program is connected.'

/** Keeps the list up to date while it is drawn. */
class ClientsReading extends RefreshedAnswer<ClientList> {
  private readonly follower: Follower

  constructor(follower: Follower, onChange: () => void, most?: number) {
    super(() => follower.askClients({ most }), onChange)
    this.follower = follower
  }

  /** @param contents is left out where no priest has told anything */
  shown(contents: (list: ClientList) => Child[]): Child[] {
    const { answer, failure, follower } = this
    const pauseMs = CLIENTS_MS + MS_PER_CLIENT * (answer?.clients.length ?? 0)
    if (areAllAsked(follower.priests)) void this.refresh(`${Math.floor(systemClock.now() / pauseMs)}`)
    if (failure !== null) return [html('p', { class: 'bad' }, `Not read: ${failure}`)]
    if (answer === null) return [remark('The priests are being asked…')]
    const isUntold = answer.clients.length === 0 && answer.untold.length > 0
    return [...untoldNotes(answer), ...(isUntold ? [] : contents(answer))]
  }
}

const UNTOLD_TEXTS: Readonly<Record<UntoldClients['why'], (priests: string) => string>> = {
  forbidden: (priests) => `The clients of ${priests} are not known: release 0.8 shows them only to the main secret.`,
  'too old': (priests) => `The clients of ${priests} are not known: only priests from release 0.8 on can list them.`,
  'no answer': (priests) => `The clients of ${priests} are not known, because no answer has come.`,
}

/** Says which priests have not told their clients, and why. */
export function untoldNotes({ untold }: ClientList): Child[] {
  const texts = Object.entries(UNTOLD_TEXTS).flatMap(([why, textOf]) => {
    const priests = untold.filter((one) => one.why === why).map(({ priest }) => priest)
    return priests.length === 0 ? [] : textOf(priests.join(', '))
  })
  return texts.length === 0 ? [] : [html('p', { class: 'untold', 'data-name': 'untold' }, texts.join(' '))]
}

/** Leads to this client in the tab of all. */
export const clientLink = (client: ClientIdentity, label = clientLabel(client)): Child =>
  link({ view: 'clients', prefix: processOf(client) || client.address }, oneLine(label))

const processOf = ({ pid, host }: ClientIdentity): string =>
  [pid !== null && `pid ${pid}`, host !== null && `on ${host}`].filter(Boolean).join(' ')

const idOf = ({ address, pid, name }: ClientIdentity): string => `${address} ${pid} ${name}`

/** Each text has an element of its own, so that one written from the right cannot move the others. */
const small = (...texts: readonly (string | false)[]): HTMLElement =>
  remark(
    ...texts
      .filter((text): text is string => Boolean(text))
      .flatMap((text, at) => [at === 0 ? '' : ', ', html('bdi', {}, oneLine(text))]),
  )

const COUNTS = ['reads', 'writes', 'refused', 'bytes']

const countsOf = ({ recent }: ListedClient): Child[] => [
  countText(recent.reads),
  countText(recent.writes),
  html('span', { class: recent.refusals > 0 ? 'bad' : null }, countText(recent.refusals)),
  html(
    'span',
    { title: `${bytesText(recent.writtenBytes)} written, ${bytesText(recent.sentBytes)} read` },
    bytesText(recent.writtenBytes + recent.sentBytes),
  ),
]

const lastKeyOf = ({ lastKey }: ListedClient): Child =>
  lastKey ? html('code', {}, oneLine(lastKey)) : lastKey === '' ? 'all keys' : ''

const hasLeft = ({ connections }: ListedClient) => connections === 0 && 'has left'

const nameOf = ({ name }: ListedClient): string => oneLine(name ?? 'no name')

/** Whose secret the client has, and the way to slow it down. */
function teamCell(follower: Follower, client: ListedClient): Child {
  const { entry, isAccount } = client
  const team =
    entry === null
      ? html('span', {}, follower.hasSecret ? 'main secret' : 'no secret')
      : link({ view: 'clients', team: entry }, `${isAccount ? 'account' : 'entry'} ${entry}`)
  const slow = button('Slow…', () => askToSlowClient(follower, client), { 'aria-label': `Slow… ${nameOf(client)}` })
  return html('div', { class: 'team' }, team, slow)
}

export class BusiestPanel {
  private readonly follower: Follower
  private readonly reading: ClientsReading

  constructor(follower: Follower, onChange: () => void) {
    this.follower = follower
    this.reading = new ClientsReading(follower, onChange, CANDIDATES)
  }

  draw(): void {
    const contents = ({ clients, recentMs }: ClientList) => {
      const busiest = clients.filter((client) => !isBystander(client)).slice(0, BUSIEST)
      if (busiest.length === 0) return [remark(NO_PROGRAM)]
      const rows = busiest.map((client) => {
        const who = html(
          'div',
          {},
          clientLink(client, client.name ?? 'no name'),
          small(processOf(client) || client.address, client.via === 'http' && 'HTTP', hasLeft(client)),
        )
        return {
          id: idOf(client),
          cells: [who, teamCell(this.follower, client), ...countsOf(client), lastKeyOf(client)],
        }
      })
      return [
        table(['client', 'team', ...COUNTS, 'last key'], rows),
        remark(`The counts are of the last ${timeText(recentMs)} at most.`),
      ]
    }
    patch(
      byId('busiest'),
      html('div', { class: 'head' }, html('h2', {}, 'The busiest clients'), link({ view: 'clients' }, 'All clients')),
      html('div', { class: 'list clients' }, ...this.reading.shown(contents)),
    )
  }
}

export class ClientsView {
  private readonly follower: Follower
  private readonly accounts: AccountsPanel
  private readonly reading: ClientsReading
  private readonly input = html('input', {
    type: 'search',
    placeholder: 'name, team, host, address or key',
    spellcheck: 'false',
    autocomplete: 'off',
  })
  private readonly order = html(
    'select',
    { 'aria-label': 'Order' },
    html('option', { value: 'load' }, 'The busiest first'),
    html('option', { value: 'written' }, 'The most written first'),
  )
  private readonly list = html('div', { class: 'list clients' })
  private readonly onChange: () => void
  private page = 0
  private team: string | undefined
  private showsAll = false

  constructor(follower: Follower, onChange: () => void) {
    this.follower = follower
    this.accounts = new AccountsPanel(follower, onChange)
    this.reading = new ClientsReading(follower, onChange)
    this.onChange = onChange
    this.order.onchange = () => this.turnTo(0)
    this.input.oninput = () => {
      notePlace({ view: 'clients', prefix: this.prefix, team: this.team })
      this.turnTo(0)
    }
    const bar = html('div', { class: 'tools' }, html('label', { class: 'prefix' }, 'Find', this.input), this.order)
    byId('clients').replaceChildren(this.accounts.element, html('h2', {}, 'Clients'), bar, this.list)
  }

  get prefix(): string {
    return this.input.value
  }

  open({ prefix = '', team }: Place): void {
    this.team = team
    this.accounts.open()
    this.input.value = prefix
    this.turnTo(0)
  }

  draw(): void {
    patch(this.list, ...this.reading.shown((list) => this.contents(list)))
    this.accounts.draw(this.reading.answer, this.team)
  }

  private contents({ clients, recentMs, leftOut }: ClientList): Child[] {
    const wanted = this.prefix.trim().toLowerCase()
    const textOf = (one: ListedClient) => [one.name, processOf(one), one.address, one.entry, one.lastKey].join('\n')
    const ofTeam = clients.filter(({ entry }) => this.team === undefined || entry === this.team)
    const counts = this.order.value === 'written' ? 'total' : 'recent'
    const bystanders = new Set(wanted === '' ? ofTeam.filter((one) => isBystander(one, counts)) : [])
    const found = ofTeam.filter(
      (one) => (this.showsAll || !bystanders.has(one)) && textOf(one).toLowerCase().includes(wanted),
    )
    if (counts === 'total') found.sort((a, b) => b.total.writtenBytes - a.total.writtenBytes)
    const last = Math.max(0, Math.ceil(found.length / ROWS) - 1)
    const page = Math.min(this.page, last)
    const rows = found
      .slice(page * ROWS, (page + 1) * ROWS)
      .map((one) => ({ id: idOf(one), cells: cellsOf(this.follower, one) }))
    const heads = ['client', 'team', ...COUNTS, 'connects', 'written in all', 'last key', 'keeps']
    const more = leftOut === 0 ? '' : ` At least ${countText(leftOut)} more, which are less busy, are left out.`
    const toggle = button(`${this.showsAll ? 'Hide' : 'Show'} consoles and ended commands (${bystanders.size})`, () => {
      this.showsAll = !this.showsAll
      this.turnTo(0)
    })
    return [
      rows.length === 0
        ? html('p', {}, wanted === '' && this.team === undefined ? NO_PROGRAM : 'No such client is known.')
        : table(heads, rows),
      ...(bystanders.size === 0 ? [] : [html('p', { 'data-name': 'bystanders' }, toggle)]),
      remark(
        `${countOf(clients.length, 'client')} in all.${more} The counts are of the last ${timeText(recentMs)} at most. A client chooses its name, host and process id itself, and only its address and team are proven.`,
      ),
      ...pageTurns(page, page < last, (to) => this.turnTo(to)),
    ]
  }

  private turnTo(page: number): void {
    this.page = page
    this.onChange()
  }
}

function cellsOf(follower: Follower, client: ListedClient): Child[] {
  const { release, via, address, priests, ageMs, total, watches, leaseCount, lockCount, locks } = client
  const kept = [
    watches > 0 && countOf(watches, 'watch', 'watches'),
    leaseCount > 0 && countOf(leaseCount, 'lease'),
    lockCount > 0 && countOf(lockCount, 'lock'),
  ]
  const keeps = kept.filter(Boolean).join(', ')
  const lockLinks = locks.map((lock) => remark(link({ view: 'locks', prefix: lock.replace(/…$/, '') }, oneLine(lock))))
  return [
    html(
      'div',
      {},
      nameOf(client),
      small(processOf(client), via === 'http' && 'HTTP', release !== null && `release ${release}`, hasLeft(client)),
      small(address, `at ${priests.join(', ')}`),
    ),
    teamCell(follower, client),
    ...countsOf(client),
    countText(client.recent.connects),
    html('div', {}, bytesText(total.writtenBytes), remark(`in at least ${timeText(ageMs)}`)),
    lastKeyOf(client),
    keeps === '' ? '' : html('div', {}, keeps, ...lockLinks),
  ]
}
