import { planUndo, type Span } from '@paxon/citizen'
import { ParliamentError, quoted } from '@paxon/wire'
import { command } from '../define-command.js'
import { carryOut, printPlan } from '../importing/carry-out.js'
import { asCitizen, citizenSettings } from '../settings/priests.js'
import { flag, type Settings, value } from '../settings/settings.js'
import { keyArgument, wholeNumber } from '../settings/value-parsers.js'

const settings = {
  decrees: value<Span | null>('the decree to undo, or the first and the last one, such as 17-19', spanFrom, {
    default: null,
    isFlagOnly: true,
  }),
  prefix: { ...flag('undo the changes of all keys that begin with <key>'), isFlagOnly: true },
  'dry-run': flag('write nothing, and print the plan with its values'),
  ...citizenSettings,
} satisfies Settings

export const undo = command({
  usage: 'undo <key>',
  describe: 'put keys back to what they were before some decrees, unless they have been changed since',
  settings,
  args: { key: 'the key, UTF-8' },
  examples: [
    ['undo flags/dark --decrees 17', 'undo the write that "parliament history flags/dark" shows as decree 17'],
    ['undo flags/ --prefix --decrees 17-19 --dry-run', 'show what would come back after a deletion in three decrees'],
  ],
  run: async (call) => {
    const { decrees, prefix, 'dry-run': isDryRun } = call.values
    const key = keyArgument(call.args.key ?? '')
    if (key === '') throw new ParliamentError('USAGE', 'the key is empty: see whether a variable is not set')
    if (decrees === null)
      throw new ParliamentError('USAGE', '--decrees is missing: "parliament history" shows the number of each change')
    const topic = prefix ? { prefix: key } : { key }
    return await asCitizen(call.values, async (citizen, signal, onServed) => {
      const plan = await planUndo(citizen, topic, decrees, { signal })
      onServed()
      if (plan.changes.length + plan.unchanged.length + plan.leftOut.length === 0)
        throw new ParliamentError(
          'BAD_REQUEST',
          `nothing was written, since --decrees has no change of ${prefix ? 'a key under ' : ''}${quoted(key)}: look at "parliament history"${prefix ? '' : ', or add --prefix'}`,
        )
      const job = { plan, topic, call }
      if (isDryRun) return await printPlan(job)
      const isRefused =
        plan.changes.length + plan.unchanged.length === 0 || plan.leftOut.some(({ why }) => why === 'changedLater')
      return await carryOut(citizen, job, signal, { isRefused })
    })
  },
})

function spanFrom(text: string): Span {
  const [from = 0, to = from, more] = text.split('-').map(wholeNumber(1, Number.MAX_SAFE_INTEGER))
  if (more !== undefined || to < from) throw new RangeError('write one decree, or the first and the last, as in 17-19')
  return { from, to }
}
