import { LIVE_LEVEL } from '@paxon/law'
import { ballotJson, type LegislatorCore, legislatorText, type Name } from '@paxon/synod'
import { type PriestStatus, RELEASE } from '@paxon/wire'
import type { Environment } from './environment.ts'
import { belowLiveLevel } from './law/level-refusal.ts'
import { explained } from './law/verdict.ts'
import type { Member } from './member.ts'
import { storeOf } from './store/store-status.ts'

export interface StatusFacts {
  readonly name: Name
  readonly incarnation: number
  /** Where citizens find this priest. */
  readonly url: string
  readonly present: boolean
  /** Null until the priest takes part in a parliament. */
  readonly member: Member | null
  /** As for {@link ReadyFacts}. */
  readonly openingText: string | null
  /** The highest feature level that the priest supports. */
  readonly latestLevel: number
  readonly holdLevel?: number
  readonly ledgerBytes: number
  readonly diverged?: string[]
  readonly snapshots: Pick<PriestStatus, 'keptFrom' | 'snapshot'>
  /** Null where the priest has no secret. */
  readonly onOtherSecrets: number | null
  readonly rightsDigest?: string | null
  readonly unusableFiles?: boolean
  readonly noSeat?: boolean
  readonly lastResort?: boolean
  readonly parliament?: string | null
  readonly certificateEndsAt?: number | null
  readonly environment: Environment
}

/** Builds this priest's line of `parliament status` from local state, so it works without a majority or a god. */
export function statusOf({ member, openingText, environment, snapshots, ...more }: StatusFacts): PriestStatus {
  const { onOtherSecrets, rightsDigest, certificateEndsAt, diverged = [], ...facts } = more
  const core = member?.core
  const ballot = core?.presidingBallot ?? null
  const applied = member?.lawKeeper.number ?? 0
  const diskFreeBytes = member?.diskSpace.freeBytes ?? Number.POSITIVE_INFINITY
  return {
    ...facts,
    ...snapshots,
    ...(member?.store && { historyFrom: member.store.history.from }),
    ...(member?.store?.history.since ? { historySince: member.store.history.since } : {}),
    state: core?.state ?? (openingText === null ? 'learner' : 'catching up'),
    role: core !== undefined && core.learnerReason === null ? 'legislator' : 'learner',
    why: core === undefined ? notMemberReason('it', openingText) : learnerReason(core),
    president: core?.presidentName ?? null,
    ballot: ballot === null ? null : [...ballotJson(ballot)],
    ...(core && ballotFactsOf(core)),
    passed: core?.passedTo ?? 0,
    applied,
    law: member === null ? null : member.lawKeeper.status,
    ...(member === null ? {} : { roll: member.lawKeeper.roll, level: member.lawKeeper.level }),
    ...(member?.ownLaw ? { ownLaw: member.ownLaw.status } : {}),
    ...(member?.store ? { store: storeOf(member.store.law) } : {}),
    ...(member === null ? {} : { held: member.core.heldTo, seats: seatsOf(member) }),
    ...(Number.isSafeInteger(diskFreeBytes) ? { diskFreeBytes } : {}),
    ...(onOtherSecrets === null ? {} : { onOtherSecrets }),
    ...(diverged.length > 0 ? { diverged } : {}),
    ...(rightsDigest ? { rightsDigest } : {}),
    lag: Math.max(0, (core?.knownTo ?? 0) - applied),
    rss: environment.residentBytes(),
    ...(environment.heapLimitBytes === undefined ? {} : { heapLimitBytes: environment.heapLimitBytes }),
    ...member?.memoryCheck.status,
    ...member?.standbyLag?.status,
    release: RELEASE,
    ...(certificateEndsAt ? { certificateEndsAt: new Date(certificateEndsAt).toISOString() } : {}),
    pid: environment.pid,
  }
}

