import { SAMPLE_MS } from '@paxon/wire'
import Plot from 'uplot'
import type { Curve } from '../../live/hour.ts'
import type { Marks, Span } from '../../live/hour-marks.ts'
import { clockText } from '../../live/value-texts.ts'

// Draws the charts of the last hour with uPlot. Equal margins align their time axes.

export interface Line {
  /** The name of a CSS variable. */
  readonly colour: string
  readonly curve: Curve
}

/** The settings that all charts share. */
export interface Frame {
  readonly width: number
  readonly times: readonly number[]
  readonly marks: Marks
  /** Resolves a CSS variable name to a canvas colour. */
  readonly paint: (colour: string) => string
}

export interface Scale {
  readonly text: (value: number) => string
  /** The y axis reaches at least this value, so that tiny values do not look like peaks. */
  readonly topMin: number
  /** Whether the axis is rounded by powers of two instead of ten. */
  readonly isBinary?: boolean
}

export const MARGINS = { left: 70, right: 4 }
const HEIGHT = 64
const LANE_HEIGHT = 16
const AXIS_HEIGHT = 22
const FONT = '12px system-ui, sans-serif'
const TICKS_MS = [10, 15, 30, 60, 120, 300, 600, 900, 1_200, 1_800].map((seconds) => seconds * 1_000)
const NAME_CHARS_MAX = 8

export const spanOf = (times: readonly number[]): Span => ({ from: (times[0] ?? 0) - SAMPLE_MS, to: times.at(-1) ?? 0 })

export function drawLines(place: HTMLElement, frame: Frame, lines: readonly Line[], scale: Scale): Plot {
  const { paint, marks } = frame
  const peak = Math.max(scale.topMin, ...lines.map(({ curve }) => Math.max(0, ...curve.map((value) => value ?? 0))))
  const top = roundUp(peak, scale.isBinary)
  const series = lines.map(({ colour }): Plot.Series => {
    const stroke = paint(colour)
    // A value between two gaps has no line, so it gets a dot.
    const filter = (plot: Plot, at: number) =>
      [...(plot.data[at] ?? [])].flatMap((value, step, all) =>
        value !== null && (all[step - 1] ?? all[step + 1] ?? null) === null ? step : [],
      )
    const points = { show: false, filter, size: 4, fill: stroke }
    return { stroke, width: 1.5, points, ...(lines.length === 1 && { fill: faded(stroke, 0.16) }) }
  })
  const values = { splits: () => [0, top], values: () => ['0', scale.text(top)] }
  const shade = (plot: Plot) => {
    // Shade absences grey, since the legend reserves red for periods without a president.
    for (const span of [...marks.absences.values()].flat()) fill(plot, span, faded(paint('ink'), 0.06))
    for (const span of marks.vacancies) fill(plot, span, faded(paint('bad'), 0.3))
  }
  const options = optionsOf(frame, { height: HEIGHT, top, values, hasTimes: false, below: shade })
  return new Plot({ ...options, series: [{}, ...series] }, dataOf(frame, lines), place)
}

/** Draws one lane per priest, showing when it presided, ran, or was absent. */
export function drawLanes(place: HTMLElement, frame: Frame, colours: ReadonlyMap<string, string>): Plot {
  const { paint, marks } = frame
  const names = [...colours.keys()]
  const top = names.length
  const short = (name: string) => (name.length > NAME_CHARS_MAX ? `…${name.slice(1 - NAME_CHARS_MAX)}` : name)
  const values = {
    splits: () => names.map((_, lane) => top - lane - 0.5),
    values: () => names.map(short),
    grid: { show: false },
  }
  const lanes = (plot: Plot) => {
    for (const [lane, [name, colour]] of [...colours].entries()) {
      const bars = (spans: readonly Span[] = [], style: string | CanvasPattern, thickness: number) => {
        for (const span of spans) fill(plot, span, style, [(lane + (1 - thickness) / 2) / top, thickness / top])
      }
      bars(marks.sampled.get(name), paint(colour), 0.14)
      bars(marks.terms.get(name), paint(colour), 0.56)
      bars(marks.absences.get(name), stripes(plot, paint('bad'), paint('raised')), 0.7)
    }
  }
  const height = AXIS_HEIGHT + top * LANE_HEIGHT + 14
  const options = optionsOf(frame, { height, top, values, hasTimes: true, below: lanes })
  return new Plot({ ...options, series: [{}, {}] }, dataOf(frame, [{ curve: frame.times.map(() => null) }]), place)
}

