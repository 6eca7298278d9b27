import { resolve } from 'node:path'
import {
  BrokenLawError,
  type DefinedLaw,
  encodeEnvelope,
  FunctionsLaw,
  isDefinedLaw,
  KeyValueLaw,
  type Law,
  LawExecutor,
  NewerLevelError,
  RevisionError,
  type RollInForce,
  SNAPSHOTS_LEVEL,
} from '@paxon/law'
import {
  type Disk,
  doubtedLedgersIn,
  isFileError,
  type LedgerFolders,
  type LedgerReading,
  readLedger,
  readSnapshot,
  type SnapshotInfo,
  snapshotsIn,
} from '@paxon/ledger'
import { systemClock, type TlsTrust, trusting, WebSocketNetwork } from '@paxon/messenger'
import { birthOf, type Founding, type Name, nameOf, OLIVE_DAY, Roll, type SeatSet } from '@paxon/synod'
import { badRequest, definedOf, nameValue, type Optional, type OptionNames, ParliamentError } from '@paxon/wire'
import type { Access } from '../ask-priest.js'
import { hasPriestOrCopy, pidOfPriest } from '../island/folders.js'
import { requireSamePast } from './kept-past.js'
import { mergedDecrees } from './merged-decrees.js'
import { acceptsConnections, requireNoMajorityRunning } from './old-priests.js'
import { checkIslandOptions, priestNames } from './restore.js'
import {
  ISLAND_OPTIONS,
  type IslandWriterOptions,
  type NewIslandOptions,
  nodeIslandWriter,
  type WrittenIsland,
  writeIslandWith,
} from './write-island.js'

export interface RefoundOptions extends NewIslandOptions, Optional<IslandWriterOptions>, Optional<Access> {
  /** The folders of the priests whose ledgers are left, each DIR/NAME. They are only read. */
  readonly folders: readonly string[]
  /** The law that the old parliament kept; keys and values unless given. */
  readonly law?: Law | DefinedLaw | undefined
  /** Goes on although the law answers old decrees differently than before. Confirmed calls may be undone. */
  readonly rewritePast?: boolean | undefined
  /** The authorities to trust when it looks whether priests of the old parliament still run. */
  readonly tls?: TlsTrust | undefined
  /** Priests that you know not to run, although their ports accept connections, as those of a proxy do. */
  readonly gone?: readonly string[] | undefined
}

const OPTIONS: OptionNames<RefoundOptions> = {
  folders: true,
  law: true,
  rewritePast: 'rare',
  secret: true,
  tls: 'rare',
  gone: 'rare',
  network: 'rare',
  clock: 'rare',
  ...ISLAND_OPTIONS,
}

/** A first and a last number. */
export type Range = readonly [from: number, to: number]

/** How much of the old parliament was found. */
export interface Found {
  /** The last decree that was found. Nobody knows whether there were later ones, unless `isMajority`. */
  readonly decree: number
  /**
   * The ledgers are those of a majority, and in the middle of a change those of a majority of each roll. So all that was
   * acknowledged is there, unless one of them is an old copy.
   */
  readonly isMajority: boolean
  /** The priests with a seat on such a roll whose ledgers were not given, or are not whole. */
  readonly lacking: readonly Name[]
  /** Only votes for these were found. What passed may be another decree, or none. */
  readonly uncertain: readonly Range[]
  /** These are in none of the ledgers. Olive-day decrees, which change nothing, have taken their place. */
  readonly missing: readonly Range[]
}

export interface Refounded extends WrittenIsland {
  readonly from: Found & { readonly parliament: string }
  /** Priests of the old parliament that still run, and are no majority. */
  readonly running: readonly Name[]
  /** Priests of the old parliament that could not be asked. Make sure that they do not run. */
  readonly unreached: readonly Name[]
}

/**
 * Founds another parliament from the ledgers that are left of one whose majority is lost for good. All that is known to
 * have passed is carried out, and then the votes of the highest ballots.
 * @throws ParliamentError USAGE where the ledgers do not belong together, or a majority still runs; BAD_REQUEST for a
 * wrong option
 */
export async function refound(wanted: RefoundOptions): Promise<Refounded> {
  checkIslandOptions('refound', wanted, OPTIONS)
  const { folders, dir, priests, endLeases = false, gone = [], ...given } = wanted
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
    // The priests that are lost may have voted for so many more.
    lastNumber: executor.number + founding.alpha,
    priests: executor.membership.seats.map(({ name }) => nameOf(name)),
  }
  const names = priestNames(priests ?? old.priests)
  const island = await writeIslandWith(old, { dir: resolve(dir), names, endLeases }, options)
  return { ...island, from: { parliament: founding.parliament, ...found }, ...left }
}

/** A ledger that is left of a priest. */
interface Remains {
  readonly folder: string
  /** Where it lies: in that folder, or where the priest has put it aside. */
  readonly place: string | LedgerFolders
  readonly reading: LedgerReading
  readonly founding: Founding
  readonly snapshots: readonly SnapshotInfo[]
}

/**
 * The ledger of a priest, and those that it has put aside. If all priests doubt their ledgers after a power failure,
 * only the latter have decrees.
 * @throws ParliamentError USAGE where it is not the folder of a stopped priest with a ledger
 */
