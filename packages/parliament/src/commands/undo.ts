import { burstBeside, type Citizen, planUndo, type Span, type UndoPlan, type Watched } from '@paxon/citizen'
import { cleanText, counted, fileText, ParliamentError, quoted } from '@paxon/wire'
import { command } from '../define-command.ts'
import { carryOut, isConflict, printPlan } from '../importing/carry-out.ts'
import { flag, type Settings, type Values, value } from '../input/settings.ts'
import { fileBytes, keyArgument, path, wholeNumber } from '../input/value-parsers.ts'
import { advice } from '../output/advice.ts'
import { printNote } from '../output/print-and-exit-codes.ts'
import { withProgress } from '../output/progress.ts'
import { fenced, lockOf } from '../settings/fenced.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'

/**
 * The size limit of `--decrees-file`. It is enough to list the decrees of the largest import, even if none of them are
 * consecutive.
 */
export const DECREES_FILE_BYTES_MAX = 32 * 1024 * 1024

const settings = {
  decrees: value<readonly Span[] | null>('the decree to undo, a span such as 17-19, or a list: 17-19,23', spansFrom, {
    default: null,
    isFlagOnly: true,
  }),
  'decrees-file': value<string | null>('a file with such a list', path, { default: null, isFlagOnly: true }),
  prefix: { ...flag('undo the changes of all keys that begin with <key>'), isFlagOnly: true },
  all: { ...flag('undo the changes of all keys, and name none'), isFlagOnly: true },
  'dry-run': flag('write nothing, and print the plan with its values'),
  fenced,
  ...citizenSettings,
} satisfies Settings

export const undo = command({
  usage: 'undo [key]',
  describe: 'put keys back to what they were before some decrees, unless they have been changed since',
  settings,
  args: { key: 'the key, UTF-8' },
  examples: [
    ['undo flags/dark --decrees 17', 'undo the write that "parliament history flags/dark" shows as decree 17'],
    ['undo flags/ --prefix --decrees 17-19 --dry-run', 'show what would come back after a deletion in three decrees'],
    ["undo --all --decrees '17-19,23'", 'undo these four decrees, and leave what 20 to 22 have written'],
  ],
  run: async ({ values, args, json }) => {
    const topic = topicFrom(args.key, values)
    const decrees = decreesFrom(values, topic)
    const lock = lockOf(values)
    return await asCitizen(values, async (citizen, signal, onServed) => {
      const plan = await planShown(citizen, topic, decrees, signal, json).catch((error: unknown) => {
        if (!(topic.key === undefined && error instanceof ParliamentError && error.code === 'FORBIDDEN')) throw error
        // The user may have copied the undo command that `import` printed. That command names the common prefix of all
        // imported keys, which may be wider than the user's rights.
        const instead = 'If the keys have several of your prefixes, give each with --prefix, one after the other.'
        throw new ParliamentError(error.code, `${error.message.replace(/\.?$/, '.')} ${instead}`, 'none', {
          cause: error,
        })
      })
      onServed()
      if (plan.changes.length + plan.unchanged.length + plan.leftOut.length === 0) throw noChange(topic)
      await noteBurst(citizen, topic, plan, signal)
      noteLost(plan)
      const job = { plan, topic, json, lock }
      if (values['dry-run']) return await printPlan(citizen, job, signal)
      const isEmpty = plan.changes.length + plan.unchanged.length === 0
      const isRefused = isEmpty || plan.keepsValue || plan.leftOut.some(isConflict)
      return await carryOut(citizen, job, signal, { isRefused })
    })
  },
})

const planShown = (citizen: Citizen, topic: Watched, decrees: readonly Span[], signal: AbortSignal, json: boolean) =>
  withProgress(json, (progress) => {
    const counts = { changes: 0, 'earlier keys': 0, 'present keys': 0 }
    progress.show('planning, changes read', 0)
    const onRead = (what: keyof typeof counts) => progress.show(`planning, ${what} read`, ++counts[what])
    return planUndo(citizen, topic, decrees, { signal, onRead })
  })

function topicFrom(given: string | undefined, { prefix, all }: Values<typeof settings>): Watched {
  if (all && (given !== undefined || prefix)) throw usage('--all is for all keys: leave out the key and --prefix')
  if (all) return { prefix: '' }
  if (given === undefined) throw usage('<key> is missing: name a key, a prefix with --prefix, or give --all')
  if (given === '') throw usage('the key is empty: see whether a variable is not set')
  return prefix ? { prefix: keyArgument(given) } : { key: keyArgument(given) }
}

function decreesFrom({ decrees, 'decrees-file': file }: Values<typeof settings>, topic: Watched): readonly Span[] {
  if (decrees !== null && file !== null) throw usage('--decrees and --decrees-file exclude each other: give one')
  if (decrees !== null) return decrees
  if (file === null) throw usage(`--decrees is missing; to see the number of each change: ${historyLine(topic)}`)
  try {
    return spansFrom(fileText(fileBytes(file, DECREES_FILE_BYTES_MAX)))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const why = error instanceof RangeError ? `is not a list of decrees: ${message}` : `cannot be read (${code})`
    throw usage(`${file} ${why}; to find the decrees again: ${historyLine(topic)}`)
  }
}

function spansFrom(text: string): Span[] {
  if (cleanText(text) === '') throw new RangeError('it is empty')
  const decreeFrom = wholeNumber(1, Number.MAX_SAFE_INTEGER)
  const items = cleanText(text).split(/,\s*|\r?\n|\r/)
  return items.map((item) => {
    const [from = 0, to = from, more] = item.split('-').map(decreeFrom)
    if (more !== undefined || to < from)
      throw new RangeError('write a decree, a span such as 17-19, or a list: 17-19,23')
    return { from, to }
  })
}

/**
 * Warns if the decrees seem to be only part of one import or deletion, so that a partial undo is not mistaken for a
 * full one.
 */
async function noteBurst(citizen: Citizen, topic: Watched, { ends, hasGap, changes }: UndoPlan, signal: AbortSignal) {
  if (topic.key !== undefined || ends === null || changes.length === 0) return
  const { from, to } = await burstBeside(citizen, topic, ends, { signal })
  if (hasGap || from < ends[0].decree || to > ends[1].decree)
    printNote(
      `decrees ${from} to ${to} came in quick succession, and may be one import or deletion, of which this undoes only a part. Unless a command printed this undo line and knew the outcome of all its writes, check whether the other decrees belong to it: ${historyLine(topic, from - 1)}`,
    )
}

/** Says why the undo fails although it skips only keys with a lease or TTL, which is usually no failure. */
function noteLost({ lost: [first, ...others] }: UndoPlan): void {
  if (first === undefined) return
  const keys = `${quoted(first)}${others.length === 0 ? '' : ` and ${counted(others.length, 'other key')}`}`
  printNote(
    `the undo is incomplete: ${keys} cannot be put back, and may have been permanent. To see the earlier values: ${historyLine({ key: first })}`,
  )
}

function noChange(topic: Watched): ParliamentError {
  const what = topic.key === undefined ? `a key under ${quoted(topic.prefix)}` : quoted(topic.key)
  const look = `${topic.key === undefined ? '' : 'add --prefix, or '}look at ${historyLine(topic)}`
  return new ParliamentError('BAD_REQUEST', `nothing was written, since --decrees has no change of ${what}: ${look}`)
}

const historyLine = ({ key, prefix }: Watched, after: number | null = null): string =>
  advice('history', [key ?? prefix], { prefix: key === undefined, after })

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