interface Layout {
  readonly height: number
  readonly top: number
  readonly values: Plot.Axis
  readonly hasTimes: boolean
  /** Draws the background. */
  readonly below: (plot: Plot) => void
}

function optionsOf({ width, times, marks, paint }: Frame, layout: Layout): Omit<Plot.Options, 'series'> {
  const { height, top, values, hasTimes, below } = layout
  const { from, to } = spanOf(times)
  const axis = { font: FONT, stroke: paint('soft'), ticks: { show: false }, grid: { stroke: paint('rule'), width: 1 } }
  const labels = (plot: Plot, ticks: number[], _axis: number, _space: number, tickMs: number) =>
    ticks.map((at) => {
      // Omit labels that the right edge would clip.
      const hasRoom = plot.valToPos(to, 'x') - plot.valToPos(at, 'x') > 26
      return hasTimes && hasRoom ? clockText(at).slice(0, tickMs < 60_000 ? 8 : 5) : null
    })
  const elections = (plot: Plot) => {
    for (const { at } of marks.elections) if (at >= from && at <= to) dashes(plot, at, paint('ink'))
  }
  return {
    width,
    height,
    padding: [7, MARGINS.right, 7, 0],
    legend: { show: false },
    // `HourPanel` draws one cursor for all charts, with touch and keyboard support.
    cursor: { show: false },
    scales: { x: { time: false, range: [from, to] }, y: { range: [0, top] } },
    axes: [
      { ...axis, side: 0, size: hasTimes ? AXIS_HEIGHT : 0, gap: 3, space: 72, incrs: TICKS_MS, values: labels },
      { ...axis, size: MARGINS.left, gap: 6, ...values },
    ],
    hooks: { drawAxes: [below], draw: [elections] },
  }
}

/** Plots each value at the midpoint of its time step. */
const dataOf = ({ times }: Frame, lines: readonly Pick<Line, 'curve'>[]): Plot.AlignedData => [
  times.map((end) => end - SAMPLE_MS / 2),
  ...lines.map(({ curve }) => [...curve]),
]

function roundUp(value: number, isBinary = false): number {
  const unit = isBinary ? 2 ** Math.floor(Math.log2(value)) : 10 ** Math.floor(Math.log10(value))
  return unit * ([1, 1.5, 2, 3, 4, 6, 8].find((factor) => unit * factor >= value) ?? 10)
}

/** @param colour in `rgb(…)` notation */
const faded = (colour: string, opacity: number): string => colour.replace(')', `, ${opacity})`)

/**
 * Fills a time span, with a minimum width so that short spans stay visible.
 * @param rows the top offset and height, as fractions of the chart's height
 */
function fill(plot: Plot, { from, to }: Span, style: string | CanvasPattern, rows = [0, 1]): void {
  const { ctx, bbox } = plot
  const [begin = 0, share = 1] = rows
  const left = Math.max(bbox.left, plot.valToPos(from, 'x', true))
  const right = Math.min(bbox.left + bbox.width, plot.valToPos(to, 'x', true))
  if (right <= left) return
  ctx.save()
  ctx.fillStyle = style
  ctx.fillRect(left, bbox.top + begin * bbox.height, Math.max(right - left, 2 * Plot.pxRatio), share * bbox.height)
  ctx.restore()
}

function dashes(plot: Plot, at: number, colour: string): void {
  const { ctx, bbox } = plot
  const x = Math.round(plot.valToPos(at, 'x', true))
  ctx.save()
  ctx.fillStyle = colour
  for (let y = 0; y < bbox.height; y += 6 * Plot.pxRatio) ctx.fillRect(x, bbox.top + y, Plot.pxRatio, 3 * Plot.pxRatio)
  ctx.restore()
}

/** Returns a striped pattern, so that absences are not distinguished by colour alone. */
function stripes({ ctx }: Plot, colour: string, ground: string): CanvasPattern | string {
  const size = Math.round(6 * Plot.pxRatio)
  const tile = Object.assign(document.createElement('canvas'), { width: size, height: size })
  const pen = tile.getContext('2d')
  if (pen === null) return colour
  Object.assign(pen, { fillStyle: colour, strokeStyle: ground, lineWidth: size / 4 })
  pen.fillRect(0, 0, size, size)
  for (const x of [0, size, 2 * size]) {
    pen.moveTo(x + 1, -1)
    pen.lineTo(x - size - 1, size + 1)
  }
  pen.stroke()
  return ctx.createPattern(tile, 'repeat') ?? colour
}
