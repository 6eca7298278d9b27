import { type Ballot, ballotText, compareBallots } from '@paxon/synod'
import type { LetterInScene, SceneEvent } from '../scene/events.ts'
import { initialOf, shortened, shortNumber } from '../scene/labels.ts'
import type { Absence, Line, PriestInScene, Scene, Tally } from '../scene/scene.ts'
import { svg } from './elements.ts'

interface Point {
  readonly x: number
  readonly y: number
}

/** An area that a drawn message must not cover. */
interface Box {
  readonly middle: Point
  readonly width: number
  readonly height: number
}

/** The dimensions of one layout, in viewBox units. */
interface Form {
  readonly width: number
  /** The maximum height. */
  readonly height: number
  /** The semi-axes of the ellipse on which the priests sit. `y` is a maximum. */
  readonly ring: Point
  /** The ledger box beside each priest. */
  readonly ledger: { readonly width: number; readonly distance: number; readonly hasWords: boolean }
}

const WIDE: Form = {
  width: 948,
  height: 620,
  ring: { x: 200, y: 236 },
  ledger: { width: 214, distance: 58, hasWords: true },
}
/** The console's layout: real decrees are longer than the tours', and fewer messages must fit inside the ring. */
const LIVE: Form = {
  ...WIDE,
  height: 504,
  ring: { ...WIDE.ring, x: 162 },
  ledger: { ...WIDE.ledger, width: 247, distance: 64 },
}
/** The phone layout: each decree in a ledger is drawn as a plain line, and its text appears below the drawing. */
const NARROW: Form = {
  width: 412,
  height: 460,
  ring: { x: 116, y: 160 },
  ledger: { width: 40, distance: 46, hasWords: false },
}
/** The phone layout for many priests: taller, since it cannot be wider. */
const TALL: Form = { ...NARROW, height: 640, ring: { ...NARROW.ring, y: 240 } }
/** The margins above the top priest's centre, and below the bottom one's, including its name. */
const ABOVE = 56
const BELOW = 86
/**
 * With more than `ROOMY` priests, each drawn ledger shows one decree fewer. With more than `FULL`, it shows no text.
 */
const ROOMY = 5
const FULL = 7

const MEDALLION = 33
const LINE_HEIGHT = 19
/** Must match the style sheet. */
const DECREE_SIZE = 13.5
const DIGIT_WIDTH = 8
const LETTER_HEIGHT = 23
/** The grid spacing when searching for a free spot for a message. */
const GRID = 12
/**
 * The weight of overlap when placing a message's label. Covering one square unit of something else is as bad as
 * straying this far from the message's arrow.
 */
const DETOUR = 10
/** How many colours the style sheet has for priests. */
const COLOURS = 9
/** Must match the transition duration in the style sheet. */
const LEAVING_MS = 700

/** The icons that replace an absent priest's initial: a cross, a dash, a snowflake or a question mark. */
const SIGNS: Readonly<Partial<Record<Absence, string>>> = {
  killed: 'M-13 -13L13 13M13 -13L-13 13',
  ended: 'M-13 -13L13 13M13 -13L-13 13',
  absent: 'M-13 0H13',
  frozen: 'M0 -18V18M-16 -9L16 9M16 -9L-16 9M-5 -16L0 -11L5 -16M-5 16L0 11L5 16',
  'no answer': 'M-8 -8a8 8 0 1 1 12 7q-4 2 -4 7M0 14v1',
}

const PHONE = matchMedia('(max-width: 700px)')

export interface DrawingOptions {
  /** Whether scenes come from a running parliament, where decrees are long and message order is unknown. */
  readonly isLive?: boolean
  /** Called when the window switches between narrow and wide, so the scene must be redrawn. */
  readonly onForm: () => void
  readonly onPriest: (name: string, at: Element) => void
  readonly onLetter: (letter: LetterInScene, at: Element) => void
}

