import type { InquiryOptions } from '@paxon/citizen'
import { jsonLine } from '@paxon/law'
import { ParliamentError, quoted, utf8 } from '@paxon/wire'
import { type Call, command } from '../define-command.ts'
import { inputJson } from '../input/json-input.ts'
import { utf8Argument } from '../input/value-parsers.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'
import { readSettings, recencyOf } from './inquire.ts'

const ARGUMENTS = `each is JSON, or else a string: 30 is a number, and ada and '"30"' are strings`

export const call = command({
  usage: 'call <command> [argument...]',
  describe: 'carry out a command of a law of your own (defineLaw), and print its result as JSON',
  settings: citizenSettings,
  args: { command: 'its name', argument: ARGUMENTS },
  examples: [['call transfer ada bob 30', 'a command of the law in examples/own-law']],
  run: (given) => callByName('commands', given, {}),
})

export const ask = command({
  usage: 'ask <question> [argument...]',
  describe: 'ask a law of your own (defineLaw), and print its answer as JSON',
  settings: readSettings,
  args: { question: 'its name', argument: ARGUMENTS },
  examples: [['ask balance ada', 'a question to the law in examples/own-law']],
  run: (given) => callByName('questions', given, recencyOf(given.values)),
})

async function callByName(
  kind: 'commands' | 'questions',
  { values, all: [name = '', ...words], json }: Pick<Call<typeof citizenSettings>, 'values' | 'all' | 'json'>,
  recency: InquiryOptions,
): Promise<number> {
  const args = words.map(argumentFrom)
  const result = await asCitizen(values, (citizen, signal) => {
    const work = citizen.law({ ...recency, signal })[kind][name]
    if (work === undefined) throw new ParliamentError('BAD_REQUEST', `no law has the name ${quoted(name)}`)
    return work(...args)
  })
  if (json || result !== undefined) print(json, { result }, jsonLine(result ?? null))
  return EXIT.DONE
}

/** What only looks like JSON, or would be rounded, is refused: as a text it would be another call than was meant. */
function argumentFrom(word: string, index: number): unknown {
  const what = `argument ${index + 1}`
  utf8Argument(what, word, 'write it as JSON, with \\u escapes')
  const wrong = (why: string) => new ParliamentError('USAGE', `${what} ${why}; a string is written as '"…"'`)
  if (/^-?[1-9]\d*$/.test(word) && !Number.isSafeInteger(Number(word))) throw wrong('is too large for a number')
  try {
    return inputJson(utf8(word))
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    if (/^\s*["[{]/.test(word)) throw wrong(error.message)
    return word
  }
}
