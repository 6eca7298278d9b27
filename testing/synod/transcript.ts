import {
  type Decree,
  decreeText,
  type Effects,
  type Message,
  messageText,
  type Name,
  noticeText,
  recordText,
} from '../../packages/synod/src/index.ts'

// Snapshots of transcripts are written as they are, without quotes.
expect.addSnapshotSerializer({ test: (value) => typeof value === 'string', print: (value) => String(value) })

export const decreeOf = (text: string): Decree => new TextEncoder().encode(text === 'olive-day' ? '' : text)

/** What happens in a parliament, as lines of text for inline snapshots. `jest -u` rewrites these. */
export class Transcript {
  private readonly lines: string[] = []
  private silent: boolean

  constructor(silent: boolean) {
    this.silent = silent
  }

  /** The lines for what happens in `act`. */
  of(act: () => void): string {
    this.lines.length = 0
    act()
    return this.lines.join('\n')
  }

  /** What happens in `act` is left out. */
  quietly(act: () => void): void {
    const before = this.silent
    this.silent = true
    act()
    this.silent = before
  }

  tell(line: () => string): void {
    if (!this.silent) this.lines.push(line())
  }

  /** Adds `line` before the lines of `act`, if there are any. */
  tellBefore(line: string, act: () => void): void {
    const at = this.lines.length
    act()
    if (this.lines.length > at) this.lines.splice(at, 0, line)
  }

  /** `textOf` gives the text of a citizen's petition. `isDurable`: everything written is synced already. */
  tellEffects(name: Name, effects: Effects, textOf: (tag: number) => string, isDurable: boolean): void {
    if (this.silent) return
    const told = [
      ...effects.notices.map((notice) => `${name} ${noticeText(notice)}`),
      ...effects.proposed.map(({ tag, number }) => `${textOf(tag)} is proposed as decree ${number}`),
      ...effects.writes.map((record) => `${name} writes: ${recordText(record)}`),
      ...sentText(name, 'sends to', effects.now),
      ...sentText(name, isDurable ? 'sends to' : 'sends after its sync to', effects.afterSync),
      ...effects.passed.map(({ number, decree }) => `${name} carries out ${number} ${decreeText(decree)}`),
      ...effects.failed.map(({ tag, why }) => `${textOf(tag)} is ${why}`),
      ...effects.confirmed.map(({ tag, atLeast }) => `${textOf(tag)} may be answered as of ${atLeast}`),
    ]
    this.lines.push(...told.map((line) => `  ${line}`))
  }
}

/** One line for each message, with all its receivers if it is sent to several one after the other. */
function sentText(name: Name, verb: string, said: readonly { to: Name; message: Message }[]): string[] {
  const groups: { to: string[]; text: string }[] = []
  for (const { to, message } of said) {
    const text = messageText(message)
    const last = groups[groups.length - 1]
    const whom = to === name ? 'itself' : to
    if (last?.text === text) last.to.push(whom)
    else groups.push({ to: [whom], text })
  }
  return groups.map(({ to, text }) => `${name} ${verb} ${to.join(' ')}: ${text}`)
}