/** Draws scenes from any source: priests on a ring with their ledgers, and the letters (messages) between them. */
export class Drawing {
  readonly element: SVGSVGElement
  private readonly options: DrawingOptions
  private readonly benches = svg('g', { class: 'benches' })
  private readonly vote = svg('g', { class: 'vote', 'aria-hidden': true })
  private readonly cuts = svg('g', { class: 'cuts' })
  private readonly routes = svg('g', { class: 'routes', 'aria-hidden': true })
  private readonly priests = svg('g', { class: 'priests' })
  private readonly letters = svg('g', { class: 'letters' })
  private readonly byLetter = new Map<number, { readonly element: SVGGElement; readonly width: number }>()
  private form = WIDE
  private ring: Point = WIDE.ring
  private centre: Point = { x: 0, y: 0 }
  private names: readonly string[] = []
  /** What to highlight: priest names, and ledger lines as `alpha 3`. */
  private readonly news = new Set<string>()

  constructor(options: DrawingOptions) {
    this.options = options
    this.element = svg('svg', { class: 'drawing', role: 'group', 'aria-label': 'The priests and their letters' })
    this.element.append(this.benches, this.cuts, this.routes, this.vote, this.letters, this.priests)
    PHONE.addEventListener('change', () => {
      this.names = []
      options.onForm()
    })
  }

  /** @param events the events since the previous scene; null for no animation */
  show(scene: Scene, events: readonly SceneEvent[] | null): void {
    this.element.classList.toggle('still', events === null)
    this.seat(scene.priests.map(({ name }) => name))
    this.noteNews(events ?? [])
    this.drawCuts(scene)
    this.drawVote(scene)
    this.drawPriests(scene)
    this.drawLetters(scene, events ?? [])
  }

  /** Collects the message recipients and new ledger lines to highlight briefly. */
  private noteNews(events: readonly SceneEvent[]): void {
    this.news.clear()
    for (const event of events) {
      if (event.type === 'arrived') this.news.add(this.byLetter.get(event.letter)?.element.dataset.to ?? '')
      if (event.type === 'passed') this.news.add(`${event.priest} ${event.number}`)
      if (event.type === 'voted')
        for (const place of event.decrees.keys()) this.news.add(`${event.priest} ${event.from + place}`)
    }
  }

  /** Lays out the ring for these priests. */
  private seat(names: readonly string[]): void {
    if (names.length === this.names.length && names.every((name, index) => name === this.names[index])) return
    this.names = names
    this.form = PHONE.matches ? NARROW : this.options.isLive && names.length <= ROOMY ? LIVE : WIDE
    for (const { element } of this.byLetter.values()) element.remove()
    this.byLetter.clear()
    const { width, height, ring } = this.isCrowded ? TALL : this.form
    const lowest = names.length % 2 === 0 ? 1 : Math.cos(Math.PI / names.length)
    const y = names.length === 1 ? 0 : Math.min(ring.y, (height - ABOVE - BELOW) / (1 + lowest))
    this.ring = { x: ring.x, y }
    this.centre = { x: width / 2, y: ABOVE + Math.max(y, ABOVE) }
    const below = Math.max(Math.max(lowest * y, ABOVE) + BELOW, y + 2)
    this.element.setAttribute('viewBox', `0 0 ${width} ${this.centre.y + below}`)
    const steps = [0.28, 0.52, 0.76, 1].map((part) =>
      svg('ellipse', { cx: this.centre.x, cy: this.centre.y, rx: ring.x * part, ry: (y || ring.x / 3) * part }),
    )
    this.benches.replaceChildren(...steps)
  }

  private get isCrowded(): boolean {
    return this.form === NARROW && this.names.length > ROOMY
  }

  private colourOf(name: string): string {
    const index = this.names.indexOf(name)
    return index < 0 ? 'colour-none' : `colour-${index % COLOURS}`
  }

  /** Returns a priest's position. The first is at the top, and the others follow clockwise. */
  private place(name: string): Point {
    return this.onRing(Math.max(0, this.names.indexOf(name)))
  }

  /** @param seat a priest's index, possibly fractional @param radius 1 for the ring itself */
  private onRing(seat: number, radius = 1): Point {
    const angle = (2 * Math.PI * seat) / this.names.length - Math.PI / 2
    const { centre, ring } = this
    return { x: centre.x + radius * ring.x * Math.cos(angle), y: centre.y + radius * ring.y * Math.sin(angle) }
  }