function ballotFactsOf(core: LegislatorCore): Pick<PriestStatus, 'promised' | 'quorum' | 'lastPassed'> {
  const { syncedNextBal, presides, quorum, lastPassed: last } = core
  return {
    promised: syncedNextBal && [...ballotJson(syncedNextBal)],
    ...(presides && quorum.length > 0 && { quorum: quorum.map(legislatorText) }),
    ...(presides && last && { lastPassed: { decree: last.number, voters: last.voters.map(legislatorText) } }),
  }
}

function seatsOf({ core: { roll }, attendance }: Member): NonNullable<PriestStatus['seats']> {
  const { absent } = attendance.rollCall
  return roll.map(({ name }) => ({ name, present: !absent.some((seat) => seat.name === name) }))
}

const notMemberReason = (who: string, openingText: string | null): string =>
  `${who} ${openingText ?? 'belongs to no parliament yet'}`

/**
 * Returns why this priest cannot vote. If it hears no president, adds a hint: only a decree can give its vote back, and
 * that needs a majority.
 */
function learnerReason(core: LegislatorCore): string | null {
  const why = core.learnerReason
  const hasSeat = core.roll.some(({ name }) => name === core.me.name)
  if (why === null || !core.wantsSeat || !hasSeat || core.presidentName !== null) return why
  return `${why}; no president is heard, and none can give it its seat back without a majority of the roll`
}

/** `/live` answers 503 once an fsync has taken longer than this many ms. */
const SYNC_DEAD_MS = 10_000

export interface Health {
  /** Elapsed time of the fsync in progress, in ms; null if there is none. */
  readonly syncingMs: number | null
  /** Why others must not rely on this priest yet; null when they can. */
  readonly notReady: string | null
}

export interface HealthAnswer {
  readonly status: number
  readonly body: string
}

/** Answers `GET /live` and `GET /ready`, neither of which uses the disk. @returns null for other paths */
export function answerHealth(path: string, health: Health): HealthAnswer | null {
  if (path === '/live') {
    const hangs = health.syncingMs !== null && health.syncingMs > SYNC_DEAD_MS
    return hangs
      ? { status: 503, body: 'a sync of the ledger has not ended in 10 s\n' }
      : { status: 200, body: 'live\n' }
  }
  if (path !== '/ready') return null
  return health.notReady === null ? { status: 200, body: 'ready\n' } : { status: 503, body: `${health.notReady}\n` }
}

interface ReadyFacts {
  readonly name: Name
  readonly isOpen: boolean
  /**
   * What the priest is doing at startup, as a phrase to put after its name; null once it takes part, or if it has no
   * parliament.
   */
  readonly openingText: string | null
  readonly present: boolean
  readonly member: Member | null
  /** Whether the priest is meant to stay a learner. */
  readonly noSeat: boolean
}

/**
 * Returns why this priest is not ready, or null. Ready means that it votes and has caught up, so a rolling upgrade may
 * stop the next priest. An intended learner (`noSeat`) need not vote, unless it has been put on the roll.
 */
export function notReadyReason({ name, isOpen, openingText, present, member, noSeat }: ReadyFacts): string | null {
  if (!isOpen) return `${name} is not open`
  if (!present) return `${name} is absent`
  if (member === null) return notMemberReason(name, openingText)
  const { core, isCatchingUp } = member
  const { verdict, level } = member.lawKeeper
  if (!verdict.isReady) return `the law of ${name} is ${explained(verdict)}`
  if (core.presidentName === null) return `${name} hears no president`
  if (!member.reachesPresident) return `${name} hears the president ${core.presidentName}, but cannot connect to it`
  const needsVote = !noSeat || core.roll.some((seat) => seat.name === name)
  if (needsVote && core.state !== 'legislator')
    return `${name} has no vote${core.isRemoved ? '' : ' yet'}: ${core.learnerReason ?? 'its seat counts from a later decree on'}`
  if (isCatchingUp) return `${name} is catching up`
  return level < LIVE_LEVEL ? belowLiveLevel(name, level) : null
}
