import { type AskAnswer, type Effects, type Event, type LegislatorCore, type Name, whyText } from '@paxon/synod'
import { ROUND_TRIP_MS_MAX } from '@paxon/wire'
import type { RollCall } from '../attendance.ts'
import type { Times } from '../scaled-timeouts.ts'
import { ABSENCES, countFields } from './attendance-log.ts'
import type { Log } from './log.ts'

/** How often the warning is repeated while its cause lasts, ms. */
const AGAIN_MS = 10_000
/** The suggested `--round-trip` is this multiple of the measured one, since round trips vary. */
const HEADROOM = 1.25

/** What is known of a peer from its replies to `Ask`, the pre-vote message that asks which president it hears. */
interface Asked {
  /** The `Ask` whose round trip is being measured. */
  timed: { readonly round: number; readonly at: number } | null
  roundTripMs: number | null
  hears: Name | null
}

interface Obstacle {
  readonly fields: { readonly why: string } & Readonly<Record<string, unknown>>
  readonly text: string
}

/** Logs why a priest cannot take part in passing decrees, repeatedly while that lasts. */
export class ObstacleLog {
  private readonly log: Log
  private readonly core: Pick<LegislatorCore, 'presidentName' | 'learnerReason' | 'me' | 'roll'>
  private readonly times: Times
  private hinderedSince: number | null = null
  private withoutMajoritySince: number | null = null
  private nextLineAt: number
  private isLogged = false
  /** The peers that were sent an `Ask` (pre-vote) since this priest last took part in passing decrees. */
  private readonly asked = new Map<Name, Asked>()

  constructor(log: Log, core: ObstacleLog['core'], times: Times, now: number) {
    this.log = log
    this.core = core
    this.times = times
    this.nextLineAt = now + times.gatheringMs
  }

  stepped(effects: Effects, event: Event, now: number): void {
    if (this.hinderedSince === null) return
    if (event.type === 'Received' && event.message.type === 'AskAnswer')
      this.answered(event.from.name, event.message, now)
    for (const { to, message } of effects.now) {
      if (message.type !== 'Ask') continue
      const asked = this.asked.getOrInsert(to, { timed: null, roundTripMs: null, hears: null })
      asked.timed ??= { round: message.round, at: now }
    }
  }

  check(call: RollCall, now: number): void {
    const { presidentName, me } = this.core
    // Few reachable peers do not count as a lost majority while another priest presides, since that president evidently
    // has one.
    const lacksMajority = call.present < call.majority && (presidentName === null || presidentName === me.name)
    const lacksVote = call.absent.some(({ name }) => name === me.name)
    if (presidentName !== null && !lacksMajority && !lacksVote) return this.takesPart(now)
    this.hinderedSince ??= now
    this.withoutMajoritySince = lacksMajority ? (this.withoutMajoritySince ?? now) : null
    const ms = now - this.hinderedSince
    const isDue = ms >= this.times.noPresidentMs || now - (this.withoutMajoritySince ?? now) >= this.times.noMajorityMs
    if (!isDue || now < this.nextLineAt) return
    this.nextLineAt = now + AGAIN_MS
    this.isLogged = true
    const { fields, text } = lacksMajority ? noMajority(call) : lacksVote ? this.noVote() : this.noPresident(call)
    this.log.warn(
      { event: 'cannot take part', ...fields, ...countFields(call), ms: Math.round(ms) },
      `cannot take part: ${text}`,
    )
  }

  private takesPart(now: number): void {
    if (this.hinderedSince === null) return
    const ms = Math.round(now - this.hinderedSince)
    this.hinderedSince = null
    this.withoutMajoritySince = null
    this.asked.clear()
    if (!this.isLogged) return
    this.isLogged = false
    this.nextLineAt = now
    this.log.info({ event: 'takes part', ms }, `takes part again, after ${(ms / 1000).toFixed(1)} s`)
  }

