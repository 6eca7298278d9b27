import type { Got } from '@paxon/citizen'
import { isOutage, ParliamentError } from '@paxon/wire'
import { type Call, type Command, command } from '../define-command.ts'
import { flag, type Settings } from '../input/settings.ts'
import { keyArgument } from '../input/value-parsers.ts'
import { EXIT, print, printFailure, printValue, shown } from '../output/print-and-exit-codes.ts'
import { asCitizen } from '../settings/priests.ts'
import { WRITES, type Write } from './decree.ts'
import { readKey, readSettings, recencyOf } from './inquire.ts'

// Reads and writes for scripts. Unless stdout is a terminal, only the value is printed. The exit code distinguishes a
// missing key, a failed condition, and a parliament that did not answer.

const getSettings = {
  ...readSettings,
  // Flag-only, since a config file's `wait` is the duration for `lock`.
  wait: {
    ...flag('wait until the key exists: as long as it takes, or until --deadline if that is given'),
    isFlagOnly: 'silently',
  },
} satisfies Settings

export const get = command({
  usage: 'get <key>',
  describe: `print the value of a key alone, byte for byte. The exit code is ${EXIT.ABSENT} if the key does not exist`,
  settings: getSettings,
  args: { key: 'the key, UTF-8' },
  examples: [
    ['get x', 'the value of x, no older than this call'],
    ['get x > FILE', 'a file that was written with put x - < FILE'],
    ['get x --wait --deadline 1m', 'wait up to a minute until somebody writes x'],
    ['get x --level local', 'from the priest that is asked, which may be behind'],
  ],
  run: (call) =>
    withExitCodes(call, async () => {
      const { key, got } = await (call.values.wait ? awaitKey(call) : readKey(call))
      if (call.json) print(true, got, '')
      else if (got.value !== null) printValue(got.value)
      else if (process.stdout.isTTY) process.stderr.write(`parliament: ${shown(key)} does not exist\n`)
      return got.value === null ? EXIT.ABSENT : EXIT.DONE
    }),
})

/** Waits until the key exists. The watch only triggers another read, so the result always comes from a real read. */
async function awaitKey({ values, origins, args }: Call<typeof getSettings>): Promise<{ key: string; got: Got }> {
  const key = keyArgument(args.key ?? '')
  const isLimited = origins.deadline === '--deadline'
  return await asCitizen(values, async (citizen, signal, onServed) => {
    const late = isLimited ? AbortSignal.timeout(values.deadline) : new AbortController().signal
    const options = { signal, ...recencyOf(values) }
    let got = await citizen.get(key, options)
    onServed()
    while (got.value === null && !late.aborted) {
      for await (const event of citizen.watch({ key }, { after: got.decree, signal: AbortSignal.any([signal, late]) }))
        if (event.kind === 'change' || (event.kind === 'state' && event.entries.length > 0)) break
      got = await citizen.get(key, options)
    }
    return { key, got }
  })
}

const shortForm = ({ write, ...of }: Write, describe = of.describe): Command => ({
  ...of,
  describe,
  run: (call) =>
    withExitCodes(call, async () => {
      const { result, line, ok, value } = await write(call)
      if (value !== undefined) print(call.json, result, value)
      else if (call.json || process.stdout.isTTY) print(call.json, result, line)
      return ok ? EXIT.DONE : EXIT.NOT_MET
    }),
})

export const put = shortForm(WRITES.put)
export const remove = shortForm(WRITES.remove)
export const increment = shortForm(WRITES.increment)
export const cas = shortForm(WRITES.cas, `${WRITES.cas.describe}. The exit code is ${EXIT.NOT_MET} if it does not`)

async function withExitCodes({ json }: Call<Settings>, run: () => Promise<number>): Promise<number> {
  try {
    return await run()
  } catch (error) {
    const exit = printFailure(error, json)
    const isUnanswered = error instanceof ParliamentError && error.outcome === 'none' && isOutage(error.code)
    return isUnanswered ? EXIT.NO_ANSWER : exit
  }
}
