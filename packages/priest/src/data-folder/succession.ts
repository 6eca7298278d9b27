import { type Disk, type IdList, idsIn, joinedIds, recordIds } from '@paxon/ledger'
import { type Asker, askOnePriest, type CloseReason, type PriestAnswer, withTls } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { CLOSE, type PeerHello } from '@paxon/wire'
import type { Stopped } from '../stopping.ts'
import { replacedStop } from './stops.ts'

// Stops the priests of a parliament that `refound` or `adopt` has replaced, since both could otherwise grant the same
// lock. The proof is a parliament that names this one as its predecessor, has a president, and answers this priest's
// own dial at the address of a seat or of the standby. So a process that dials in stops nobody, and neither does a
// rehearsal on the machine of another learner or of a removed priest.

/** A successor's answer to the hello of an old priest. The reason is part of the protocol, and must not be reworded. */
export const REPLACED: CloseReason = { code: CLOSE.WRONG_PARLIAMENT, reason: 'this parliament has been replaced' }

/** Returns the parliament of a priest that has sent its status, if it has replaced `own` and has a president. */
export function successorIn({ welcome, reply }: PriestAnswer, own: string): string | null {
  if (reply?.type !== 'status' || reply.status.president === null) return null
  return reply.status.predecessors?.includes(own) === true ? (welcome?.parliament ?? null) : null
}

export interface SuccessionOptions {
  readonly me: Name
  readonly disk: Disk
  readonly folder: string
  readonly asker: Asker
  /** How long a successor may take to tell its id. */
  readonly askMs: number
  /** The ids in the option `lift`. */
  readonly lift: readonly string[]
  /** Null while the ledger is not open, or has no parliament. */
  readonly parliament: () => string | null
  /** The addresses of the other seats and of the standby; null while the roll is unknown. */
  readonly witnesses: () => readonly string[] | null
  /** Called when `isDoomed` may have changed. */
  readonly onAsking: () => void
  readonly onReplaced: (stop: Stopped) => void
}

export class Succession {
  private readonly options: SuccessionOptions
  private readonly predecessors: SharedIds
  private readonly lifted: SharedIds
  /** The successors that have not been judged yet, by address. Null stands for one that has not told its id. */
  private readonly found = new Map<string, string | null>()
  /** Cancels the question that is in flight to each address. */
  private readonly asking = new Map<string, () => void>()

  constructor(options: SuccessionOptions) {
    this.options = options
    this.predecessors = new SharedIds('predecessors', options.disk, options.folder)
    this.lifted = new SharedIds('lifted', options.disk, options.folder)
  }

  /** The lists that this priest sends in its hello. An empty one is omitted. */
  get told(): Pick<PeerHello, 'predecessors' | 'lifted'> {
    const parliament = this.options.parliament()
    if (parliament === null) return {}
    const [predecessors, lifted] = [this.predecessors.of(parliament), this.liftedIn(parliament)]
    return { ...(predecessors.length > 0 && { predecessors }), ...(lifted.length > 0 && { lifted }) }
  }

  /** Adds what a peer of the same parliament knows. */
  learn({ founding, predecessors = [], lifted = [] }: PeerHello): void {
    if (founding === null) return
    void this.predecessors.add(founding.parliament, predecessors, 'last')
    void this.lifted.add(founding.parliament, lifted, 'last')
  }

  /** Stores the ids of the option `lift`. @returns false if the disk has refused that */
  storeLifts(parliament: string): Promise<boolean> {
    return this.lifted.add(parliament, this.options.lift, 'first')
  }

  /** Called when the process at `url` has rejected this priest's hello. A rejection does not name the successor. */
  rejected(url: string, { code, reason }: CloseReason): void {
    const { asker, askMs, witnesses, parliament } = this.options
    if (code !== REPLACED.code || reason !== REPLACED.reason) return
    if (this.asking.has(url) || witnesses()?.includes(url) !== true) return
    const cancel = askOnePriest(url, asker, { leftMs: () => askMs }, ({ welcome }) => {
      this.asking.delete(url)
      const successor = welcome?.parliament ?? null
      if (successor !== parliament()) this.met(url, successor)
      this.options.onAsking()
    })
    this.asking.set(url, cancel)
    this.options.onAsking()
  }

  /** Whether the stop lacks only its successor's id. The priest must not serve clients while it asks for that. */
  get isDoomed(): boolean {
    const parliament = this.options.parliament()
    return this.asking.size > 0 && parliament !== null && this.liftedIn(parliament).length === 0
  }

  /**
   * Records that a successor has answered at `url`, and judges it as soon as the roll is known.
   * @returns false if it is no reason to stop
   */
  met(url: string, successor: string | null): boolean {
    this.found.set(withTls(url), successor)
    return this.judge() !== 'goes on'
  }

  judge(): 'stops' | 'goes on' | 'undecided' {
    const { me, onReplaced } = this.options
    const [parliament, witnesses] = [this.options.parliament(), this.options.witnesses()]
    if (parliament === null || witnesses === null) return 'undecided'
    const lifted = this.liftedIn(parliament)
    const found = new Map(this.found)
    this.found.clear()
    for (const url of witnesses) {
      const successor = found.get(withTls(url))
      if (successor === undefined) continue
      // A successor that has not told its id may be one whose stop was lifted. The next dial asks it again.
      if (successor === null ? lifted.length > 0 : lifted.includes(successor)) continue
      onReplaced(replacedStop(me, parliament, successor, url))
      return 'stops'
    }
    return 'goes on'
  }

  close(): void {
    for (const cancel of this.asking.values()) cancel()
    this.asking.clear()
  }

  private liftedIn(parliament: string): string[] {
    return joinedIds(this.options.lift, this.lifted.of(parliament))
  }
}

/** A list of ids in the priest's folder. Peers pass it on, so that it outlasts a lost disk. */
class SharedIds {
  private readonly list: IdList
  private readonly disk: Disk
  private readonly folder: string
  private known: { readonly parliament: string; readonly ids: string[] } | null = null
  private isStored = Promise.resolve(true)

  constructor(list: IdList, disk: Disk, folder: string) {
    this.list = list
    this.disk = disk
    this.folder = folder
  }

  of(parliament: string): string[] {
    if (this.known?.parliament !== parliament)
      this.known = { parliament, ids: idsIn(this.list, this.disk, this.folder, parliament) }
    return this.known.ids
  }

  /**
   * @param place where the new ids go. A full list drops its last ones
   * @returns false after a failure, as on a full disk. The peers tell this priest again after its next start
   */
  add(parliament: string, more: readonly string[], place: 'first' | 'last'): Promise<boolean> {
    if (more.length === 0) return this.isStored
    const before = this.of(parliament)
    const ids = place === 'first' ? joinedIds(more, before) : joinedIds(before, more)
    if (ids.every((id) => before.includes(id))) return this.isStored
    this.known = { parliament, ids }
    this.isStored = this.isStored
      .then(() => recordIds(this.list, this.disk, this.folder, parliament, ids))
      .then(
        () => true,
        () => false,
      )
    return this.isStored
  }
}
