import { majorityOf } from '@paxon/wire'
import type { Act } from '../acting/acts.ts'
import { type Play, perform } from '../acting/perform.ts'
import { TOURS, type TourName } from '../acting/tours.ts'
import { LINES_MAX, replayBook } from '../replay/book.ts'
import type { LetterInScene } from '../scene/events.ts'
import { asSentence, contents, explanation } from '../scene/explain.ts'
import { IDEAS } from '../scene/ideas.ts'
import { Recording } from '../scene/recording.ts'
import {
  type Address,
  addressText,
  firstStep,
  linkTo,
  PRIESTS_MAX,
  parseAddress,
  STORY,
  STORY_FIELDS,
} from './address.ts'
import { Drawing } from './drawing.ts'
import { button, byId, html } from './elements.ts'
import { showLegend } from './legend.ts'
import { showConditions, showLedgers, Words } from './panels.ts'
import { Player } from './player.ts'
import { type MenuItem, showMenu } from './popup-menu.ts'

/** The initial caption of a manual run. */
const NOTHING_YET = 'Choose a priest, and let it stand for president. Once it presides, ask it for a decree.'
const TIME = 'Presidents send what was not answered again'
const STAGE: Play = { kind: 'stage', priests: 3, quorum: null }
/** Longer messagebooks (message traces) are truncated. */
const BOOK_BYTES_MAX = 64 * 1024 * 1024

/** What the page shows: a simulation, or a messagebook (message trace) file. */
type Source =
  | { readonly kind: 'play'; readonly play: Play }
  | { readonly kind: 'book'; readonly name: string; readonly isCut: boolean }

/** The page that plays simulations and message traces step by step. */
export class ActedPage {
  private source: Source = { kind: 'play', play: STORY }
  private acts: readonly Act[] = []
  private recording = new Recording([])
  private readonly drawing = new Drawing({
    onForm: () => this.show(this.player.shown, null),
    onPriest: (name, at) => showMenu(at, [name], this.priestItems(name)),
    onLetter: (letter, at) =>
      showMenu(at, contents(letter, this.recording.sceneAt(this.player.shown)), this.letterItems(letter)),
  })
  private readonly player = new Player((step, from) => this.show(step, from))
  private readonly words = new Words((step) => {
    this.player.pause()
    this.player.go(step)
  })
  /** Whether the user chose to see all terms and conditions, not only those that the tour has introduced. */
  private showsAll = false
  private readonly toggle = button('', () => {
    this.showsAll = !this.showsAll
    this.show(this.player.shown, null)
  })

  start(): void {
    byId('details').append(this.toggle)
    byId('drawing').append(this.drawing.element)
    document.addEventListener('dragover', (event) => event.preventDefault())
    document.addEventListener('drop', (event) => {
      event.preventDefault()
      void this.openBook(event.dataTransfer?.files[0])
    })
    window.addEventListener('hashchange', () => this.open(parseAddress(location.hash)))
    this.open(parseAddress(location.hash))
  }

  private open({ play, acts, step }: Address): void {
    this.source = { kind: 'play', play }
    this.acts = acts
    const first = firstStep(play, acts)
    // If a link points into the steps that a tour normally skips, include them.
    this.load(perform(play, acts), step, step < first ? 0 : first)
  }

  private async openBook(file: File | undefined): Promise<void> {
    if (file === undefined) return
    const recording = replayBook(await file.slice(0, BOOK_BYTES_MAX).text())
    if (recording === null) {
      this.showSettings()
      byId('settings').append(
        html('b', { role: 'alert' }, `${file.name} is not a messagebook: none of its lines can be read.`),
      )
      return
    }
    this.source = { kind: 'book', name: file.name, isCut: recording.length === LINES_MAX || file.size > BOOK_BYTES_MAX }
    this.acts = []
    history.replaceState(null, '', '#')
    this.load(recording, 0)
  }

  private load(recording: Recording, step: number, first = 0): void {
    this.recording = recording
    this.words.load(recording)
    this.showSources()
    this.showSettings()
    this.player.load(recording, step, first)
  }

