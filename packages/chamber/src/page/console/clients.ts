import {
  type ClientIdentity,
  type ClientList,
  clientLabel,
  isBystander,
  type ListedClient,
  runbookAt,
  sizeText,
} from '@paxon/wire'
import { flooderOf, idOf, type RatedClient } from '../../live/account-use.ts'
import type { Follower } from '../../live/follower.ts'
import { ROWS } from '../../live/keys.ts'
import { operates } from '../../live/team.ts'
import type { RatedList, UseReading } from '../../live/use-reading.ts'
import { countOf, countText, oneLine } from '../../live/value-texts.ts'
import { breakable, button, byId, type Child, html, patch, remark, table } from '../elements.ts'
import { AccountsPanel } from './accounts.ts'
import { pageButtons } from './list-view.ts'
import { link, noteRoute, type Route, runbookLink } from './route.ts'
import { askToSlowClient } from './slow-down.ts'
import { RATES, rateCells, warning } from './teams.ts'

// The Clients tab, and the overview's list of the busiest clients.

const BUSIEST = 3
const NO_PROGRAM = 'No program is connected.'
const COUNTED =
  'Rates are averages of the last 10 s, and at first of up to a minute. Writes count only if they were not refused.'

/**
 * Renders the state of the client list: an error, a loading note, or `contents`. `contents` is skipped if no priest has
 * reported its clients.
 */
function shown({ clients: { answer, failure } }: UseReading, contents: (list: RatedList) => Child[]): Child[] {
  if (failure !== null) return [html('p', { class: 'bad' }, `Not read: ${failure}`)]
  if (answer === null) return [remark('The priests are being asked…')]
  const isUntold = answer.clients.length === 0 && answer.untold.length > 0
  return [...untoldNotes(answer), ...(isUntold ? [] : contents(answer))]
}

/** Names the priests that did not report their clients. */
export function untoldNotes({ untold }: ClientList): Child[] {
  const priests = untold.map(({ priest }) => priest).join(', ')
  const text = `The clients of ${priests} are not known, because no answer has come.`
  return untold.length === 0 ? [] : [html('p', { class: 'untold', 'data-name': 'untold' }, text)]
}

/** Links to this client in the Clients tab. */
export const clientLink = (client: ClientIdentity, label = clientLabel(client)): Child =>
  link({ view: 'clients', prefix: processOf(client) || client.address }, oneLine(label))

const processOf = ({ pid, host }: ClientIdentity): string =>
  [pid !== null && `pid ${pid}`, host !== null && `on ${host}`].filter(Boolean).join(' ')

/** Wraps each text in `<bdi>`, so that right-to-left text cannot reorder the others. */
const small = (...texts: readonly (string | false)[]): HTMLElement =>
  remark(
    ...texts
      .filter((text): text is string => Boolean(text))
      .flatMap((text, at) => [at === 0 ? '' : ', ', html('bdi', {}, oneLine(text))]),
  )

/** @param flooder the client to highlight as flooding */
function rowOf(client: RatedClient, flooder: ReturnType<typeof flooderOf>, who: Child[], cells: Child[]) {
  const floods = flooder?.client === client
  const marks = [floods && flooder.text, (client.olderSecret || client.otherMainSecret) && 'has an old secret']
  const head = html('div', {}, ...who, ...marks.map((mark) => (mark ? remark(warning(mark)) : '')))
  return { id: idOf(client), cells: [head, ...cells], attributes: { class: floods ? 'floods' : null } }
}

const lastKeyOf = ({ lastKey }: ListedClient): Child =>
  lastKey ? html('code', {}, ...breakable(oneLine(lastKey))) : lastKey === '' ? 'all keys' : ''

const hasLeft = ({ connections }: ListedClient) => connections === 0 && 'has left'

const nameOf = ({ name }: ListedClient): string => oneLine(name ?? 'no name')

/** Renders the client's account or rights-file entry, and the button that rate-limits it. */
function teamCell(follower: Follower, client: ListedClient): Child {
  const { entry, isAccount } = client
  const team =
    entry === null
      ? html('span', {}, follower.hasSecret ? 'main secret' : 'no secret')
      : link({ view: 'clients', team: entry }, `${isAccount ? 'account' : 'entry'} ${entry}`)
  const slow = button('Slow…', () => askToSlowClient(follower, client), { 'aria-label': `Slow… ${nameOf(client)}` })
  return html('div', { class: 'team' }, team, operates(follower.team) ? slow : '')
}

