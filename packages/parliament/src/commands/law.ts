import type { Citizen, PriestStatus } from '@paxon/citizen'
import { type Command, command } from '../define-command.ts'
import { advice } from '../output/advice.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { asCitizen, citizenSettings, savingDeadlineOf, savingSettings } from '../settings/priests.ts'

const pause = command({
  usage: 'pause',
  describe: 'hold back all commands and save the state, so that the priests can be restarted with an edited law',
  settings: savingSettings,
  examples: [['law pause', 'before a deploy or a rollback that edits or removes a command']],
  run: async ({ values, origins, json }) => {
    const deadlineMs = savingDeadlineOf({ values, origins })
    const { decree } = await asCitizen(values, (citizen, signal) => citizen.pauseLaw({ signal, deadlineMs }))
    const next = `Restart every priest with the new law, and then run "${advice('law resume')}".`
    print(json, { decree, isPaused: true }, `The law is paused at decree ${decree}, and its state is saved.\n${next}`)
    return EXIT.DONE
  },
})

const resume = command({
  usage: 'resume',
  describe: 'put the law that the priests have now into force, migrate the state, and carry out commands again',
  settings: citizenSettings,
  examples: [['law resume', 'after all priests were restarted, or to call the change off']],
  run: async ({ values, json }) => {
    const { decree, before, revision } = await asCitizen(values, async (citizen, signal) => {
      const { ownLaw } = await citizen.status({ signal })
      const { decree } = await citizen.resumeLaw({ signal })
      return { decree, before: ownLaw, revision: await revisionAsOf(decree, citizen, values.deadline, signal) }
    })
    const previousRevision = revisionIn(before)
    const what = before?.isPaused
      ? `The pause has ended at decree ${decree}`
      : `The law is not paused as of decree ${decree}`
    print(
      json,
      { decree, isPaused: false, revision, previousRevision },
      `${what}: ${changeText(previousRevision, revision)}. "${advice('health')}" shows whether every priest runs the law.`,
    )
    return EXIT.DONE
  },
})

const revisionIn = (law: PriestStatus['ownLaw']): number | null =>
  law === undefined ? null : (law.revisionInForce ?? 1)

/**
 * Returns the law's revision once the connected priest has applied `decree`. We must wait for that, since a follower
 * may still be migrating its state. If no answer comes, returns null instead of failing, since the law is already
 * resumed.
 */
async function revisionAsOf(
  decree: number,
  citizen: Citizen,
  deadlineMs: number,
  signal: AbortSignal,
): Promise<number | null> {
  for (const end = performance.now() + deadlineMs; performance.now() < end;) {
    // No sleep is needed: `status` itself waits briefly for the last decree that this client has seen.
    const status = await citizen.status({ signal }).catch(() => null)
    if (status === null || status.applied >= decree) return revisionIn(status?.ownLaw)
  }
  return null
}

function changeText(from: number | null, to: number | null): string {
  if (to === null) return 'no priest has told the revision'
  if (from === null) return `revision ${to}`
  return from === to ? `revision ${to}, unchanged` : `migrated from ${from} to ${to}`
}

export const lawCommands: readonly Command[] = [pause, resume]
