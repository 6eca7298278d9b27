import { ParliamentError } from '@paxon/wire'
import { type Call, type Command, command } from '../command.js'
import { EXIT, isOutage, print, printFailure, printValue, shown } from '../output/print.js'
import type { Settings } from '../settings/settings.js'
import { WRITES, type Write } from './decree.js'
import { readKey, readSettings } from './inquire.js'

// Reads and writes for scripts: nothing but the value is printed where no person looks, and the exit code says whether
// a key is absent, a condition did not hold, or the parliament did not answer.

export const get = command({
  usage: 'get <key>',
  describe: `print the value of a key alone, byte for byte. The exit code is ${EXIT.ABSENT} if the key does not exist`,
  settings: readSettings,
  args: { key: 'the key, UTF-8' },
  examples: [
    ['get x', 'the value of x, no older than this call'],
    ['get x > FILE', 'a file that was written with put x - < FILE'],
    ['get x --level local', 'from the priest that is asked, which may be behind'],
  ],
  run: (call) =>
    withExitCodes(call, async () => {
      const { key, got } = await readKey(call)
      if (call.json) print(true, got, '')
      else if (got.value !== null) printValue(got.value)
      else if (process.stdout.isTTY) process.stderr.write(`parliament: ${shown(key)} does not exist\n`)
      return got.value === null ? EXIT.ABSENT : EXIT.DONE
    }),
})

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
    const isUnanswered = error instanceof ParliamentError && error.outcome === 'none' && isOutage(error)
    return isUnanswered ? EXIT.NO_ANSWER : exit
  }
}
