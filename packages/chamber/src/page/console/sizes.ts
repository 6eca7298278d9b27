import type { Citizen } from '@paxon/citizen'
import { sizeText } from '@paxon/wire'
import { type FolderSize, measureFolder, type Size } from '../../live/folder-size.ts'
import { whyOf } from '../../live/follower.ts'
import { countOf, countText, oneLine } from '../../live/value-texts.ts'
import { button, type Child, html, patch, remark, table } from '../elements.ts'

interface Measurement {
  readonly prefix: string
  readonly stop: AbortController
  size: FolderSize
  failure: string | null
}

/** Shows what takes up space in a folder. This reads all its values, so it runs only on request. */
export class SizesPanel {
  readonly element = html('section', { class: 'list sizes', 'aria-label': 'Sizes', hidden: true })
  private readonly linkTo: (name: string, isFolder: boolean) => Child
  private readonly onChange: () => void
  /** The measurements of the open folder and its ancestors, so that going back needs no reread. */
  private kept: readonly Measurement[] = []
  private prefix = ''

  constructor(linkTo: SizesPanel['linkTo'], onChange: () => void) {
    this.linkTo = linkTo
    this.onChange = onChange
  }

  open(prefix: string): void {
    this.prefix = prefix
    this.forget((one) => !prefix.startsWith(one.prefix))
  }

  async measure(citizen: Citizen, level: 'linearizable' | 'local'): Promise<void> {
    const { prefix } = this
    this.forget((one) => one.prefix === prefix || !one.size.isComplete)
    const size = { keys: 0, bytes: 0, parts: [], isComplete: false }
    const measurement: Measurement = { prefix, stop: new AbortController(), size, failure: null }
    this.kept = [...this.kept, measurement]
    try {
      for await (measurement.size of measureFolder(citizen, prefix, { level, signal: measurement.stop.signal }))
        this.onChange()
    } catch (error) {
      measurement.failure = whyOf(error)
    }
    this.onChange()
  }

  draw(): void {
    const shown = this.kept.find(({ prefix }) => prefix === this.prefix)
    this.element.hidden = shown === undefined
    if (shown === undefined) return patch(this.element)
    const { prefix, size, failure } = shown
    const isReading = !size.isComplete && failure === null
    const title = `${prefix === '' ? 'The store' : oneLine(prefix)} has ${size.isComplete ? 'about' : 'at least'} ${sizeText(size.bytes)} in ${countOf(size.keys, 'key')}`
    const close = button(isReading ? 'Stop' : 'Close', () => this.forget((one) => one === shown), { class: 'whole' })
    const cellsOf = ({ keys, bytes }: Size) => [
      countText(keys),
      sizeText(bytes),
      html('meter', { value: bytes, max: size.bytes, 'aria-label': 'share' }),
    ]
    const rows = size.parts.map((part) => ({
      id: part.name,
      cells: [this.linkTo(part.name, part.isFolder), ...cellsOf(part)],
    }))
    const rest = size.parts.reduce<Size>(
      (left, { keys, bytes }) => ({ keys: left.keys - keys, bytes: left.bytes - bytes }),
      size,
    )
    if (rest.keys > 0) rows.push({ id: '', cells: ['all others', ...cellsOf(rest)] })
    patch(
      this.element,
      html('div', { class: 'head' }, html('h2', {}, title), close),
      html('p', { class: 'bad', 'data-name': 'failure' }, failure === null ? '' : `Not read to the end: ${failure}`),
      ...(rows.length === 0 ? [] : [table(['largest parts', 'keys', 'memory', 'share'], rows)]),
      remark(isReading ? 'The keys are being read…' : 'This does not follow later writes.'),
    )
  }

  private forget(isOver: (one: Measurement) => boolean): void {
    for (const { stop } of this.kept.filter(isOver)) stop.abort()
    this.kept = this.kept.filter((one) => !isOver(one))
    this.onChange()
  }
}
