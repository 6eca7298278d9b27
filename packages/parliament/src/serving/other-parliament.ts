import type { PriestAnswer } from '@paxon/god'
import { idsIn, NodeDisk, parliamentIn, predecessorsIn, readLedger } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { statusIn } from '../survey/ask-all-priests.ts'
import { lastDecreeIn, RESTORED_FROM } from './folder-checks.ts'

/**
 * Stops a priest from starting with the ledger of a parliament that has been replaced, as on a machine that was offline
 * during a restore. A new client that reached this priest first would take the old parliament for the right one.
 *
 * This is a guess from names and decree numbers, so the refusal is not stored. We believe the other priests only if
 * they have a president, so that one stray priest cannot stop all others.
 * @param answers the statuses of the charter's other priests
 * @param lift the option of that name. A parliament whose stop was lifted is ignored
 * @throws ParliamentError USAGE if another parliament has this priest on its roll, or was restored after this priest's
 * parliament
 */
export function refuseOtherParliament(
  name: string,
  folder: string,
  answers: readonly PriestAnswer[],
  lift: readonly string[],
): void {
  const working = answers.flatMap((answer) => {
    const status = statusIn(answer)
    return status?.president == null ? [] : { ...status, parliament: answer.welcome?.parliament }
  })
  const disk = new NodeDisk()
  const own = working.length === 0 ? null : parliamentIn(disk, folder)
  if (own === null || working.some(({ parliament }) => parliament === own)) return
  const predecessors = predecessorsIn(disk, folder, own)
  const lifted = liftedIn(folder, own, lift)
  const founders = readLedger(disk, folder)?.durableState.founding?.roll ?? []
  for (const { name: other, parliament, passed, roll } of working) {
    if (lifted.includes(parliament ?? '')) continue
    // The priests of a predecessor stop once this parliament has a president. They can prevent that only if they are
    // at the address of one of its seats.
    if (predecessors.includes(parliament ?? '') && !founders.some((seat) => seat.name === other)) continue
    const isLater = passed > RESTORED_FROM && passed > lastDecreeIn(folder)
    if (!isLater && roll?.seats.some((seat) => seat.name === name) !== true) continue
    const advice = isLater
      ? `that one was restored later, so rename this folder to ${name}.old and start ${name} again, which then learns from the others`
      : `stop the priests of that one first if this ledger is the right one, or else rename this folder to ${name}.old`
    throw new ParliamentError(
      'USAGE',
      `${folder} has a ledger of parliament ${own}, but ${other} runs in parliament ${parliament}: ${advice}`,
    )
  }
}

/** Returns the ids of the stops that the option `lift` lifts, now or at an earlier start. */
export const liftedIn = (folder: string, own: string, lift: readonly string[]): string[] => [
  ...lift,
  ...idsIn('lifted', new NodeDisk(), folder, own),
]