  /** Draws a jagged line around each partitioned group of adjacent priests. */
  private drawCuts({ cuts = [] }: Scene): void {
    const cracks = cuts.map((side) => {
      const seats = side.map((name) => this.names.indexOf(name))
      const [first, last] = [Math.min(...seats), Math.max(...seats)]
      const half = Math.min(0.5, this.names.length / 9)
      const inner = this.onRing((first + last) / 2, first === last ? 0.46 : 0.2)
      const points = [this.onRing(first - half, 1.08), this.onRing(last + half, 1.08)].map((outer) =>
        Array.from({ length: 13 }, (_, step) => beside(inner, outer, step / 12, step === 0 ? 0 : step % 2 ? 4 : -4)),
      )
      return svg(
        'path',
        { d: points.map(pathThrough).join(''), role: 'img' },
        svg('title', {}, `The network is cut between ${side.join(', ')} and the others`),
      )
    })
    this.cuts.replaceChildren(...cracks)
  }

  /** Returns the side on which a priest's ledger is drawn: 1 for right, -1 for left. */
  private sideOf(name: string): 1 | -1 {
    return this.place(name).x >= this.centre.x - 1 ? 1 : -1
  }

  /** Draws the latest ballot and its voters in the centre. */
  private drawVote({ ballots, pause, tally = latestVotes(ballots) }: Scene): void {
    this.vote.setAttribute('transform', `translate(${this.centre.x} ${this.centre.y})`)
    if (pause)
      return this.vote.replaceChildren(
        svg('circle', { class: `pause ${pause === 'election' ? 'election' : 'lost'}`, r: 58 }),
        svg('text', { dy: '0.3em' }, pause),
      )
    if (tally === null) return this.vote.replaceChildren()
    const discs = this.names.map((name, index) =>
      svg('circle', {
        class: `${this.colourOf(name)} ${tally.counted.includes(name) ? 'voted' : ''}`,
        cx: (index - (this.names.length - 1) / 2) * 17,
        cy: 18,
        r: 5.5,
      }),
    )
    this.vote.replaceChildren(
      svg('text', { y: -14 }, tally.title),
      svg('text', { class: 'ballot', y: 3 }, tally.note),
      ...discs,
    )
  }

  private drawPriests(scene: Scene): void {
    const focused = document.activeElement?.getAttribute('data-priest') ?? null
    const disputed = disputedNumbers(scene)
    this.priests.replaceChildren(...scene.priests.map((priest) => this.priest(priest, disputed)))
    if (focused !== null) this.priests.querySelector<SVGGElement>(`[data-priest="${CSS.escape(focused)}"]`)?.focus()
  }

  private priest(priest: PriestInScene, disputed: ReadonlySet<number>): SVGGElement {
    const { name, isPresent, absence, role, promised } = priest
    const sign = absence ? SIGNS[absence] : undefined
    const { x, y } = this.place(name)
    const medallion = svg(
      'g',
      {
        class: 'medallion',
        transform: `translate(${x} ${y})`,
        tabindex: 0,
        role: 'button',
        'data-priest': name,
        // Not `aria-label`: the accessible name must be the visible text, for voice control.
        'aria-description': priestText(priest),
      },
      svg('circle', { class: 'halo', r: MEDALLION + 6 }),
      // Draw a ring around the priest, in the colour of the owner of the ballot that it has promised.
      svg('circle', {
        class: `promise ${promised === null ? 'colour-none' : this.colourOf(authorOf(promised))}`,
        r: MEDALLION + 3,
      }),
      svg('circle', { class: 'face', r: MEDALLION - 2 }),
      sign === undefined
        ? svg('text', { class: 'initial', dy: '0.34em', 'aria-hidden': true }, initialOf(name))
        : svg('path', { class: 'sign', d: sign }),
      ...(role === 'none' ? [] : [wreath(role)]),
      svg('text', { class: 'name', y: MEDALLION + 27 }, name),
      // Omit the status note on a crowded phone screen, where notes would overlap. The priest's ring, wreath and
      // outline show the same.
      ...(this.isCrowded ? [] : [svg('text', { class: 'note', y: MEDALLION + 42 }, noteOf(priest))]),
    )
    medallion.addEventListener('click', () => this.options.onPriest(name, medallion))
    onEnter(medallion, () => this.options.onPriest(name, medallion))
    return svg(
      'g',
      {
        class: `priest ${this.colourOf(name)} ${isPresent ? 'present' : 'absent'} ${role} ${this.news.has(name) ? 'hears' : ''}`,
        'data-absence': absence ?? null,
      },
      this.ledger(priest, disputed),
      medallion,
    )
  }

