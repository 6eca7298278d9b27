import { systemClock } from '@paxon/messenger'
import { messageOf } from '@paxon/wire'
import { bannerOf, NO_CONSOLE, slowDisks, slowedTeams, unknown } from '../../live/banner.ts'
import { type Facts, isOutdated } from '../../live/facts.ts'
import { Follower } from '../../live/follower.ts'
import { HourReading } from '../../live/hour-reading.ts'
import { type Basis, changeKey } from '../../live/keys.ts'
import { LetterReplay } from '../../live/letter-replay.ts'
import { hasOwnLaw, isBlind, liveScene } from '../../live/live-scene.ts'
import { captionOf } from '../../live/priest-rows.ts'
import { ReachAdvice } from '../../live/reach-advice.ts'
import { quotaRefusals } from '../../live/refused-writes.ts'
import { relayedNetwork } from '../../live/relayed-network.ts'
import { UseReading } from '../../live/use-reading.ts'
import type { SceneEvent } from '../../scene/events.ts'
import { asSentence, contents } from '../../scene/explain.ts'
import type { Scene } from '../../scene/scene.ts'
import { Drawing } from '../drawing.ts'
import { byId, html, patch, remark } from '../elements.ts'
import { showLedgers } from '../panels.ts'
import { showMenu } from '../popup-menu.ts'
import { Access } from './access.ts'
import { ClientsView, showBusiest } from './clients.ts'
import { editKey } from './editor.ts'
import { showHappenings, showStore } from './health.ts'
import { HourPanel } from './hour-panel.ts'
import { KeysView } from './keys-view.ts'
import { LocksView } from './locks-view.ts'
import { hasPendingWrite, sendWrite, watchWrites } from './pending-writes.ts'
import { about, actionsFor } from './priest-actions.ts'
import { showMachines, showPriests } from './priests.ts'
import { hrefOf, routeNow } from './route.ts'
import { showTeams } from './teams.ts'
import { showAdvice, showBanner, showParliament } from './verdict.ts'
import { WritesPanel } from './writes.ts'

/** The polling interval for `parliament.json`. */
const FACTS_MS = 1_000
/** The request's timeout, needed because a broken tunnel never answers. */
const FACTS_MS_MAX = 10_000
const LISTS = { machines: 'Priests', clients: 'Clients', keys: 'Keys', locks: 'Locks' }
/** View ids and titles, for the teaching page and for the operator's console. The first view of each is its default. */
const LEARNERS_VIEWS = { picture: 'Paxos at work', overview: 'Overview', ...LISTS }
const OPERATORS_VIEWS = { overview: 'Overview', ...LISTS, picture: 'Paxos at work' }
const SAMPLE =
  'The replay is a slow sample. It leaves out the letters of priests that were not among the first to answer.'
/** Shown if the page may control priests. */
const HINT = 'Choose a priest to see what you can do to it. Writes pass while a majority is there.'

/**
 * The console of a running parliament. The page's server supplies the priests' addresses, and the priests supply the
 * rest.
 */
class LivePage {
  private readonly facts: Facts
  private readonly access: Access
  private readonly advice: ReachAdvice
  private view = ''
  private lists: Readonly<Record<string, ClientsView | KeysView | LocksView>> = {}
  private readonly drawing = new Drawing({
    isLive: true,
    onForm: () => {
      this.shown = null
      this.changed()
    },
    onPriest: (name, at) => this.showMenuOf(name, at),
    onLetter: (letter, at) => this.shown && showMenu(at, contents(letter, this.shown), []),
  })
  private readonly replay = new LetterReplay()
  private follower: Follower | null = null
  private writes: WritesPanel | null = null
  private use: UseReading | null = null
  private hour: HourReading | null = null
  private readonly charts = new HourPanel()
  private isConsoleGone = false
  private shown: Scene | null = null
  private isDrawn = true
  /**
   * Suspends redrawing while the pointer is down. A redraw replaces the pressed element, so the browser would fire no
   * click.
   */
  private isPressed = false

  constructor(facts: Facts, access: Access) {
    this.facts = facts
    this.access = access
    this.advice = new ReachAdvice(facts, location.origin)
  }

  private get consoleToken(): string | null {
    return this.facts.isRelayed ? this.access.token : null
  }

