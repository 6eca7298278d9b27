import { resolve } from 'node:path'
import {
  BrokenLawError,
  type DecreeOutcome,
  type DefinedLaw,
  encodeEnvelope,
  FunctionsLaw,
  fieldsIn,
  isDefinedLaw,
  jsonPartOf,
  KeyValueLaw,
  type Law,
  LawExecutor,
  NewerLevelError,
  RevisionError,
  type RollInForce,
  readDate,
  SNAPSHOTS_LEVEL,
} from '@paxon/law'
import {
  type Disk,
  doubtedLedgersIn,
  type HeldDecree,
  isFileError,
  joinedIds,
  type LedgerFolders,
  type LedgerReading,
  predecessorsIn,
  readLedger,
  readSnapshot,
  type SnapshotInfo,
  salvageDecrees,
  snapshotsIn,
} from '@paxon/ledger'
import { systemClock, type TlsTrust, trusting, WebSocketNetwork } from '@paxon/messenger'
import { birthOf, type Founding, type Name, nameOf, OLIVE_DAY, Roll, type SeatSet } from '@paxon/synod'
import { badRequest, definedOf, nameValue, type Optional, type OptionNames, ParliamentError } from '@paxon/wire'
import type { Access } from '../ask-priest.ts'
import { hasPriestOrCopy, pidOfPriest } from '../island/folders.ts'
import { requireSamePast } from './kept-past.ts'
import { mergedDecrees } from './merged-decrees.ts'
import { acceptsConnections, requireNoMajorityRunning } from './old-priests.ts'
import { checkIslandOptions, priestNames } from './restore.ts'
import {
  ISLAND_OPTIONS,
  type IslandWriterOptions,
  type NewIslandOptions,
  nodeIslandWriter,
  type WrittenIsland,
  writeIslandWith,
} from './write-island.ts'

export interface RefoundOptions extends NewIslandOptions, Optional<IslandWriterOptions>, Optional<Access> {
  /** The folders (DIR/NAME) of the priests whose ledgers survive. They are only read. */
  readonly folders: readonly string[]
  /** The old parliament's law (state machine). Default: the key-value store. */
  readonly law?: Law | DefinedLaw | undefined
  /** Continue even if the law gives different results for old decrees. This may undo acknowledged calls. */
  readonly rewritePast?: boolean | undefined
  /** The certificate authorities to trust when checking whether old priests are still running. */
  readonly tls?: TlsTrust | undefined
  /** Priests that you know are not running, although their ports accept connections, as with a proxy. */
  readonly gone?: readonly string[] | undefined
}

const OPTIONS: OptionNames<RefoundOptions> = {
  folders: true,
  law: true,
  rewritePast: true,
  secret: true,
  tls: true,
  gone: true,
  network: true,
  clock: true,
  ...ISLAND_OPTIONS,
}

/** An inclusive range of decree numbers. */
export type Range = readonly [from: number, to: number]

/** How much of the old parliament's history was recovered. */
export interface Found {
  /** The last decree found. Later ones may have existed, unless `isMajority` is true. */
  readonly decree: number
  /** When the last write found was proposed, by its president's clock, in ISO 8601. Omitted if no ledger shows that. */
  readonly date?: string
  /**
   * Whether the ledgers form a majority (of each roll, during a membership change). If so, every acknowledged write was
   * recovered, unless a ledger is an outdated copy.
   */
  readonly isMajority: boolean
  /** The members of the roll (or rolls) whose ledgers were not given or are incomplete. */
  readonly lacking: readonly Name[]
  /** Decrees for which only votes were found. A different decree, or none, may have passed. */
  readonly uncertain: readonly Range[]
  /**
   * Decrees found in no ledger, which were replaced by no-ops (olive-day decrees). Also later ones that were refused in
   * the replay, as the writes of a session are if its first decree is missing. Other later decrees were applied, but
   * may have had other results than in the old parliament.
   */
  readonly missing: readonly Range[]
  /** Describes each damaged or missing file that was met. Omitted if there is none. */
  readonly damage?: readonly string[]
}

export interface Refounded extends WrittenIsland {
  readonly from: Found & { readonly parliament: string }
  /** Old priests that are still running, but do not form a majority. */
  readonly running: readonly Name[]
  /** Old priests that could not be reached. Make sure that they are not running. */
  readonly unreached: readonly Name[]
}

/**
 * Creates a new parliament from the surviving ledgers of one that has permanently lost its majority. Applies the
 * decrees known to have passed, and for other numbers the vote with the highest ballot.
 * @throws ParliamentError USAGE if the ledgers do not belong together, a majority is still running, or the option
 * `secrets` or `above` is needed; BAD_REQUEST for an invalid option
 */