  private get ledgerForm(): Form['ledger'] {
    return this.names.length > FULL ? NARROW.ledger : this.form.ledger
  }

  private get ledgerRows(): number {
    return this.form === LIVE ? 6 : this.names.length > ROOMY ? 3 : 4
  }

  private ledgerBox(name: string): Box {
    const { width, distance } = this.ledgerForm
    const height = this.ledgerRows * LINE_HEIGHT + 12
    const { x, y } = this.place(name)
    // With many priests, shift the top and bottom ledgers outwards to clear their neighbours.
    const shift = this.names.length > ROOMY ? (30 * (y - this.centre.y)) / this.ring.y : 0
    const middle = { x: x + this.sideOf(name) * (distance + width / 2), y: Math.max(1 + height / 2, y + shift) }
    return { middle, width, height }
  }

  private ledger({ name, ledger, isLastSeen }: PriestInScene, disputed: ReadonlySet<number>): SVGGElement {
    const { hasWords } = this.ledgerForm
    const { middle, width, height } = this.ledgerBox(name)
    const [left, top] = [middle.x - width / 2, middle.y - height / 2]
    const remarks = !isLastSeen ? [] : hasWords ? ['last seen; it may have more'] : ['last', 'seen']
    const room = this.ledgerRows - remarks.length
    const shown = ledger.slice(-room)
    // An ellipsis is nearly as wide as two digits.
    const digits = Math.max(...shown.map(({ number }) => shortNumber(number).replace('…', '00').length))
    const margin = hasWords ? 8 + DIGIT_WIDTH * Math.max(2, digits) : 9
    return svg(
      'g',
      { class: 'ledger', transform: `translate(${left} ${top})`, 'aria-hidden': true },
      svg('rect', { class: 'page', width, height, rx: 4 }),
      svg('path', { class: 'margin', d: `M${margin} 0V${isLastSeen ? 6 + room * LINE_HEIGHT : height}` }),
      ...remarks.map((text, row) =>
        svg('text', { class: 'last-seen', x: width / 2, y: 6 + (room + row + 0.5) * LINE_HEIGHT, dy: '0.34em' }, text),
      ),
      ...shown.map((line, row) => {
        const element = this.line(line, margin, 6 + row * LINE_HEIGHT, disputed.has(line.number))
        element.classList.toggle('fresh', this.news.has(`${name} ${line.number}`))
        return element
      }),
    )
  }

  private line(line: Line, margin: number, y: number, isDisputed: boolean): SVGGElement {
    const { width, hasWords } = this.ledgerForm
    const state = `${line.hasPassed ? 'passed' : 'voted'}${isDisputed && line.hasPassed ? ' disputed' : ''}`
    const colour = line.ballot === null ? 'colour-none' : this.colourOf(authorOf(line.ballot))
    const middle = y + LINE_HEIGHT / 2
    if (!hasWords) {
      const length = (width - 18) * (0.6 + 0.4 * ((line.decree.length % 5) / 4))
      return svg(
        'g',
        { class: `line ${state} ${colour}` },
        svg('path', { class: 'stroke', d: `M14 ${middle}h${length}` }),
      )
    }
    return svg(
      'g',
      { class: `line ${state} ${colour}` },
      svg('rect', { class: 'ink', x: 1, y: y + 1, width: width - 2, height: LINE_HEIGHT - 2 }),
      svg('text', { class: 'number', x: margin - 5, y: middle, dy: '0.34em' }, shortNumber(line.number)),
      svg(
        'text',
        { class: 'decree', x: margin + 6, y: middle, dy: '0.34em' },
        shortened(line.decree, fitsInto(width - margin - 10)),
      ),
    )
  }