  /** The token that lets the page control priests through god (the supervisor). */
  private get token(): string | null {
    return this.facts.isRelayed ? null : this.access.token
  }

  start(): void {
    const { access, facts } = this
    window.addEventListener('hashchange', () => {
      // A dialog belongs to the place at which it was opened.
      for (const dialog of document.querySelectorAll('dialog')) dialog.close()
      const { token, secret } = access.takeFromAddress()
      // A new token means that the console was restarted on the same port.
      if (facts.isRelayed && token !== null) location.reload()
      else if (secret !== null) this.open()
      else this.showView()
    })
    if (access.token === null && access.secret === null)
      access.askOtherTabs(({ token, secret, isSeen }) => {
        if (token !== null && (isSeen || access.token === null)) access.keep({ token })
        if (secret === null || !(this.follower === null || (isSeen && access.secret !== null))) return
        access.keep({ secret })
        this.open()
      })
    watchWrites()
    byId('tour-links').hidden = facts.isRelayed === true
    void this.followGod()
    byId('drawing').append(this.drawing.element)
    this.drawing.element.addEventListener('pointerdown', () => {
      this.isPressed = true
    })
    for (const end of ['pointerup', 'pointercancel'])
      window.addEventListener(end, () =>
        setTimeout(() => {
          this.isPressed = false
          this.changed()
        }),
      )
    this.open()
  }

  private open(): void {
    const { secret } = this.access
    if (!this.facts.hasSecret) this.follow(null)
    else if (secret === null) this.askSecret('This parliament has a secret.')
    else this.trySecret(secret)
  }

  private trySecret(secret: string): void {
    try {
      this.follow(secret)
    } catch (error) {
      this.askSecret(messageOf(error))
    }
  }

  private async followGod(): Promise<void> {
    const told = await this.askGod()
    const isOld = this.follower?.isReplaced || isOutdated(this.facts, told, this.follower?.priests ?? [])
    const isEditing = document.querySelector('dialog') !== null
    if (isOld && !isEditing && !hasPendingWrite()) return location.reload()
    setTimeout(() => whenSeen().then(() => this.followGod()), FACTS_MS)
  }

  private async askGod(): Promise<Facts> {
    // If god (the supervisor) no longer answers, keep using the addresses from page load: the priests run on without
    // it.
    const told = await readFacts(this.consoleToken)
    this.isConsoleGone = told === null && this.facts.isRelayed === true
    const facts = told ?? { ...this.facts, troubles: {} }
    if (this.follower !== null) this.follower.troubles = facts.troubles ?? {}
    return facts
  }

  /** Shows the view named in the URL. Without an accepted secret, shows the first view, which has the login form. */
  private showView(): void {
    const place = routeNow()
    const views = this.facts.isRelayed ? OPERATORS_VIEWS : LEARNERS_VIEWS
    const [first = ''] = Object.keys(views)
    const view = this.follower !== null && Object.hasOwn(views, place.view) ? place.view : first
    this.view = view
    for (const id of Object.keys(LISTS)) byId(id).hidden = id !== view
    // The `overview` and `picture` views share one element.
    Object.assign(byId('overview'), {
      hidden: Object.hasOwn(LISTS, view),
      className: view === 'overview' ? 'alone' : '',
    })
    const links = Object.entries(views).map(([id, title]) => {
      const href = hrefOf({ view: id, prefix: id === view ? '' : this.lists[id]?.prefix })
      return html('a', { href, 'aria-current': id === view ? 'page' : null }, title)
    })
    patch(byId('tabs'), ...links)
    this.lists[view]?.open(place)
    this.changed()
  }

  private follow(secret: string | null): void {
    this.follower?.close()
    const onChange = () => this.changed()
    const { priests, founders, parliament, isDiscreet = false } = this.facts
    const token = this.consoleToken
    const follower = new Follower({
      priests,
      founders,
      parliament,
      network: token === null ? undefined : relayedNetwork(`ws://${location.host}`, token, priests),
      secret,
      name: this.facts.isRelayed ? 'parliament console' : 'parliament chamber',
      whenSeen,
      onChange,
      onWrongSecret: () => token === null && this.askSecret('The parliament has another secret.'),
    })
    this.follower = follower
    follower.troubles = this.facts.troubles ?? {}
    this.use = new UseReading(follower, onChange)
    this.lists = {
      clients: new ClientsView(follower, this.use, onChange),
      keys: new KeysView(follower, onChange),
      locks: new LocksView(follower, onChange),
    }
    this.hour = new HourReading(follower, onChange)
    this.writes = new WritesPanel(follower, isDiscreet, onChange)
    this.showWriting(follower)
    this.showView()
  }

