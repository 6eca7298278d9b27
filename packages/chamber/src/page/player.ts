import type { Recording } from '../scene/recording.ts'
import { byId, html, svg } from './elements.ts'

/** How long a step is shown, and the extra time per character of a new caption. */
const STEP_MS = 1_100
const LETTER_MS = 38
const SPEEDS = [0.5, 1, 2, 4]

/** The playback controls and draggable timeline. */
export class Player {
  speed = 1
  private readonly onShow: (step: number, from: number) => void
  private readonly range = html('input', { type: 'range', min: 0, value: 0, 'aria-label': 'Step' })
  private readonly marks = html('div', { class: 'marks', 'aria-hidden': true })
  private readonly place = html('output', {})
  private readonly playButton = html('button', { type: 'button', id: 'play', class: 'main' })
  private recording: Recording | null = null
  private timer: ReturnType<typeof setTimeout> | null = null
  private current = 0
  private first = 0

  /** @param onShow is called with the step to show, and the one that was shown before */
  constructor(onShow: (step: number, from: number) => void) {
    this.onShow = onShow
    const speeds = html(
      'select',
      { 'aria-label': 'Speed' },
      ...SPEEDS.map((speed) => html('option', { value: speed, selected: speed === 1 }, `${speed}×`)),
    )
    speeds.addEventListener('change', () => {
      this.speed = Number(speeds.value)
    })
    this.range.addEventListener('input', () => {
      this.pause()
      this.go(Number(this.range.value))
    })
    this.playButton.addEventListener('click', () => this.toggle())
    byId('player').replaceChildren(
      button('To the beginning', 'M3 3v10M13 3v10L5 8Z', () => this.step(-Infinity)),
      button('A step back', 'M11 3v10L4 8Z', () => this.step(-1)),
      this.playButton,
      button('A step forward', 'M5 3v10l7 -5Z', () => this.step(1)),
      button('To the end', 'M13 3v10M3 3v10l8 -5Z', () => this.step(Infinity)),
      html('div', { class: 'track' }, this.range, this.marks),
      this.place,
      speeds,
    )
    // On a phone the timeline sticks to the bottom edge and could cover the caption, so scroll that into view.
    for (const one of byId('player').querySelectorAll('button'))
      one.addEventListener('click', () => byId('caption').scrollIntoView({ block: 'nearest' }))
    this.label()
    document.addEventListener('keydown', (event) => this.onKey(event))
  }

  get shown(): number {
    return this.current
  }

  load(recording: Recording, step: number, first: number): void {
    this.pause()
    this.first = first
    this.extend(recording)
    this.current = -2
    this.go(step)
  }

  /** Switches to a recording whose steps differ after the current one. */
  extend(recording: Recording): void {
    this.recording = recording
    const last = Math.max(0, recording.length - 1)
    const { first } = this
    this.range.min = `${first}`
    this.range.max = `${last}`
    const marks = recording.frames
      .slice(first)
      .flatMap(({ caption, lines }, index) =>
        caption !== null || lines.some((line) => /^Ballot \d+\. /.test(line)) ? [index] : [],
      )
    this.marks.replaceChildren(
      ...marks.map((index) => {
        const mark = html('i')
        mark.style.left = `${(100 * index) / Math.max(1, last - first)}%`
        return mark
      }),
    )
  }

  go(step: number): void {
    const last = Math.max(0, (this.recording?.length ?? 1) - 1)
    const before = this.current
    this.current = Math.min(Math.max(this.first, step), last)
    this.range.value = `${this.shown}`
    const [place, count] = [this.shown - this.first + 1, last - this.first + 1]
    this.range.setAttribute('aria-valuetext', `step ${place} of ${count}`)
    this.place.value = `${place} / ${count}`
    this.onShow(this.shown, before)
  }

  step(by: number): void {
    this.pause()
    this.go(this.shown + by)
  }

  toggle(): void {
    if (this.timer !== null) return this.pause()
    if (this.isAtEnd) this.go(0)
    this.play()
  }

  play(): void {
    const caption = this.recording?.frames[this.shown]?.caption ?? ''
    if (this.timer !== null) clearTimeout(this.timer)
    this.timer = null
    if (!this.isAtEnd)
      this.timer = setTimeout(
        () => {
          this.go(this.shown + 1)
          this.play()
        },
        (STEP_MS + LETTER_MS * caption.length) / this.speed,
      )
    this.label()
  }

  pause(): void {
    if (this.timer !== null) clearTimeout(this.timer)
    this.timer = null
    this.label()
  }

  private get isAtEnd(): boolean {
    return this.shown >= (this.recording?.length ?? 0) - 1
  }

  private label(): void {
    const isPlaying = this.timer !== null
    this.playButton.textContent = isPlaying ? 'Pause' : 'Play'
    this.playButton.setAttribute('aria-pressed', `${isPlaying}`)
  }

  /** Handles keyboard shortcuts, unless the focused element uses the key itself. */
  private onKey(event: KeyboardEvent): void {
    const { target, key, altKey, ctrlKey, metaKey } = event
    if (altKey || ctrlKey || metaKey) return
    if (target instanceof Element && target.closest('input, select, textarea, [popover]') !== null) return
    const isOnButton = target instanceof Element && target.closest('button, [role=button]') !== null
    if (key === 'ArrowRight') this.step(1)
    else if (key === 'ArrowLeft') this.step(-1)
    else if (key === 'Home') this.step(-Infinity)
    else if (key === 'End') this.step(Infinity)
    else if (key === ' ' && !isOnButton) this.toggle()
    else return
    event.preventDefault()
  }
}

/** @param sign the icon's SVG path */
function button(label: string, sign: string, act: () => void): HTMLButtonElement {
  const icon = svg('svg', { viewBox: '0 0 16 16', 'aria-hidden': true }, svg('path', { d: sign }))
  const element = html('button', { type: 'button', 'aria-label': label, title: label }, icon)
  element.addEventListener('click', act)
  return element
}