export async function refound(wanted: RefoundOptions): Promise<Refounded> {
  checkIslandOptions('refound', wanted, OPTIONS)
  const { folders, dir, priests, endLeases = false, secrets, above, secretName, gone = [], ...given } = wanted
  if (!Array.isArray(gone)) throw badRequest(`gone is ${nameValue(gone)}: give a list of names, or leave it out.`)
  if (!Array.isArray(folders) || folders.some((folder) => typeof folder !== 'string'))
    throw badRequest(`folders is ${nameValue(folders)}: give a list with the paths of priests' folders.`)
  if (given.law !== undefined && (typeof given.law !== 'object' || typeof given.law?.name !== 'string'))
    throw badRequest(`law is ${nameValue(given.law)}: give an instance of the law that the old parliament kept.`)
  const options = { ...nodeIslandWriter(), network: new WebSocketNetwork(), clock: systemClock, ...definedOf(given) }
  const { disk } = options
  const network = trusting(options.network, given.tls, options.clock)
  const access = { ...options, network, client: { name: 'parliament refound' } }
  const remains = folders.flatMap((folder) => remainsIn(disk, resolve(folder)))
  const { founding } = oneParliament(remains)
  const law = lawOf(founding, given.law)
  const { executor, rolls, ...found } = carryOutAll(disk, founding, law, remains, given.rewritePast === true)
  const addresses = remains.flatMap(({ reading }) => [...reading.durableState.addresses])
  const isTaken = options.network instanceof WebSocketNetwork ? acceptsConnections : async () => false
  const left = await requireNoMajorityRunning(
    { parliament: founding.parliament, rolls, addresses, gone },
    access,
    isTaken,
  )
  if (executor.level < SNAPSHOTS_LEVEL)
    executor.apply(found.decree + 1, encodeEnvelope({ kind: 'raise', level: SNAPSHOTS_LEVEL }))
  let bytes = 0
  for (const piece of executor.snapshotInPieces()) bytes += piece.length
  const old = {
    snapshot: executor.snapshotInPieces(),
    bytes,
    law: { name: law.name, version: law.version },
    alpha: founding.alpha,
    // The lost priests may have voted for up to `alpha` (the pipeline depth) decrees beyond the last one found.
    lastNumber: executor.number + founding.alpha,
    priests: executor.membership.seats.map(({ name }) => nameOf(name)),
    isComplete: found.isMajority,
    parliament: founding.parliament,
    addresses: [...new Set(addresses.map(([, { peer }]) => peer))],
    predecessors: joinedIds(
      [founding.parliament],
      ...remains.map(({ folder }) => predecessorsIn(disk, folder, founding.parliament)),
    ),
  }
  const names = priestNames(priests ?? old.priests)
  const island = await writeIslandWith(
    old,
    { dir: resolve(dir), names, endLeases, secrets, above, secretName },
    options,
  )
  return { ...island, from: { parliament: founding.parliament, ...found }, ...left }
}

/** A surviving ledger. */
interface Remains {
  readonly folder: string
  /** The ledger's location: `folder`, or where the priest set it aside as untrustworthy. */
  readonly place: string | LedgerFolders
  readonly reading: LedgerReading
  readonly founding: Founding
  readonly snapshots: readonly SnapshotInfo[]
}

/**
 * Reads a priest's current ledger, and earlier ones that it moved aside because they might lack votes. After a power
 * failure every priest may have done so, and then only those earlier ledgers hold decrees.
 *
 * @throws ParliamentError USAGE unless `folder` belongs to a stopped priest with a ledger
 */
function remainsIn(disk: Disk, folder: string): readonly Remains[] {
  if (hasPriestOrCopy(disk, folder))
    throw usage(`the priest in ${folder} is running (process ${pidOfPriest(folder) ?? 'unknown'}): end it first`)
  const places = [folder, ...readable(folder, () => doubtedLedgersIn(disk, folder))]
  const readings = places.flatMap((place) => {
    const reading = readable(folder, () => readLedger(disk, place))
    const [refused] = reading?.refused ?? []
    // Fail on an unreadable segment file, or its decrees would count as missing.
    if (refused !== undefined) throw unreadable(folder, `${refused.page}: ${refused.why}`)
    return reading === null ? [] : { place, reading }
  })
  if (readings.length === 0)
    throw usage(`there is no ledger in ${folder}: name the folders of single priests, such as island/alpha`)
  const remains = readings.flatMap(({ place, reading }) => {
    const { founding } = reading.durableState
    if (reading.me === null || founding === null) return []
    const snapshots = readable(folder, () => snapshotsIn(disk, place, reading.me))
    return { folder, place, reading, founding, snapshots }
  })
  const [first] = remains
  if (first === undefined)
    throw usage(`the ledger in ${folder} belongs to no parliament, or nothing in it can be read: leave it out`)
  // A folder may have been used for another parliament before.
  return remains.filter(({ founding }) => founding.parliament === first.founding.parliament)
}

