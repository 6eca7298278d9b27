import { ParliamentError } from '@paxon/citizen'
import { ballotText } from '@paxon/synod'
import { CLOSE } from '@paxon/wire'
import { Follower } from '../live/follower.js'
import { type LivePriest, liveScene, presidentOf, seatedOf } from '../live/scene.js'
import type { SceneEvent } from '../scene/events.js'
import { asSentence } from '../scene/explain.js'
import type { Scene } from '../scene/scene.js'
import { Drawing } from './drawing.js'
import { byId, html } from './elements.js'
import { type MenuItem, showMenu } from './menu.js'
import { showLedgers } from './panels.js'
import { startTheme } from './theme.js'

/** What god tells at `/parliament.json`. */
interface Facts {
  readonly priests: readonly { readonly name: string; readonly url: string }[]
  readonly hasSecret: boolean
  readonly changes: readonly string[]
  /** Where the page has to be opened: priests refuse browsers that show it from elsewhere. */
  readonly origin: string
}

/** How often god is asked whether there are other priests. */
const FACTS_MS = 5_000
const DECREES_SHOWN = 40
/** For those who may change priests. */
const HINT = 'Choose a priest to see what you can do to it. Writes pass while a majority is there.'

const LABELS: Readonly<Record<string, string>> = {
  absent: 'Cut it off: make it absent',
  freeze: 'Freeze its process',
  kill: 'Kill its process',
  back: 'Bring it back',
}

/** Shows a living parliament. God serves this page and says where the priests are; they tell the rest themselves. */
class LivePage {
  private readonly facts: Facts
  /** From the part of the address after `#`, which browsers send to no server. */
  private readonly token = new URLSearchParams(location.hash.slice(1)).get('token')
  private readonly drawing = new Drawing({
    onForm: () => {
      this.shown = null
      this.changed()
    },
    onPriest: (name, at) => showMenu(at, asSentence(this.about(name)), this.itemsFor(name)),
    onLetter: () => {},
  })
  private follower: Follower | null = null
  private shown: Scene | null = null
  private isDrawn = true
  /**
   * A priest is drawn anew with each change, and a browser takes a press on the old one and its end on the new one for
   * no click.
   */
  private isPressed = false

  constructor(facts: Facts) {
    this.facts = facts
  }

  start(): void {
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
    if (this.facts.hasSecret) this.askSecret('This parliament has a secret. The page keeps it until you close it.')
    else this.follow(null)
  }

  private follow(secret: string | null): void {
    this.showWriting()
    this.follower = new Follower({
      priests: this.facts.priests,
      secret,
      whenSeen,
      onChange: () => this.changed(),
      onWrongSecret: () => this.askSecret('The parliament has another secret. Try again.'),
    })
    this.changed()
  }

  private askSecret(why: string): void {
    this.follower?.close()
    this.follower = null
    const input = html('input', { type: 'password', required: true, autocomplete: 'off', 'aria-label': 'Secret' })
    const form = html('form', { id: 'secret' }, html('p', {}, why), input, html('button', {}, 'Open'))
    form.addEventListener('submit', (event) => {
      event.preventDefault()
      try {
        this.follow(input.value)
      } catch (error) {
        this.askSecret(textOf(error))
      }
    })
    byId('caption').replaceChildren(form)
    byId('write').replaceChildren()
  }

  /** However often something changes, the page is drawn once a frame, and only while somebody can see it. */
  private changed(): void {
    if (!this.isDrawn) return
    this.isDrawn = false
    requestAnimationFrame(() => {
      this.isDrawn = true
      if (this.follower !== null && !this.isPressed) this.draw(this.follower)
    })
  }

  private draw(follower: Follower): void {
    const { priests } = follower
    const scene = liveScene(priests)
    // What is drawn anew loses the pointer that is on it, so that happens only where something has changed.
    if (this.shown === null || lookOf(scene) !== lookOf(this.shown)) {
      this.drawing.show(scene, this.shown === null ? null : news(this.shown, scene))
      this.shown = scene
      // An empty ledger here means that nothing was heard of it.
      showLedgers({ ...scene, priests: scene.priests.filter(({ ledger }) => ledger.length > 0) })
    }
    showPriests(priests)
    showDecrees(follower)
    const isElsewhere = location.origin !== this.facts.origin && priests.every(({ silence }) => silence !== null)
    const caption = isElsewhere
      ? `No priest answers. Open the page at ${this.facts.origin}: priests may refuse it elsewhere.`
      : captionOf(priests)
    const hint = this.token === null ? '' : HINT
    const said = byId('caption')
    // It is read aloud when it changes.
    if (said.textContent !== `${caption}${hint}`)
      said.replaceChildren(html('p', { class: 'said' }, caption), html('p', { class: 'why' }, hint))
  }

  private showWriting(): void {
    const key = html('input', { name: 'key', required: true, placeholder: 'key', 'aria-label': 'Key' })
    const value = html('input', { name: 'value', placeholder: 'value', 'aria-label': 'Value' })
    const answer = html('output', {})
    const form = byId('write')
    form.replaceChildren(key, value, html('button', {}, 'Write'), answer)
    form.onsubmit = (event) => {
      event.preventDefault()
      answer.value = '…'
      this.follower?.citizen.put(key.value, value.value).then(
        ({ decree }) => {
          answer.value = `decree ${decree}`
        },
        (error: unknown) => {
          answer.value = textOf(error)
        },
      )
    }
  }

