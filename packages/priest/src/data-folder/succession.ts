import { type Disk, joinedPredecessors, predecessorsIn, recordPredecessors } from '@paxon/ledger'
import type { CloseReason } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { CLOSE, type PeerHello } from '@paxon/wire'

// Stops the priests of a parliament that `refound` or `adopt` has replaced, since both could otherwise grant the same
// lock. An old priest dials a peer, and the successor's priest at that address answers with `REPLACED`. Only that answer
// to its own dial stops a priest, so a process that dials in stops nobody.

/** The reason is part of the protocol, and must not be reworded. */
export const REPLACED: CloseReason = { code: CLOSE.WRONG_PARLIAMENT, reason: 'this parliament has been replaced' }

export const isReplaced = ({ code, reason }: CloseReason): boolean =>
  code === REPLACED.code && reason === REPLACED.reason

export const replacedText = (me: Name, parliament: string, peer: Name): string =>
  `parliament ${parliament} has been replaced by a restore or refound, in which ${peer} now runs: rename the folder of ${me} to ${me}.old and start ${me} again, which then learns from the others. If this ledger is the right one, stop the priests of the other parliament, and start ${me} with the option \`resume\``

/** The parliaments that this priest's has replaced. Peers pass them on, so that they outlast a lost disk. */
export class Predecessors {
  private readonly disk: Disk
  private readonly folder: string
  private known: { readonly parliament: string; readonly ids: readonly string[] } | null = null
  private recorded: Promise<void> = Promise.resolve()

  constructor(disk: Disk, folder: string) {
    this.disk = disk
    this.folder = folder
  }

  of(parliament: string): readonly string[] {
    if (this.known?.parliament !== parliament)
      this.known = { parliament, ids: predecessorsIn(this.disk, this.folder, parliament) }
    return this.known.ids
  }

  /** Adds those that a peer of the same parliament knows. */
  learn({ founding, predecessors = [] }: PeerHello): void {
    if (founding === null || predecessors.length === 0) return
    const { parliament } = founding
    const before = this.of(parliament)
    const ids = joinedPredecessors(before, predecessors)
    if (ids.length === before.length) return
    this.known = { parliament, ids }
    // A failure, as on a full disk, is harmless: the peers tell this priest again after its next start.
    this.recorded = this.recorded
      .then(() => recordPredecessors(this.disk, this.folder, parliament, ids))
      .catch(() => {})
  }
}
