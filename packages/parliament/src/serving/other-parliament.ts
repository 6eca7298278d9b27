import type { PriestAnswer } from '@paxon/god'
import { NodeDisk, parliamentIn } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { statusIn } from '../commands/ask-all-priests.js'
import { lastDecreeIn, RESTORED_FROM } from './folder-checks.js'

/**
 * Stops a priest whose ledger belongs to a replaced parliament, as on a machine that was offline during a restore. A
 * new client that reached it first would take the old parliament for the right one. Only a parliament with a president
 * counts as evidence, so one stray priest cannot stop the others.
 * @param answers the statuses of the charter's other priests
 * @throws ParliamentError USAGE if another parliament has a seat for this priest, or was restored after its own
 */
export function refuseOtherParliament(name: string, folder: string, answers: readonly PriestAnswer[]): void {
  const working = answers.flatMap((answer) => {
    const status = statusIn(answer)
    return status?.president == null ? [] : { ...status, parliament: answer.welcome?.parliament }
  })
  const own = working.length === 0 ? null : parliamentIn(new NodeDisk(), folder)
  if (own === null || working.some(({ parliament }) => parliament === own)) return
  for (const { name: other, parliament, passed, roll } of working) {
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