  private answered(from: Name, { round, hears }: AskAnswer, now: number): void {
    const asked = this.asked.get(from)
    if (asked === undefined) return
    asked.hears = hears?.by.name ?? null
    if (asked.timed === null || round < asked.timed.round) return
    if (round === asked.timed.round) asked.roundTripMs = Math.round(now - asked.timed.at)
    asked.timed = null
  }

  private noVote(): Obstacle {
    const reason = this.core.learnerReason ?? 'its seat counts from a later decree on'
    return { fields: { why: 'no vote' }, text: `it copies decrees and does not vote: ${whyText(reason)}` }
  }

  private noPresident({ majority, absent }: RollCall): Obstacle {
    const answers = [...this.asked].filter(([peer]) => !absent.some(({ name }) => name === peer))
    const roundTrips = answers.flatMap(([, { roundTripMs }]) => roundTripMs ?? []).sort((a, b) => a - b)
    // How long it takes to hear from a majority. With 5 priests, that is this priest and 2 peers, so it is the
    // second-shortest round trip.
    const roundTripMs = roundTrips[majority - 2] ?? 0
    const isOnRoll = this.core.roll.some(({ name }) => name === this.core.me.name)
    if (isOnRoll && roundTripMs > this.times.roundTripMs) return tooFarAway(roundTripMs, this.times.roundTripMs)
    // Find peers that hear a president whom we do not hear. Ignore a peer that names itself: if it really presided, its
    // heartbeats would reach us, just as its answer did.
    const witnesses = answers.filter(([peer, { hears }]) => hears !== null && hears !== peer)
    const [witness, { hears } = { hears: null }] = witnesses[0] ?? []
    const text =
      hears === null || hears === this.core.me.name
        ? 'a majority is present, and no president has been elected; the logs of the others may say why'
        : `it does not hear ${hears}, whom ${witness} follows: look at the network between it and ${hears}`
    return { fields: { why: 'no president' }, text }
  }
}

function tooFarAway(roundTripMs: number, expectedMs: number): Obstacle {
  const roundedUp = 100 * Math.ceil((HEADROOM * roundTripMs) / 100)
  const setRoundTripMs = roundTripMs > ROUND_TRIP_MS_MAX ? null : Math.min(ROUND_TRIP_MS_MAX, roundedUp)
  const found = `a majority answers after ${roundTripMs} ms, and this priest expects ${expectedMs} ms or less`
  const advice =
    setRoundTripMs === null
      ? `--round-trip goes up to ${ROUND_TRIP_MS_MAX}ms, so they must be nearer`
      : `If it is the distance, start priests, god and commands with --round-trip ${setRoundTripMs}ms`
  return {
    fields: { why: 'too far away', roundTripMs, setRoundTripMs },
    text: `the other priests are too far away, or too busy: ${found}. ${advice}`,
  }
}

const NO_CONNECTION = 'no connection: down, cut off, or further away than --round-trip says'
const CANNOT_HEAL =
  'Only a majority can give a vote back. If "parliament health" says that waiting does not help, use "parliament refound" or "parliament restore"'

function noMajority({ present, seats, majority, absent }: RollCall): Obstacle {
  const count = `no majority, only ${present} of ${seats} present and ${majority} needed`
  const missed = [...new Set(absent.map(({ why }) => why))].map((why) => {
    const names = absent.filter((absence) => absence.why === why).map(({ name }) => name)
    return `${names.join(', ')} (${why === 'unreachable' ? NO_CONNECTION : ABSENCES[why]})`
  })
  const canVote = seats - absent.filter(({ why }) => why === 'no vote').length
  const text = `${count}; it misses ${missed.join('; ')}${canVote < majority ? `. ${CANNOT_HEAL}` : ''}`
  return absent.some(({ why }) => why === 'another secret')
    ? { fields: { why: 'another secret' }, text: `${text}. Give all priests the same --secret-file` }
    : { fields: { why: 'no majority' }, text }
}