  private drawLetters(scene: Scene, events: readonly SceneEvent[]): void {
    const next = this.options.isLive ? undefined : scene.letters.find(({ isHeld }) => !isHeld)?.id
    const shown = new Set<number>()
    const taken = this.fixedBoxes()
    for (const letter of scene.letters) {
      shown.add(letter.id)
      const { element, width } = this.byLetter.get(letter.id) ?? this.newLetter(letter)
      element.classList.toggle('held', letter.isHeld)
      element.classList.toggle('next', letter.id === next)
      const box = this.roomFor(this.pointsFor(letter, width, letter.id === next ? 0.66 : 0.45), width, taken)
      taken.push(box)
      moveTo(element, box.middle)
    }
    this.routes.replaceChildren(...scene.letters.flatMap((letter) => this.route(letter, letter.id === next)))
    for (const [id, { element }] of this.byLetter) if (!shown.has(id)) this.removeLetter(id, element, events)
  }

  /**
   * Places a message's label at the first free one of `points`. If none is free, the label may go anywhere: it names
   * sender and recipient, so it need not sit on its arrow.
   */
  private roomFor(points: readonly Point[], width: number, taken: readonly Box[]): Box {
    const boxAt = (middle: Point): Box => ({ middle, width: width + 3, height: LETTER_HEIGHT + 3 })
    const [wanted = this.centre] = points
    let best = { box: boxAt(wanted), cost: Number.POSITIVE_INFINITY }
    const consider = (middle: Point, distance: number) => {
      if (distance >= best.cost) return
      const box = boxAt(middle)
      const cost = taken.reduce((sum, other) => sum + DETOUR * overlap(box, other), distance)
      if (cost < best.cost) best = { box, cost }
    }
    for (const point of points) consider(point, 0)
    const view = this.element.viewBox.baseVal
    for (let x = width / 2 + 2; best.cost > 0 && x < view.width - width / 2; x += GRID)
      for (let y = LETTER_HEIGHT; y < view.height - LETTER_HEIGHT / 2; y += GRID)
        consider({ x, y }, Math.hypot(x - wanted.x, y - wanted.y))
    return best.box
  }

  /** Draws an arrow from sender to recipient. */
  private route(letter: LetterInScene, isNext: boolean): SVGPathElement[] {
    const [a, b] = [this.place(letter.from), this.place(letter.to)]
    const clear = (MEDALLION + 13) / Math.hypot(b.x - a.x, b.y - a.y)
    if (clear >= 0.5) return []
    const at = (step: number) => this.onTheWay(letter, clear + ((1 - 2 * clear) * step) / 12)
    const [tip, before] = [at(12), at(11)]
    const back = 9 / Math.hypot(tip.x - before.x, tip.y - before.y)
    const head = [beside(tip, before, back, 5), tip, beside(tip, before, back, -5)]
    const d = pathThrough(Array.from({ length: 13 }, (_, step) => at(step))) + pathThrough(head)
    return [svg('path', { class: `${this.colourOf(letter.from)} ${isNext ? 'next' : ''}`, d })]
  }

  /** Returns the areas taken by priests, their names and ledgers, and the centre text. */
  private fixedBoxes(): Box[] {
    const medallion = 2 * MEDALLION + 22
    const priests = this.names.flatMap((name): Box[] => {
      const { x, y } = this.place(name)
      return [
        { middle: { x, y }, width: medallion, height: medallion },
        this.isCrowded
          ? { middle: { x, y: y + MEDALLION + 22 }, width: 72, height: 18 }
          : { middle: { x, y: y + MEDALLION + 31 }, width: 126, height: 32 },
        this.ledgerBox(name),
      ]
    })
    return [{ middle: this.centre, width: Math.max(110, 17 * this.names.length), height: 58 }, ...priests]
  }