export function showBusiest(follower: Follower, use: UseReading): void {
  const contents = ({ clients }: RatedList) => {
    const programs = clients.filter((client) => !isBystander(client))
    if (programs.length === 0) return [remark(NO_PROGRAM)]
    const flooder = flooderOf(programs)
    const rows = programs.slice(0, BUSIEST).map((client) => {
      const where = small(processOf(client) || client.address, client.via === 'http' && 'HTTP', hasLeft(client))
      const cells = [teamCell(follower, client), ...rateCells(client.rates).slice(0, -1)]
      return rowOf(client, flooder, [clientLink(client, client.name ?? 'no name'), where], cells)
    })
    const isFull = use.refused.some(({ clients, quota }) => quota && flooder && clients.includes(flooder.client))
    const advice = flooder && runbookAt(isFull ? 'a-full-prefix' : 'too-much-load')
    return [table(['client', 'team', ...RATES.slice(0, -1)], rows), runbookLink(advice)]
  }
  patch(
    byId('busiest'),
    html('div', { class: 'head' }, html('h2', {}, 'The busiest clients'), link({ view: 'clients' }, 'All clients')),
    html('div', { class: 'list clients' }, ...shown(use, contents)),
  )
}

export class ClientsView {
  private readonly follower: Follower
  private readonly accounts: AccountsPanel
  private readonly use: UseReading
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

  constructor(follower: Follower, use: UseReading, onChange: () => void) {
    this.follower = follower
    this.accounts = new AccountsPanel(follower, use, onChange)
    this.use = use
    this.onChange = onChange
    this.order.onchange = () => this.goTo(0)
    this.input.oninput = () => {
      noteRoute({ view: 'clients', prefix: this.prefix, team: this.team })
      this.goTo(0)
    }
    const bar = html('div', { class: 'tools' }, html('label', { class: 'prefix' }, 'Find', this.input), this.order)
    byId('clients').replaceChildren(this.accounts.element, html('h2', {}, 'Clients'), bar, this.list)
  }

  get prefix(): string {
    return this.input.value
  }

  open({ prefix = '', team }: Route): void {
    this.team = team
    this.use.openings += 1
    this.input.value = prefix
    this.goTo(0)
  }

  draw(): void {
    patch(this.list, ...shown(this.use, (list) => this.contents(list)))
    this.accounts.draw(this.team)
  }

  private contents({ clients, leftOut }: RatedList): Child[] {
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
    const flooder = flooderOf(clients.filter((one) => !isBystander(one)))
    const rows = found.slice(page * ROWS, (page + 1) * ROWS).map((one) => wideRow(this.follower, one, flooder))
    const heads = ['client', 'team', ...RATES, 'connects/s', 'sent in all', 'last key', 'holds']
    const more = leftOut === 0 ? '' : ` At least ${countText(leftOut)} more, which are less busy, are left out.`
    const toggle = button(`${this.showsAll ? 'Hide' : 'Show'} consoles and ended commands (${bystanders.size})`, () => {
      this.showsAll = !this.showsAll
      this.goTo(0)
    })
    return [
      rows.length === 0
        ? html('p', {}, wanted === '' && this.team === undefined ? NO_PROGRAM : 'No such client is known.')
        : table(heads, rows),
      ...(bystanders.size === 0 ? [] : [html('p', { 'data-name': 'bystanders' }, toggle)]),
      remark(
        `${countOf(clients.length, 'client')} in all.${more} ${COUNTED} A client chooses its name, host and process id itself, and only its address and team are proven.`,
      ),
      ...pageButtons(page, page < last, (to) => this.goTo(to)),
    ]
  }

  private goTo(page: number): void {
    this.page = page
    this.onChange()
  }
}

function wideRow(follower: Follower, client: RatedClient, flooder: ReturnType<typeof flooderOf>) {
  const { release, via, address, priests, rates, total, watches, leaseCount, lockCount, locks } = client
  const kept = [
    watches > 0 && countOf(watches, 'watch', 'watches'),
    leaseCount > 0 && countOf(leaseCount, 'lease'),
    lockCount > 0 && countOf(lockCount, 'lock'),
  ]
  const keeps = kept.filter(Boolean).join(', ')
  const lockLinks = locks.map((lock) => remark(link({ view: 'locks', prefix: lock.replace(/…$/, '') }, oneLine(lock))))
  const who = [
    ...breakable(nameOf(client)),
    small(processOf(client), via === 'http' && 'HTTP', release !== null && `release ${release}`, hasLeft(client)),
    small(address, `at ${priests.join(', ')}`),
  ]
  return rowOf(client, flooder, who, [
    teamCell(follower, client),
    ...rateCells(rates),
    countText(rates.connects),
    html('span', { title: 'The bytes of all its writes, also of the refused ones' }, sizeText(total.writtenBytes)),
    lastKeyOf(client),
    keeps === '' ? '' : html('div', {}, keeps, ...lockLinks),
  ])
}