  /** @param from the previously shown step; null for no animation */
  private show(step: number, from: number | null): void {
    const { recording } = this
    const scene = recording.sceneAt(step)
    const frame = recording.frames[step]
    this.drawing.show(scene, from !== null && step === from + 1 ? (frame?.events ?? []) : from === step + 1 ? [] : null)
    const isTour = this.source.kind === 'play' && this.source.play.kind === 'tour'
    const ideas = this.showsAll ? IDEAS : (frame?.ideas ?? IDEAS)
    showLegend(ideas)
    showConditions(scene, frame?.broken ?? null, recording.isComplete, ideas)
    this.toggle.textContent = this.showsAll ? 'Show only what the tour needs' : 'Show all conditions and the trace'
    byId('details').hidden = !isTour
    byId('text').hidden = isTour && !this.showsAll
    showLedgers(scene)
    this.words.show(step)
    this.showCaption(step)
    if (this.source.kind !== 'play') return
    const address = addressText({ play: this.source.play, acts: this.acts, step })
    history.replaceState(null, '', address)
  }

  private showCaption(step: number): void {
    const { recording, source } = this
    const frame = recording.frames[step]
    // Strip the leading number from messagebook lines.
    const line = frame?.lines.map((one) => one.replace(/^(\d+ )? +/, '')).find((one) => one !== '') ?? ''
    const isBeginning = step === 0 && source.kind === 'play' && source.play.kind === 'stage'
    const happens = isBeginning
      ? NOTHING_YET
      : ((frame && explanation(frame, recording.sceneAt(step - 1))) ?? frame?.happens ?? asSentence(line))
    const said = recording.captionAt(step)
    // A tour's caption lasts several steps, so each step gets its own explanation below it.
    const more = said === null || frame?.caption ? '' : happens
    const isTourOver = source.kind === 'play' && source.play.kind === 'tour' && step === recording.length - 1
    byId('caption').replaceChildren(
      html('p', { class: 'said' }, said ?? happens),
      html('p', { class: 'why' }, ...(isTourOver ? [this.nextTour(source.play.tour)] : [more])),
    )
  }

  /** Links to the next tour, or to the manual run after the last one. */
  private nextTour(tour: TourName): HTMLElement {
    const names = Object.keys(TOURS) as TourName[]
    const next = names[names.indexOf(tour) + 1]
    const play: Play = next === undefined ? STAGE : { kind: 'tour', tour: next }
    const title = next === undefined ? 'try it by hand' : TOURS[next].title
    return html('a', { href: linkTo(play) }, `Next: ${title}`)
  }

  private showSources(): void {
    const { source } = this
    const play = source.kind === 'play' ? source.play : null
    const entry = (title: string, isCurrent: boolean, to: Play) =>
      html('a', { href: linkTo(to), 'aria-current': isCurrent ? 'page' : null }, title)
    const file = html('input', { type: 'file', accept: '.jsonl', id: 'book' })
    file.addEventListener('change', () => void this.openBook(file.files?.[0]))
    const tours = Object.entries(TOURS).map(([name, { title }]) =>
      entry(title, play?.kind === 'tour' && play.tour === name, { kind: 'tour', tour: name as TourName }),
    )
    byId('sources').replaceChildren(
      html('span', { class: 'group', role: 'group', 'aria-label': 'Guided tours' }, ...tours),
      html(
        'span',
        { class: 'group', role: 'group', 'aria-label': 'On your own' },
        entry('A random run', play?.kind === 'story', STORY),
        entry('By hand', play?.kind === 'stage', STAGE),
        html('label', { class: 'file', 'aria-current': source.kind === 'book' ? 'page' : null }, 'Messagebook…', file),
      ),
    )
  }

