import { type Command, command } from '../define-command.js'
import { EXIT, print } from '../output/print-and-exit-codes.js'
import { asCitizen, citizenSettings, savingDeadlineOf, savingSettings } from '../settings/priests.js'

const pause = command({
  usage: 'pause',
  describe: 'hold back all commands and save the state, so that the priests can be restarted with an edited law',
  settings: savingSettings,
  examples: [['law pause', 'before a deploy or a rollback that edits or removes a command']],
  run: async ({ values, origins, json }) => {
    const deadlineMs = savingDeadlineOf({ values, origins })
    const { decree } = await asCitizen(values, (citizen, signal) => citizen.pauseLaw({ signal, deadlineMs }))
    const next = 'Restart every priest with the new law, and then run "parliament law resume".'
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
    const { decree, wasPaused } = await asCitizen(values, async (citizen, signal) => {
      const { ownLaw } = await citizen.status({ signal })
      return { wasPaused: ownLaw?.isPaused, ...(await citizen.resumeLaw({ signal })) }
    })
    const what = wasPaused ? `The pause has ended at decree ${decree}` : `The law is not paused as of decree ${decree}`
    print(json, { decree, isPaused: false }, `${what}. "parliament health" shows whether every priest runs the law.`)
    return EXIT.DONE
  },
})

export const lawCommands: readonly Command[] = [pause, resume]
