import { ballotText, type Effects, type Tag } from '@paxon/synod'
import type { Log } from './log.ts'

/** At level `debug`: logs what happens to each decree, by its number. The content of a decree is never logged. */
export class DecreeDebugLog {
  private readonly log: Log
  /** Petitions of citizens that were proposed here, by number and by tag. */
  private readonly tags = new Map<number, Tag>()
  private readonly numbers = new Map<Tag, number>()
  private begunIn = ''
  /** The highest decree number begun in ballot `begunIn`, so that a resent BeginBallot is not logged twice. */
  private begunTo = 0

  constructor(log: Log) {
    this.log = log
  }

  add({ proposed, now, writes, failed, passed }: Effects): void {
    for (const { tag, number } of proposed) this.proposed(tag, number)
    for (const { message } of now) {
      if (message.type === 'BeginBallot') this.begun(ballotText(message.ballot), message.from, message.decrees.length)
    }
    for (const record of writes) {
      if (record.type === 'Voted') this.each('voted', record.from, record.decrees.length, ballotText(record.ballot))
      if (record.type === 'Learnt') this.each('learnt', record.from, record.decrees.length, null)
    }
    for (const { tag, why } of failed) this.failed(tag, why)
    for (const { number } of passed) this.passed(number)
  }

  private proposed(tag: Tag, number: number): void {
    this.numbers.set(tag, number)
    this.tags.set(number, tag)
    this.write('proposed', number, null)
  }

  private begun(ballot: string, from: number, count: number): void {
    if (ballot !== this.begunIn) this.begunTo = 0
    this.begunIn = ballot
    const first = Math.max(from, this.begunTo + 1)
    this.begunTo = Math.max(this.begunTo, from + count - 1)
    this.each('begun', first, from + count - first, ballot)
  }

  private failed(tag: Tag, why: string): void {
    const number = this.numbers.get(tag)
    if (number === undefined) return
    this.forget(number, tag)
    this.log.debug({ event: 'failed', decree: number, why }, `gives up decree ${number}: ${why}`)
  }

  private passed(number: number): void {
    this.write('passed', number, null)
    const tag = this.tags.get(number)
    if (tag === undefined) return
    this.forget(number, tag)
    this.write('answered', number, null)
  }

  private forget(number: number, tag: Tag): void {
    this.tags.delete(number)
    this.numbers.delete(tag)
  }

  private each(event: DecreeEvent, from: number, count: number, ballot: string | null): void {
    for (let number = from; number < from + count; number++) this.write(event, number, ballot)
  }

  private write(event: DecreeEvent, decree: number, ballot: string | null): void {
    const text = `${TEXTS[event]} decree ${decree}${ballot === null ? '' : ` in ${ballot}`}`
    this.log.debug({ event, decree, ...(ballot === null ? {} : { ballot }) }, text)
  }
}

type DecreeEvent = keyof typeof TEXTS

const TEXTS = {
  proposed: "proposes a citizen's request as",
  begun: 'asks all to vote for',
  voted: 'votes for',
  learnt: 'learns from another priest of the passed',
  passed: 'notes the passing of',
  answered: 'answers the citizen of',
} as const