  private askSecret(why: string): void {
    this.follower?.close()
    this.follower = null
    this.access.keep({ secret: null })
    const input = html('input', { type: 'password', required: true, autocomplete: 'off', 'aria-label': 'Secret' })
    const form = html('form', { id: 'secret' }, ...secretAdvice(why), input, html('button', {}, 'Open'))
    form.addEventListener('submit', (event) => {
      event.preventDefault()
      this.trySecret(input.value)
    })
    byId('caption').replaceChildren(form)
    for (const id of ['replay', 'write']) byId(id).replaceChildren()
    showBanner(unknown('No secret', 'it is needed to ask the priests'))
    this.showView()
    input.focus()
  }

  /** Schedules a redraw: at most one per frame, and only while the page is visible. */
  private changed(): void {
    if (!this.isDrawn) return
    this.isDrawn = false
    requestAnimationFrame(() => {
      this.isDrawn = true
      if (this.follower !== null && !this.isPressed) this.draw(this.follower)
    })
  }

  private draw(follower: Follower): void {
    const { priests, verdict } = follower
    const isOverview = this.view === 'overview'
    const hasClients = isOverview || this.view === 'clients'
    this.use?.refresh(hasClients)
    // Warn about accounts and slow disks only on tabs that poll that data. On other tabs the warnings would be stale.
    const teams = (hasClients && this.use?.teams) || []
    const refused = (hasClients && this.use?.refused) || []
    const told = isOverview && this.hour?.told
    const warnings = [
      ...quotaRefusals(refused),
      ...slowedTeams(teams),
      ...(told ? slowDisks(told.lives, told.end) : []),
    ]
    showBanner(this.isConsoleGone ? NO_CONSOLE : bannerOf(priests, verdict, warnings))
    showParliament(follower, this.facts.priests)
    byId('views').classList.toggle('blind', isBlind(priests))
    if (isOverview) showTeams(follower, teams, refused)
    showAdvice(this.advice.on(priests, systemClock.now()))
    if (this.view === 'machines') showMachines(follower)
    else if (Object.hasOwn(LISTS, this.view)) this.lists[this.view]?.draw()
    else this.drawPanels(follower)
  }

  private drawPanels(follower: Follower): void {
    const isAlone = this.view === 'overview'
    showPriests(follower, isAlone)
    showStore(follower)
    if (isAlone && this.hour !== null) {
      void this.hour.refresh()
      this.charts.draw(this.hour, follower)
    }
    const happenings = follower.history.completedBy(this.hour?.happenings ?? [], this.hour?.timeOf)
    showHappenings(happenings, systemClock.now(), Boolean(this.hour?.told?.lives.length))
    this.writes?.draw()
    if (isAlone && this.use !== null) showBusiest(follower, this.use)
    else this.drawPicture(follower)
  }

  private drawPicture({ priests, team }: Follower): void {
    const step = this.replay.advance(systemClock.now(), priests)
    const scene = {
      ...liveScene(this.writes?.priests ?? []),
      ...(step && { letters: step.letters, tally: step.tally }),
    }
    // The replay text is outside the caption, so that screen readers do not announce every step.
    patch(byId('replay'), ...(step === null ? [] : [step.text, remark(SAMPLE)]))
    // Redraw only on a change, since replacing elements loses the hover state.
    if (this.shown === null || JSON.stringify(scene) !== JSON.stringify(this.shown)) {
      this.drawing.show(scene, this.shown === null ? null : news(this.shown, scene))
      this.shown = scene
      // Omit empty ledgers, which here only mean that their contents are unknown.
      showLedgers({ ...scene, priests: scene.priests.filter(({ ledger }) => ledger.length > 0) })
    }
    byId('write').hidden = hasOwnLaw(priests) || team?.rights?.write.length === 0
    const isElsewhere =
      location.origin !== (this.facts.origin ?? location.origin) &&
      priests.every(({ status, silence }) => status === null && silence !== null)
    const caption = isElsewhere
      ? `No priest answers. Open the page at ${this.facts.origin}: priests may refuse it elsewhere.`
      : captionOf(priests)
    patch(byId('caption'), html('p', { class: 'said' }, caption), remark(this.token === null ? '' : HINT))
  }