function readable<T>(folder: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (!isFileError(error)) throw error
    throw unreadable(folder, (error as Error).message)
  }
}

const unreadable = (folder: string, why: string): ParliamentError =>
  usage(`${folder} cannot be read (${why}): see who owns it, or leave it out`)

/** @throws ParliamentError USAGE if the ledgers belong to different parliaments */
function oneParliament(remains: readonly Remains[]): Remains {
  const [first, ...others] = remains
  if (first === undefined) throw usage('no ledger is given: name the folders of the priests that are left')
  const other = others.find(({ founding }) => founding.parliament !== first.founding.parliament)
  if (other === undefined) return first
  throw usage(
    `the ledgers are of different parliaments (${first.founding.parliament} in ${first.folder}, ${other.founding.parliament} in ${other.folder}): name only folders of one`,
  )
}

/** @throws ParliamentError USAGE if `given` is not the parliament's law */
function lawOf({ law: { name } }: Founding, given: RefoundOptions['law']): Law {
  const law = isDefinedLaw(given) ? FunctionsLaw.of(given) : (given ?? new KeyValueLaw())
  if (law.name === name) return law
  throw usage(`this parliament keeps the law ${name}, not ${law.name}: give that law with the option \`law\``)
}

/**
 * Replays the merged ledgers. The returned `rolls` are the final ones, plus each roll that voted on a decree whose
 * outcome is unknown.
 */
function carryOutAll(
  disk: Disk,
  founding: Founding,
  law: Law,
  remains: readonly Remains[],
  rewritePast: boolean,
): Found & { executor: LawExecutor; rolls: readonly Roll[] } {
  const executor = new LawExecutor(law, { seats: founding.roll, alpha: founding.alpha, level: founding.format })
  const uncertain: [number, number][] = []
  const missing: [number, number][] = []
  /** `missing`, and the decrees after its first that had no effect. */
  const missingOrVoid: [number, number][] = []
  const damage: string[] = []
  const deciding = new Set<RollInForce>()
  let firstDisputed: number | null = null
  const lastDated = { number: 0, date: 0 }
  /** Passes a ledger's decrees on, and notes the last date. Those before the snapshot count too: none may follow it. */
  function* dated(ledger: Iterable<HeldDecree>): Generator<HeldDecree> {
    for (const held of ledger) {
      const date = held.number > lastDated.number ? readDate(held.decree) : null
      if (date !== null) Object.assign(lastDated, { number: held.number, date })
      yield held
    }
  }
  /**
   * Adds the next decree number to `ranges` (uncertain or missing), and records the roll that voted on it. Only a
   * majority of that roll, not of a later one, can show what passed.
   */
  const doubtNext = (ranges: [number, number][]) => {
    add(ranges, executor.number + 1)
    const [roll] = executor.rolls
    if (roll !== undefined) deciding.add(roll)
  }
  const cutTo = Math.max(...remains.map(({ reading }) => reading.keptFrom)) - 1
  /**
   * Refuses a gap before `next` that is due to log compaction. Such decrees did pass, and later ones depend on them, so
   * no-ops cannot fill the gap.
   */
  const requireNoneCut = (next: number) => {
    const from = executor.number + 1
    if (from < next && from <= cutTo)
      throw usage(
        `decrees ${from} to ${Math.min(next - 1, cutTo)} passed and were cut, and none of these ledgers has an intact snapshot that includes them: add the folder of another priest, or restore a backup`,
      )
  }
  try {
    damage.push(...startFromSnapshot(disk, executor, remains))
    const past = rewritePast ? [] : remains.map(({ reading }) => reading.durableState.agreed)
    requireSamePast(executor, past)
    const ledgers = remains.flatMap(({ folder, place, reading }) => [
      reading.decrees(),
      reading.findings.length === 0 ? [] : readable(folder, () => salvageDecrees(disk, place)),
    ])
    for (const { number, decree, hasPassed, isDisputed } of mergedDecrees(ledgers.map(dated), executor.number)) {
      requireNoneCut(number)
      for (let gap = executor.number + 1; gap < number; gap++) {
        doubtNext(missing)
        add(missingOrVoid, gap)
        executor.apply(gap, OLIVE_DAY)
      }
      if (!hasPassed || isDisputed) doubtNext(uncertain)
      if (isDisputed) firstDisputed ??= number
      const outcome = executor.apply(number, decree)
      if (missing.length > 0 && wasRefused(outcome)) add(missingOrVoid, number)
      requireSamePast(executor, past)
    }
    requireNoneCut(Number.POSITIVE_INFINITY)
  } catch (error) {
    if (error instanceof RevisionError)
      throw usage(`${error.message}: give the law that ran then. The new parliament can start with a higher revision`)
    if (!(error instanceof BrokenLawError || error instanceof NewerLevelError)) throw error
    throw usage(`the decrees cannot be carried out again: ${error.message}`)
  }
  const rolls = [...new Set([...deciding, ...executor.rolls])].map(rollOf)
  // If ledgers contradict each other, we cannot tell which is right, so none counts as complete.
  const trusted = firstDisputed === null ? remains : []
  const isMajority = rolls.every((roll) => roll.isMajority(seatsLeft(roll, trusted)))
  const lacking = new Set(rolls.flatMap((roll) => roll.members(~seatsLeft(roll, trusted)).map(({ name }) => name)))
  if (firstDisputed !== null)
    damage.push(
      `decree ${firstDisputed}: the ledgers disagree on what passed. Wherever they do, the folder that was named first wins, and the writes of the others are lost`,
    )
  for (const { folder, reading } of remains) damage.push(...reading.findings.map((what) => `${folder}: ${what}`))
  return {
    executor,
    rolls,
    decree: executor.number,
    ...(lastDated.number > 0 && { date: new Date(lastDated.date).toISOString() }),
    isMajority,
    lacking: [...lacking],
    uncertain,
    // If a whole majority has no vote for a decree, nothing passed there, so nothing can have depended on it.
    missing: isMajority ? missing : missingOrVoid,
    ...(damage.length > 0 && { damage }),
  }
}

