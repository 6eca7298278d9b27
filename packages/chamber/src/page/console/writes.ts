import { systemClock } from '@paxon/messenger'
import type { Follower } from '../../live/follower.ts'
import { hasOwnLaw, type LivePriest, pauseOf } from '../../live/live-scene.ts'
import { type RecentWrites, readWrites, writeText } from '../../live/recent-writes.ts'
import { RefreshedAnswer } from '../../live/refreshed-answer.ts'
import { topFolders } from '../../live/team.ts'
import { authorText, countText, dateText, oneLine } from '../../live/value-texts.ts'
import { shortNumber } from '../../scene/labels.ts'
import { button, byId, type Child, html, patch, remark } from '../elements.ts'
import { showKeyPast } from './past.ts'
import { link } from './route.ts'

const DECREES_SHOWN = 40
const LINES_SHOWN = 8
/** The minimum interval between history reads. */
const READ_MS = 1_000
/** The most prefixes to show writes for, if the user may read only some. Each needs its own request. */
const PREFIXES_MAX = 8
/** Matches a priest's placeholder for a decree too long to keep. */
const LARGE = /^a decree of \d+ bytes$/

/** The overview's list of latest writes. With `isDiscreet`, values and housekeeping decrees are hidden by default. */
export class WritesPanel {
  private readonly follower: Follower
  private readonly isDiscreet: boolean
  private readonly onChange: () => void
  private readonly recent: RefreshedAnswer<RecentWrites>
  private showsAll: boolean

  constructor(follower: Follower, isDiscreet: boolean, onChange: () => void) {
    this.follower = follower
    this.isDiscreet = isDiscreet
    this.showsAll = !isDiscreet
    this.onChange = onChange
    this.recent = new RefreshedAnswer((before) => {
      const told = follower.priests.flatMap(({ status, silence }) => (silence === null && status) || [])
      const from = Math.min(...told.map(({ historyFrom }) => historyFrom ?? Number.POSITIVE_INFINITY))
      const to = Math.max(0, ...told.map(({ applied }) => applied))
      const prefixes = this.prefixes.slice(0, PREFIXES_MAX)
      return readWrites(follower.citizen, { from: Number.isFinite(from) ? from : 1, to }, before, prefixes)
    }, onChange)
  }

  /**
   * The priests, for the drawing. While values are hidden, their ledgers list only this panel's writes, without values.
   */
  get priests(): readonly LivePriest[] {
    if (this.showsAll) return this.follower.priests
    return this.follower.priests.map((priest) => {
      const held = this.writes.filter(({ decree }) => decree <= (priest.status?.passed ?? 0)).slice(-LINES_SHOWN)
      const lines = held.map((write) => ({ number: write.decree, decree: oneLine(writeText(write)) }))
      return { ...priest, ledger: lines.map((line) => ({ ...line, ballot: null, hasPassed: true })) }
    })
  }

  private get prefixes(): readonly string[] {
    return topFolders(this.follower.team, '') ?? ['']
  }

  private get writes(): RecentWrites['writes'] {
    return this.recent.answer?.writes ?? []
  }

  draw(): void {
    const { follower, showsAll } = this
    const { priests } = follower
    const isNeeded = !showsAll || follower.latest(DECREES_SHOWN).some(({ text }) => LARGE.test(text))
    if (isNeeded && !hasOwnLaw(priests) && pauseOf(priests) === null && priests.some(({ status }) => status !== null))
      void this.recent.refresh(`${Math.floor(systemClock.now() / READ_MS)}`)
    const toggle = button(`${showsAll ? 'Hide' : 'Show'} values and housekeeping`, () => {
      this.showsAll = !showsAll
      this.onChange()
    })
    const title = html('h2', {}, showsAll ? 'Decrees' : 'Writes')
    const head = html('div', { class: 'head' }, title, this.isDiscreet && this.prefixes.includes('') ? toggle : '')
    patch(byId('decrees'), head, ...(showsAll ? this.decreeList() : this.writeList()))
  }

  private writeList(): Child[] {
    const items = this.writes.toReversed().map((write) => {
      const { key, times } = write
      const count = times === 1 ? '' : `${countText(times)} times or more, last `
      const open = link({ view: 'keys', history: key }, oneLine(writeText(write)), 'link', () =>
        showKeyPast(this.follower, key),
      )
      return html(
        'li',
        { 'data-name': `${write.who} ${writeText(write)}` },
        open,
        remark(`${count}${dateText(write.time)}, by ${authorText(write.who)}`),
      )
    })
    return [remark(this.whyNoWrites()), html('ul', { class: 'list', tabindex: 0, 'aria-label': 'Writes' }, ...items)]
  }

  private whyNoWrites(): string {
    const { priests, unread } = this.follower
    const { answer, failure, isForbidden } = this.recent
    if (hasOwnLaw(priests)) return 'This parliament has a law of its own, which has no keys.'
    if (isForbidden && unread !== null) return unread
    if (pauseOf(priests) === 'no majority') return 'The history cannot be read without a majority.'
    if (failure !== null) return `Not read: ${failure}`
    const { prefixes } = this
    const some = prefixes.length > PREFIXES_MAX ? `the first ${PREFIXES_MAX} of ` : ''
    const where = prefixes.includes('') ? '' : ` in ${some}your team's folders`
    if (answer?.writes.length === 0) return `Nobody has written a key${where} lately.`
    return where && `These are the writes${where}.`
  }

  private decreeList(): Child[] {
    const latest = this.follower.latest(DECREES_SHOWN)
    const why = this.follower.unread ?? (latest.length === 0 ? 'No decree was heard of yet.' : null)
    const items = latest.map(({ number, text }, index) => {
      const count = number - (latest[index + 1]?.number ?? number)
      const write = LARGE.test(text) ? this.writes.find(({ decree }) => decree === number) : undefined
      const named = write === undefined ? text : `${oneLine(writeText(write))}, ${text}`
      const said = text === 'olive-day' && count > 1 ? `olive-day, the last of ${count} decrees that do nothing` : named
      return html('li', {}, html('small', { title: `decree ${number}` }, shortNumber(number)), said)
    })
    return [...(why === null ? [] : [remark(why)]), html('ol', {}, ...items)]
  }
}