  private showWriting(follower: Follower): void {
    const key = html('input', { name: 'key', required: true, placeholder: 'key', 'aria-label': 'Key' })
    const value = html('input', { name: 'value', placeholder: 'value', 'aria-label': 'Value' })
    const answer = html('output', {})
    const form = byId('write')
    const submit = html('button', {}, 'Write')
    form.replaceChildren(key, value, submit, answer)
    /**
     * The key and version that this form last wrote. The form overwrites only that directly, and opens any other
     * existing key in the editor first.
     */
    let own: (Basis & { readonly key: string }) | null = null
    const write = async (name: string, text: string) => {
      const basis = own?.key === name ? own : { version: null }
      const version = await changeKey(follower.writer, name, basis, text)
      own = version === null ? null : { key: name, version }
      if (version !== null) return null
      void editKey(follower, name, 'linearizable', text)
      return 'Nothing was written: this key exists already, or has changed.'
    }
    form.onsubmit = async (event) => {
      event.preventDefault()
      submit.disabled = true
      answer.value = '…'
      answer.value =
        (await sendWrite(`Saving ${key.value}`, () => write(key.value, value.value))) ?? `decree ${own?.version}`
      submit.disabled = false
    }
  }

  private showMenuOf(name: string, at: Parameters<typeof showMenu>[0]): void {
    // Strip the suffix from a name such as `alpha.2`, which counts the priest's ledgers.
    const priest = this.follower?.priests.find((priest) => priest.name === name.split('.')[0])
    const { token, facts, drawing } = this
    const acting = token === null ? null : { token, changes: facts.changes, drawing, onChanged: () => this.askGod() }
    showMenu(at, [asSentence(about(name, priest))], priest && acting ? actionsFor(priest, acting) : [])
  }
}

/** Returns events for new ledger lines and delivered messages, for the drawing to highlight. */
function news(before: Scene, { priests, letters }: Scene): SceneEvent[] {
  const arrived = before.letters.filter(({ id }) => !letters.some((letter) => letter.id === id))
  const written = priests.flatMap(({ name, ledger }) => {
    const last = before.priests.find((priest) => priest.name === name)?.ledger.at(-1)?.number ?? 0
    const lines = ledger.filter(({ number }) => number > last)
    return lines.map(({ number, decree }) => ({ type: 'passed', priest: name, number, decree }) as const)
  })
  return [...written, ...arrived.map(({ id }) => ({ type: 'arrived', letter: id }) as const)]
}

async function whenSeen(): Promise<void> {
  while (document.hidden)
    await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }))
}

/** Fetches the facts; null if the server does not answer or refuses the token. */
const readFacts = (token: string | null): Promise<Facts | null> =>
  fetch('parliament.json', {
    headers: token === null ? {} : { authorization: `Bearer ${token}` },
    signal: AbortSignal.timeout(FACTS_MS_MAX),
  })
    .then((answer) => (answer.ok ? answer.json() : null))
    .catch(() => null)

const secretAdvice = (why: string): HTMLElement[] => [
  html('p', { class: 'said' }, why),
  html('p', {}, 'With Docker, this command prints a link that opens the page:'),
  html('p', {}, html('code', {}, 'docker compose exec god parliament chamber')),
  html(
    'p',
    {},
    'Elsewhere, run ',
    html('code', {}, 'parliament chamber'),
    ' with your --charter or --secret-file, or paste the secret from that file:',
  ),
]

export async function startLive(): Promise<void> {
  const access = new Access()
  // Try without the token first: god (the supervisor) needs none, and a proxy may use the Authorization header itself.
  const facts = (await readFacts(null)) ?? (await readFacts(access.token))
  if (facts !== null) return new LivePage(facts, access).start()
  showBanner(NO_CONSOLE)
  window.addEventListener('hashchange', () => location.reload())
  access.askOtherTabs(async ({ token }) => {
    if (token === access.token || (await readFacts(token)) === null) return
    access.keep({ token })
    location.reload()
  })
}