  /** Returns candidate positions for a message, best first. */
  private pointsFor(letter: LetterInScene, width: number, part: number): Point[] {
    if (letter.from === letter.to) {
      const { x, y } = this.place(letter.from)
      const aside = x - this.sideOf(letter.from) * (MEDALLION + 17 + width / 2)
      return [0, 1, -1, 2, -2].map((row) => ({ x: aside, y: y + row * (LETTER_HEIGHT + 4) }))
    }
    // Also try points towards the centre, since a crowded ring has little space between neighbours.
    return [0, 0.15, 0.3, 0.45, -0.15, -0.3].flatMap((inwards) =>
      [0, 0.08, -0.08, 0.16, -0.16, 0.24, -0.24, 0.32, -0.32].map((shift) =>
        between(this.onTheWay(letter, part + shift), this.centre, inwards),
      ),
    )
  }

  private newLetter(letter: LetterInScene): { readonly element: SVGGElement; readonly width: number } {
    const isShort = this.form === NARROW || this.names.length > ROOMY
    const label = `${initialOf(letter.from)}→${initialOf(letter.to)} ${isShort ? shortKind(letter.kind) : letter.kind}`
    const width = (isShort ? 12 : 18) + label.length * 7.2
    const element = svg(
      'g',
      {
        class: `letter ${this.colourOf(letter.from)}`,
        tabindex: 0,
        role: 'button',
        'data-letter': letter.id,
        'aria-label': `${label}, letter from ${letter.from} to ${letter.to}: ${letter.text}`,
      },
      svg('title', {}, `${letter.from} → ${letter.to}: ${letter.text}`),
      svg('rect', { class: 'paper', x: -width / 2, y: -LETTER_HEIGHT / 2, width, height: LETTER_HEIGHT, rx: 3 }),
      // Short labels leave no space for the folded corner.
      ...(isShort ? [] : [svg('path', { class: 'fold', d: `M${width / 2 - 8} ${-LETTER_HEIGHT / 2}v8h8` })]),
      svg('text', { dy: '0.34em' }, label),
    )
    element.addEventListener('click', () => this.options.onLetter(letter, element))
    onEnter(element, () => this.options.onLetter(letter, element))
    moveTo(element, this.onTheWay(letter, 0.1))
    element.dataset.to = letter.to
    const drawn = { element, width }
    this.byLetter.set(letter.id, drawn)
    this.letters.append(element)
    // Force a layout at the start position, or the CSS transition would not animate from there.
    element.getBoundingClientRect()
    return drawn
  }

  private removeLetter(id: number, element: SVGGElement, events: readonly SceneEvent[]): void {
    this.byLetter.delete(id)
    const end = events.find((event) => (event.type === 'arrived' || event.type === 'lost') && event.letter === id)
    if (end === undefined) return element.remove()
    element.classList.add(end.type)
    element.removeAttribute('tabindex')
    if (end.type === 'arrived') moveTo(element, this.place(element.dataset.to ?? ''))
    setTimeout(() => element.remove(), LEAVING_MS)
  }

  /**
   * Returns the point at fraction `part` of a message's path, which curves so that opposite directions do not collide.
   */
  private onTheWay({ from, to }: LetterInScene, part: number): Point {
    const a = this.place(from)
    const b = this.place(to)
    const bend = 0.05 * 4 * part * (1 - part)
    const { x, y } = between(a, b, part)
    return { x: x - (b.y - a.y) * bend, y: y + (b.x - a.x) * bend }
  }
}

function latestVotes(ballots: Scene['ballots']): Tally | null {
  const number = Math.max(0, ...ballots.keys())
  const last = [...(ballots.get(number) ?? [])].sort((a, b) => compareBallots(a.ballot, b.ballot)).at(-1)
  if (last === undefined) return null
  return {
    title: `decree ${shortNumber(number)}`,
    note: `ballot ${ballotText(last.ballot)}`,
    counted: [...last.voters],
  }
}

function overlap(a: Box, b: Box): number {
  const width = (a.width + b.width) / 2 - Math.abs(a.middle.x - b.middle.x)
  const height = (a.height + b.height) / 2 - Math.abs(a.middle.y - b.middle.y)
  return Math.max(0, width) * Math.max(0, height)
}

const between = (a: Point, b: Point, part: number): Point => ({
  x: a.x + (b.x - a.x) * part,
  y: a.y + (b.y - a.y) * part,
})

