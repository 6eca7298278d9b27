import { type Ledger, openLedger, SimulatedDisk } from '@paxon/ledger'
import type { Identity } from '@paxon/synod'

interface SimulatedLedgerOptions {
  readonly me: Pick<Identity, 'name' | 'birth'>
  /** Gets the end of each sync and each read once the ledger is open, so that the test decides when it comes. */
  readonly later: (call: () => void) => void
  readonly now?: () => number
}

/** A new ledger on a simulated disk of its own, which is open at once. */
export function simulatedLedger({ me, later, now = () => 0 }: SimulatedLedgerOptions): Ledger {
  const opening: (() => void)[] = []
  let ledger: Ledger | null = null
  const putOff = (call: () => void) => (ledger === null ? opening.push(call) : later(call))
  const disk = new SimulatedDisk({ random: () => 0, later: putOff })
  openLedger({ disk, folder: me.name, name: me.name, drawBirth: () => me.birth, now, later: putOff }, (result) => {
    if (!result.ok) throw result.error
    ledger = result.ledger
  })
  for (const call of opening) call()
  if (ledger === null) throw new Error('the opening never ended')
  return ledger
}