  // What is done to priests.

  private priest(name: string): LivePriest | undefined {
    // In the drawing it may be `alpha.2`.
    return this.follower?.priests.find((priest) => priest.name === name.split('.')[0])
  }

  private about(name: string): string {
    const { status = null, silence = null } = this.priest(name) ?? {}
    if (silence !== null)
      return isAbsent(silence)
        ? `${name} is absent: it neither votes nor answers.`
        : `${name} does not answer. ${silence}`
    return status === null ? name : `${name}: ${status.state}; it has ${status.passed} decrees. ${status.why ?? ''}`
  }

  private itemsFor(name: string): MenuItem[] {
    const priest = this.priest(name)
    if (this.token === null || priest === undefined) return []
    const isThere = priest.silence === null && priest.status?.present === true
    return this.facts.changes
      .filter((change) => (change === 'back') !== isThere)
      .map((change) => ({ label: LABELS[change] ?? change, act: () => void this.change(priest.name, change) }))
  }

  private async change(priest: string, change: string): Promise<void> {
    const body = JSON.stringify({ token: this.token, priest, change })
    const why = await fetch('priests', { method: 'POST', body }).then(
      async (answer) => (answer.ok ? null : await answer.text()),
      textOf,
    )
    if (why === null) return
    const at = this.drawing.element.querySelector(`[data-priest^="${CSS.escape(priest)}"]`)
    if (at !== null) showMenu(at, why, [])
  }
}

/** Equal for scenes that look the same. */
const lookOf = ({ priests, ballots }: Scene): string =>
  JSON.stringify([priests, [...ballots].map(([number, [last]]) => [number, ...(last?.voters ?? [])])])

/** The lines that have come to a ledger, which the drawing highlights. */
function news(before: Scene, { priests }: Scene): SceneEvent[] {
  return priests.flatMap(({ name, ledger }) => {
    const last = before.priests.find((priest) => priest.name === name)?.ledger.at(-1)?.number ?? 0
    const lines = ledger.filter(({ number }) => number > last)
    return lines.map(({ number, decree }) => ({ type: 'passed', priest: name, number, decree }) as const)
  })
}

function captionOf(priests: readonly LivePriest[]): string {
  const president = presidentOf(priests)
  const away = seatedOf(priests).filter(({ status, silence }) => silence !== null || status?.present === false)
  const who =
    president === null ? 'Nobody presides.' : `${president.name} presides in ballot ${ballotText(president.ballot)}.`
  if (away.length === 0) return asSentence(who)
  const names = away.map(({ name }) => name).join(', ')
  return `${asSentence(who)} ${asSentence(names)} ${away.length === 1 ? 'is' : 'are'} not there.`
}

const isAbsent = (silence: string): boolean => silence.includes(`(${CLOSE.ABSENT}`)

function showPriests(priests: readonly LivePriest[]): void {
  const rows = priests.map(({ name, status, silence }) => {
    const state = silence === null ? (status?.state ?? '…') : isAbsent(silence) ? 'absent' : 'no answer'
    const said = silence === null ? status : null
    const cells = [state, said?.president ?? '–', `${status?.passed ?? '–'}`, `${said?.lag ?? '–'}`]
    return html(
      'tr',
      { 'data-name': name, title: silence },
      html('th', { scope: 'row' }, name),
      ...cells.map((cell) => html('td', {}, cell)),
    )
  })
  const head = ['priest', 'state', 'president', 'passed', 'lag'].map((title) => html('th', { scope: 'col' }, title))
  byId('priests').replaceChildren(
    html('h2', {}, 'Priests'),
    html('table', {}, html('thead', {}, html('tr', {}, ...head)), html('tbody', {}, ...rows)),
  )
}

function showDecrees(follower: Follower): void {
  const latest = follower.latest(DECREES_SHOWN)
  const why = follower.unread ?? (latest.length === 0 ? 'No key has changed lately.' : null)
  const list = html('ol', {}, ...latest.map(({ number, text }) => html('li', {}, html('small', {}, `${number}`), text)))
  byId('decrees').replaceChildren(
    html('h2', {}, 'Decrees'),
    ...(why === null ? [] : [html('p', { class: 'why' }, why)]),
    list,
  )
}

async function whenSeen(): Promise<void> {
  while (document.hidden)
    await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }))
}

const textOf = (error: unknown): string =>
  error instanceof ParliamentError || error instanceof Error ? error.message : String(error)

const readFacts = async (): Promise<Facts> => (await fetch('parliament.json')).json()

/**
 * Until a priest has connected to god, nobody knows where it is. The page may talk only to those known when it came.
 */
async function start(): Promise<void> {
  startTheme()
  const facts = await readFacts()
  new LivePage(facts).start()
  setInterval(() => {
    readFacts().then(
      ({ priests }) => {
        if (JSON.stringify(priests) !== JSON.stringify(facts.priests)) location.reload()
      },
      () => {
        // God has ended. The priests go on without it, and so does the page.
      },
    )
  }, FACTS_MS)
}

void start()