function remainsIn(disk: Disk, folder: string): readonly Remains[] {
  if (hasPriestOrCopy(disk, folder))
    throw usage(`the priest in ${folder} is running (process ${pidOfPriest(folder) ?? 'unknown'}): end it first`)
  const places = [folder, ...readable(folder, () => doubtedLedgersIn(disk, folder))]
  const readings = places.flatMap((place) => {
    const reading = readable(folder, () => readLedger(disk, place))
    const [refused] = reading?.refused ?? []
    // What lies in it would count as missing.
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

/** @throws ParliamentError USAGE where the ledgers are of several parliaments */
function oneParliament(remains: readonly Remains[]): Remains {
  const [first, ...others] = remains
  if (first === undefined) throw usage('no ledger is given: name the folders of the priests that are left')
  const other = others.find(({ founding }) => founding.parliament !== first.founding.parliament)
  if (other === undefined) return first
  throw usage(
    `the ledgers are of different parliaments (${first.founding.parliament} in ${first.folder}, ${other.founding.parliament} in ${other.folder}): name only folders of one`,
  )
}

/** @throws ParliamentError USAGE where it is another law than that of the parliament */
function lawOf({ law: { name } }: Founding, given: RefoundOptions['law']): Law {
  const law = isDefinedLaw(given) ? FunctionsLaw.of(given) : (given ?? new KeyValueLaw())
  if (law.name === name) return law
  throw usage(`this parliament keeps the law ${name}, not ${law.name}: give that law with the option \`law\``)
}

/** @returns also the rolls that decide on any number which is not known to have passed */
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
  const deciding = new Set<RollInForce>()
  /** Only a majority of its own roll can tell what has passed as the next number, even if a later roll is known. */
  const doubtNext = (ranges: [number, number][]) => {
    add(ranges, executor.number + 1)
    const [roll] = executor.rolls
    if (roll !== undefined) deciding.add(roll)
  }
  const cutTo = Math.max(...remains.map(({ reading }) => reading.keptFrom)) - 1
  /** Decrees that were cut have passed, and later ones rest on them: no olive-day decree can take their place. */
  const requireNoneCut = (next: number) => {
    const from = executor.number + 1
    if (from < next && from <= cutTo)
      throw usage(
        `decrees ${from} to ${Math.min(next - 1, cutTo)} passed and were cut, and none of these ledgers has an intact snapshot that includes them: add the folder of another priest, or restore a backup`,
      )
  }
  try {
    startFromSnapshot(disk, executor, remains)
    const past = rewritePast ? [] : remains.map(({ reading }) => reading.durableState.agreed)
    requireSamePast(executor, past)
    const ledgers = remains.map(({ reading }) => reading.decrees())
    for (const { number, decree, hasPassed } of mergedDecrees(ledgers, executor.number)) {
      requireNoneCut(number)
      for (let gap = executor.number + 1; gap < number; gap++) {
        doubtNext(missing)
        executor.apply(gap, OLIVE_DAY)
      }
      if (!hasPassed) doubtNext(uncertain)
      executor.apply(number, decree)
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
  const isMajority = rolls.every((roll) => roll.isMajority(seatsLeft(roll, remains)))
  const lacking = new Set(rolls.flatMap((roll) => roll.members(~seatsLeft(roll, remains)).map(({ name }) => name)))
  return { executor, rolls, decree: executor.number, isMajority, lacking: [...lacking], uncertain, missing }
}

/** The law keeps names and births as plain texts. */
const rollOf = ({ seats }: RollInForce): Roll =>
  new Roll(seats.map((seat) => ({ ...seat, name: nameOf(seat.name), birth: birthOf(seat.birth) })))

/** The seats whose ledgers are left whole. To be called after all decrees were read, which finds what is damaged. */
const seatsLeft = (roll: Roll, remains: readonly Remains[]): SeatSet =>
  remains.reduce((set, { folder, place, reading }) => {
    const { me, findings, durableState } = reading
    const isWhole = findings.length === 0 && durableState.doubted === null && durableState.holes.length === 0
    return me !== null && isWhole && place === folder && !isOldCopy(reading, remains) ? set | roll.seatOf(me) : set
  }, 0)

/** Whether the priest of another ledger remembers a later start of this one, or more than it holds. */
const isOldCopy = ({ me, start, batch }: LedgerReading, remains: readonly Remains[]): boolean =>
  remains
    .flatMap(({ reading }) => reading.durableState.peerLedgers)
    .some((known) => known.birth === me?.birth && (known.start > start || Math.max(known.batch, known.before) > batch))

/** Begins with the last agreed snapshot that is intact; without one the law begins at decree 1. */
function startFromSnapshot(disk: Disk, executor: LawExecutor, remains: readonly Remains[]): void {
  const snapshots = remains.flatMap(({ place, snapshots: all }) => all.map((info) => ({ place, info })))
  const agreed = snapshots.filter(({ info }) => info.agreed).sort((a, b) => b.info.number - a.info.number)
  for (const { place, info } of agreed) {
    const bytes = readSnapshot(disk, place, info)
    if (bytes !== null) return executor.restore(bytes)
  }
}

/** Adds a number to ranges in their order. */
function add(ranges: [number, number][], number: number): void {
  const last = ranges.at(-1)
  if (last?.[1] === number - 1) last[1] = number
  else ranges.push([number, number])
}

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