  private showSettings(): void {
    byId('sources').querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' })

    const form = byId('settings')
    const { source } = this
    if (source.kind === 'book') {
      const { name, isCut } = source
      const { length } = this.recording
      return form.replaceChildren(
        html('span', {}, isCut ? `${name}: the first ${length} lines` : `${name}: ${length} lines`),
      )
    }
    const { play } = source
    if (play.kind === 'tour') return form.replaceChildren()
    const field = (
      label: string,
      value: number,
      [min, max]: readonly [number, number],
      meaning: string,
      change: (value: number) => Play,
    ) => {
      const input = html('input', { type: 'number', value, min, max, step: max > 1 ? 1 : 0.1 })
      input.addEventListener('change', () => {
        if (input.value !== '' && input.checkValidity())
          this.open({ play: change(Number(input.value)), acts: [], step: 0 })
      })
      return html('label', { title: meaning }, label, input)
    }
    if (play.kind === 'stage') {
      const majority = majorityOf(play.priests)
      const wait = html('button', { type: 'button', title: TIME }, 'Let time go by')
      wait.addEventListener('click', () => this.act({ do: 'wait' }))
      return form.replaceChildren(
        field('priests', play.priests, [1, PRIESTS_MAX], 'How many priests there are', (priests) => ({
          ...play,
          priests,
          quorum: null,
        })),
        field('quorum', play.quorum ?? majority, [1, majority], 'How many votes a decree needs', (quorum) => ({
          ...play,
          quorum: quorum === majority ? null : quorum,
        })),
        wait,
      )
    }
    const next = html('button', { type: 'button' }, 'Another story')
    next.addEventListener('click', () => this.open({ play: { ...play, seed: play.seed + 1 }, acts: [], step: 0 }))
    form.replaceChildren(
      ...STORY_FIELDS.map(([name, key, min, max, meaning]) =>
        field(name.replace('-', ' '), play[key], [min, max], meaning, (value) => ({ ...play, [key]: value })),
      ),
      next,
    )
  }

  private letterItems({ id }: LetterInScene): MenuItem[] {
    if (this.source.kind === 'book') return []
    const letter = this.recording.sceneAt(this.player.shown).letters.find((one) => one.id === id)
    if (letter === undefined) return []
    return [
      { label: letter.isHeld ? 'Let it go' : 'Deliver it next', act: () => this.act({ do: 'release', letter: id }) },
      ...(letter.isHeld ? [] : [{ label: 'Hold it back', act: () => this.act({ do: 'hold', letter: id }) }]),
      { label: 'Lose it', act: () => this.act({ do: 'lose', letter: id }) },
      { label: 'Repeat it', act: () => this.act({ do: 'repeat', letter: id }) },
    ]
  }

  private priestItems(priest: string): MenuItem[] {
    if (this.source.kind === 'book') return []
    const { isPresent = false, role } =
      this.recording.sceneAt(this.player.shown).priests.find(({ name }) => name === priest) ?? {}
    const leave: MenuItem[] = isPresent
      ? [{ label: 'Leave the chamber', act: () => this.act({ do: 'leave', priest }) }]
      : []
    if (this.source.play.kind === 'story') return leave
    if (!isPresent) return [{ label: 'Come back', act: () => this.act({ do: 'enter', priest }) }]
    const ask: MenuItem = {
      label: 'Ask for a decree',
      value: 'Wednesday is market day',
      act: (decree) => this.act({ do: 'ask', priest, decree }),
    }
    const stand: MenuItem = { label: 'Stand for president', act: () => this.act({ do: 'stand', priest }) }
    return [...(role === 'presides' ? [ask] : [stand]), ...leave]
  }

  /** Applies a user's action after the current step, and discards their later actions. */
  private act(what: DistributiveOmit<Act, 'at'>): void {
    if (this.source.kind !== 'play') return
    const at = this.player.shown + 1
    const acts = [...this.acts.filter((act) => act.at < at), { ...what, at } as Act]
    const recording = perform(this.source.play, acts)
    this.acts = acts
    this.recording = recording
    this.words.load(recording)
    this.player.extend(recording)
    this.player.go(at)
    this.player.play()
  }
}

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never