/** Returns the point at fraction `part` from `a` to `b`, offset sideways by `distance`. */
function beside(a: Point, b: Point, part: number, distance: number): Point {
  const { x, y } = between(a, b, part)
  const scale = distance / (Math.hypot(b.x - a.x, b.y - a.y) || 1)
  return { x: x - (b.y - a.y) * scale, y: y + (b.x - a.x) * scale }
}

const pathThrough = (points: readonly Point[]): string => `M${points.map(({ x, y }) => `${x} ${y}`).join('L')}`

function moveTo(element: SVGGElement, { x, y }: Point): void {
  element.style.transform = `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px)`
}

function onEnter(element: Element, act: () => void): void {
  element.addEventListener('keydown', (event) => {
    if (!(event instanceof KeyboardEvent) || (event.key !== 'Enter' && event.key !== ' ')) return
    event.preventDefault()
    event.stopPropagation()
    act()
  })
}

const authorOf = ({ by }: Ballot): string => (by.incarnation === 1 ? by.name : `${by.name}.${by.incarnation}`)

const pen = document.createElement('canvas').getContext('2d')

function fitsInto(width: number): (text: string) => boolean {
  if (pen !== null) pen.font = `${DECREE_SIZE}px ${getComputedStyle(document.body).fontFamily}`
  return (text) => pen === null || pen.measureText(text).width <= width
}

/** Abbreviates `NextBallot` to `NB`. */
const shortKind = (kind: string): string => kind.replaceAll(/[^A-Z]/g, '')

function noteOf({ isPresent, absence, role, ballot, promised, follows }: PriestInScene): string {
  if (absence === 'out of sight') return 'up, but out of sight'
  if (!isPresent) return absence ?? 'absent'
  if (role === 'presides') return `presides ${ballotText(ballot)}`
  if (role === 'stands') return `stands ${ballotText(ballot)}`
  if (follows !== undefined) return follows === null ? 'hears no president' : `follows ${follows}`
  return promised === null ? '' : `promised ${ballotText(promised)}`
}

function priestText(priest: PriestInScene): string {
  const note = noteOf(priest)
  const last = priest.ledger.findLast(({ hasPassed }) => hasPassed)
  const knows = priest.isLastSeen ? 'when last seen, it knew' : 'it knows'
  return `${priest.name}${note === '' ? '' : `, ${note}`}${last === undefined ? '' : `; ${knows} that decree ${last.number} has passed`}`
}

/** Returns the numbers under which two ledgers hold different passed decrees. */
function disputedNumbers({ priests }: Scene): Set<number> {
  const decrees = new Map<number, string>()
  const disputed = new Set<number>()
  for (const { number, decree, hasPassed } of priests.flatMap(({ ledger }) => ledger)) {
    if (!hasPassed) continue
    if ((decrees.get(number) ?? decree) !== decree) disputed.add(number)
    decrees.set(number, decree)
  }
  return disputed
}

/** Draws a president's olive wreath, or bare twigs for a candidate. */
function wreath(role: 'stands' | 'presides'): SVGGElement {
  const radius = MEDALLION + 9
  const twig = (side: number) =>
    svg('path', {
      class: 'twig',
      d: `M0 ${radius}A${radius} ${radius} 0 0 ${side > 0 ? 0 : 1} ${side * radius * 0.72} ${-radius * 0.69}`,
    })
  const leaves = [-1, 1].flatMap((side) =>
    Array.from({ length: 7 }, (_, index) => {
      const angle = 78 - index * 20
      const [x, y] = [Math.cos((angle * Math.PI) / 180), Math.sin((angle * Math.PI) / 180)]
      const tilt = side * (index % 2 === 0 ? 24 : -24)
      return svg('path', {
        class: 'leaf',
        d: 'M0 8C-5 3 -4 -5 0 -9C4 -5 5 3 0 8Z',
        transform: `translate(${side * x * radius} ${y * radius}) rotate(${side * (90 - angle) * -1 + side * 90 - side * 90 + tilt})`,
      })
    }),
  )
  return svg('g', { class: `wreath ${role}` }, twig(-1), twig(1), ...(role === 'presides' ? leaves : []))
}
