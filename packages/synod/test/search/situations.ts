import { type Ballot, compareBallots, type Effects, type Event, lastOf, type Message } from '../../src/index.ts'
import type { Priest } from './priest.ts'
import type { World } from './world.ts'

/**
 * Reports three situations for each step of a core, as hashes: the kind of that step, how the priests stand to each
 * other, and how the core's counters compare. All leave out names and numbers, so that many runs share them and a rare
 * one stands out. Whole states would all be rare.
 */
export function reportSituations(world: World, report: (situation: number) => void): void {
  world.onStep = (priest, event) => {
    const before = causeOf(world, priest, event)
    if (event.type === 'Received') report(countersOf(priest, event.message))
    return (effects) => {
      report(withEffects(before, effects))
      report(standingOf(world))
    }
  }
}

/** What a priest is, and what happens to it. */
function causeOf({ guarantees }: World, priest: Priest, event: Event): number {
  const { core, role, isInDoubt } = priest
  let hash = mix(codeOf(event.type === 'Received' ? event.message.type : event.type), codeOf(role))
  if (event.type === 'Received' && 'ballot' in event.message) {
    hash = mix(hash, order(event.message.ballot, core.nextBal))
    if (role !== 'follower') hash = mix(hash, order(event.message.ballot, core.lastTried))
  }
  if (event.type === 'Received') hash = mix(hash, shapeOf(event.message, priest))
  if (role !== 'follower') hash = mix(hash, order(core.lastTried, core.nextBal))
  hash = mix(mix(hash, guarantees.hasPetitions(core)), guarantees.hasInquiries(core))
  hash = mix(hash, priest.roundsOfReads > 1)
  hash = mix(mix(hash, isInDoubt), core.missingAfter < core.passedTo)
  return mix(mix(mix(hash, core.isBehind), core.learnerReason !== null), stageOfRoll(priest))
}

/** Whether a message with decrees is only a part of its answer, and whether it shows or leaves a gap. */
function shapeOf(message: Message, { core }: Priest): number {
  if (message.type === 'BeginBallot' || message.type === 'Page')
    return Number(message.from > core.passedTo + 1 + [...core.decreesAbove(core.passedTo, message.from - 1)].length)
  if (message.type !== 'LastVote') return 0
  const runs = [...message.votes, ...message.passed]
  const end = message.to ?? Math.max(0, ...runs.map(lastOf))
  const reported = runs.reduce((sum, { decrees }) => sum + decrees.length, 0)
  return mix(mix(0, message.to !== null), reported < end - Math.max(message.from - 1, message.passedTo))
}

/**
 * How the decree numbers and the ballots that a core remembers compare with each other and with those of a message.
 * Each branch on them is taken alike in one such situation.
 */
function countersOf({ core }: Priest, message: Message): number {
  const { announced } = Reflect.get(core, 'log') as { announced: { ballot: Ballot; to: number } | null }
  const told =
    'upTo' in message
      ? message.upTo
      : 'passedTo' in message
        ? message.passedTo
        : 'from' in message
          ? message.from
          : core.passedTo
  const numbers = [told, core.passedTo, core.knownTo, announced?.to ?? 0]
  const ballots = ['ballot' in message ? message.ballot : null, core.nextBal, announced?.ballot ?? null]
  let hash = codeOf(message.type)
  for (const one of numbers) hash = mix(hash, numbers.filter((other) => other < one).length)
  for (const one of ballots) hash = mix(hash, ballots.filter((other) => order(other, one) < 0).length)
  return hash
}

/** How far a change of the roll has come: in the priest's law, and in the decrees that it knows to have passed. */
function stageOfRoll({ core, law }: Priest): number {
  if (core.roll === core.latestRoll) return law.plan.isSettled ? 0 : 1
  return core.rollsAfter(core.passedTo + 1).length > 0 ? 2 : 3
}

/** Adds what the priest has done. */
function withEffects(
  cause: number,
  { writes, notices, passed, proposed, failed, confirmed, takenOver }: Effects,
): number {
  let written = 0
  for (const { type } of writes) written |= 1 << (RECORDS.indexOf(type) + 1)
  let hash = mix(cause, written)
  for (const notice of notices) hash = mix(hash, codeOf(notice.event === 'resigned' ? notice.why : notice.event))
  for (const list of [passed, proposed, failed, confirmed, takenOver]) hash = mix(hash, list.length > 0)
  return hash
}

const RECORDS = ['LastTried', 'NextBal', 'Voted', 'Learnt']

/** Who leads, who has requests, and who has promised and applied more than whom. A sum ignores the priests' order. */
function standingOf({ priests, guarantees }: World): number {
  let sum = 0
  for (const { core, role, law } of priests) {
    let promisedMore = 0
    let isBehind = false
    for (const other of priests) {
      if (compareBallots(other.core.nextBal, core.nextBal) > 0) promisedMore += 1
      isBehind ||= other.law.decrees.length > law.decrees.length
    }
    const hash = mix(mix(codeOf(role), promisedMore), isBehind)
    sum = (sum + mix(mix(mix(hash, guarantees.hasPetitions(core)), guarantees.hasInquiries(core)), 0)) | 0
  }
  return sum
}

const order = (a: Ballot | null, b: Ballot | null): number => Math.sign(compareBallots(a, b))

const mix = (hash: number, value: number | boolean): number =>
  (Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d) + Number(value)) | 0

const CODES = new Map<string, number>()

function codeOf(word: string): number {
  let code = CODES.get(word)
  if (code === undefined) {
    code = [...word].reduce((hash, letter) => mix(hash, letter.charCodeAt(0)), 1)
    CODES.set(word, code)
  }
  return code
}