const REFUSALS: ReadonlySet<DecreeOutcome['kind']> = new Set([
  'ended',
  'stale',
  'paused',
  'full',
  'early',
  'out of turn',
  'unreadable',
])

/**
 * Whether a decree was refused, or its condition failed. A missing decree may have opened its session, granted its
 * lease or written the value that it expects. The ledgers do not record whether the old parliament refused it too.
 * Answers are understood in the forms of the store and of `defineLaw`, so the refusals of a law of bytes may be missed.
 */
function wasRefused(outcome: DecreeOutcome): boolean {
  if (outcome.kind !== 'answered') return REFUSALS.has(outcome.kind)
  const { refused, error, ok } = fieldsIn(jsonPartOf(outcome.bytes))
  return refused !== undefined || error !== undefined || ok === false
}

/** The law stores names and births (storage ids) as plain strings. */
const rollOf = ({ seats }: RollInForce): Roll =>
  new Roll(seats.map((seat) => ({ ...seat, name: nameOf(seat.name), birth: birthOf(seat.birth) })))

/**
 * Returns the members of `roll` whose ledgers survive intact. Call it after reading all decrees, since damage is found
 * only while reading.
 */
const seatsLeft = (roll: Roll, remains: readonly Remains[]): SeatSet =>
  remains.reduce((set, { folder, place, reading }) => {
    const { me, findings, durableState } = reading
    const isWhole = findings.length === 0 && durableState.doubted === null && durableState.holes.length === 0
    return me !== null && isWhole && place === folder && !isOldCopy(reading, remains) ? set | roll.seatOf(me) : set
  }, 0)

/**
 * Reports whether a ledger is an outdated copy. Priests record each other's restart count (`start`) and last synced
 * batch, so another ledger may show that this one had got further.
 */
const isOldCopy = ({ me, start, batch }: LedgerReading, remains: readonly Remains[]): boolean =>
  remains
    .flatMap(({ reading }) => reading.durableState.peerLedgers)
    .some((known) => known.birth === me?.birth && (known.start > start || Math.max(known.batch, known.before) > batch))

/**
 * Restores the latest intact snapshot that a majority agreed on. Without one, replay starts at decree 1.
 * @returns a description of each later snapshot, which is damaged
 */
function startFromSnapshot(disk: Disk, executor: LawExecutor, remains: readonly Remains[]): string[] {
  const damage: string[] = []
  const snapshots = remains.flatMap(({ folder, place, snapshots: all }) => all.map((info) => ({ folder, place, info })))
  const agreed = snapshots.filter(({ info }) => info.agreed).sort((a, b) => b.info.number - a.info.number)
  for (const { folder, place, info } of agreed) {
    const bytes = readSnapshot(disk, place, info)
    if (bytes !== null) {
      executor.restore(bytes)
      break
    }
    damage.push(`${folder}: the snapshot of decree ${info.number} cannot be read`)
  }
  return damage
}

/** Appends `number` to sorted ranges, extending the last if adjacent. */
function add(ranges: [number, number][], number: number): void {
  const last = ranges.at(-1)
  if (last?.[1] === number - 1) last[1] = number
  else ranges.push([number, number])
}

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
