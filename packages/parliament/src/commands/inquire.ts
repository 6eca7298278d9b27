import type { Got, Level } from '@paxon/citizen'
import { type Call, command } from '../define-command.ts'
import { flag, type Settings, type Values, value } from '../input/settings.ts'
import { bytesOrStdin, keyArgument, level, wholeNumber } from '../input/value-parsers.ts'
import { EXIT, print, printAnswer, shown } from '../output/print-and-exit-codes.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'

export const readSettings = {
  ...citizenSettings,
  level: value<Level | null>('linearizable, decree, at-least or local', level, {
    defaultText: 'linearizable; at-least with --decree',
    default: null,
  }),
  decree: value<number | null>('the answer must include this decree', wholeNumber(0, Number.MAX_SAFE_INTEGER), {
    default: null,
  }),
} satisfies Settings

const settings = {
  ...readSettings,
  raw: flag('ask a law of your own (up --law FILE), and print only what it answers; <key> is the question'),
} satisfies Settings

export const inquire = command({
  usage: 'inquire <key>',
  describe: 'read the value of a key, and say how recent it is. The usual form is "parliament get"',
  settings,
  args: { key: 'the key, UTF-8; with --raw the question, and - reads it from stdin' },
  examples: [
    ['inquire x', 'the value of x, no older than this call'],
    ['inquire x --decree 17', 'from any priest that has carried out decree 17'],
    ['inquire x --level local', 'from the priest that is asked, which may be behind'],
    ['inquire x --level decree', 'as a decree, which every ledger keeps'],
    [`inquire --raw '{"account":"ada"}'`, 'a question to a law that reads JSON'],
  ],
  run: async (call) => {
    if (call.values.raw) return await inquireRaw(call)
    const { key, got } = await readKey(call)
    const what = got.value === null ? `${shown(key)} is absent` : shown(got.value)
    const since = got.version === null ? '' : `, version ${got.version}`
    const ends =
      (got.ttlMs === undefined ? '' : `, ends in ${got.ttlMs} ms`) + (got.lease ? `, lease ${got.lease}` : '')
    print(call.json, got, `${what}\t(as of decree ${got.decree}${since}${ends}, by ${got.by})`)
    return EXIT.DONE
  },
})

export async function readKey({ values, args }: Call<typeof readSettings>): Promise<{ key: string; got: Got }> {
  const key = keyArgument(args.key ?? '')
  const got = await asCitizen(values, (citizen, signal) => citizen.get(key, { signal, ...recencyOf(values) }))
  return { key, got }
}

async function inquireRaw({ values, args, json }: Call<typeof settings>): Promise<number> {
  const question = await bytesOrStdin('the question', args.key ?? '')
  const { decree, by, answer } = await asCitizen(values, (citizen, signal) =>
    citizen.inquire(question, { signal, ...recencyOf(values) }),
  )
  printAnswer(json, { decree, by }, answer)
  return EXIT.DONE
}

export const recencyOf = ({ level, decree }: Values<typeof readSettings>) => ({
  level: level ?? undefined,
  atLeast: decree ?? undefined,
})
