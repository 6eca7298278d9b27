import type { RollStatus, RollWish } from '@paxon/citizen'
import { withoutControls } from '@paxon/law'
import { systemClock } from '@paxon/messenger'
import { DOUBLED_TEXT, ParliamentError } from '@paxon/wire'
import { type Call, type Command, command } from '../define-command.ts'
import { type Settings, value } from '../input/settings.ts'
import { duration, priestArgument } from '../input/value-parsers.ts'
import { advice } from '../output/advice.ts'
import { EXIT, print, printNote } from '../output/print-and-exit-codes.ts'
import { timesOf } from '../scaled-timeouts.ts'
import { founderNames } from '../settings/charter.ts'
import { asCitizen, citizenSettings, priestAddresses } from '../settings/priests.ts'
import { countdown } from '../settings/shared-flags.ts'
import { awaitVotes, unreadyOf } from './newcomer-votes.ts'

const changeSettings = {
  ...citizenSettings,
  deadline: value('how long to wait; the change stays pending after that', duration, {
    defaultText: '10m',
    default: 600_000,
  }),
} satisfies Settings

const show = command({
  usage: 'show',
  describe: 'show who has a seat since which decree, who only learns, and what a change waits for; the default',
  settings: citizenSettings,
  examples: [['roll', 'the roll of ./island']],
  run: async ({ values, json }) => {
    const roll = await asCitizen(values, (citizen, signal) => citizen.roll({ signal }))
    print(json, roll, rollLines(roll).join('\n'))
    return EXIT.DONE
  },
})

const add = command({
  usage: 'add <name...>',
  describe: 'give priests seats; "up" starts them, and without it you do, before or after this command',
  settings: changeSettings,
  args: { name: 'the newcomers' },
  examples: [['roll add delta epsilon', 'from three priests to five']],
  run: (call) => change(call, { add: call.all.map(priestArgument) }),
})

const remove = command({
  usage: 'remove <name...>',
  describe: 'take seats away; it ends when these priests may be stopped and their disks destroyed',
  settings: changeSettings,
  args: { name: 'the priests that go' },
  examples: [['roll remove delta epsilon', 'from five priests to three']],
  run: (call) => change(call, { remove: call.all.map(priestArgument) }),
})

const replace = command({
  usage: 'replace <old> <new>',
  describe: 'remove one priest and add another in one change, so that the number of seats stays',
  settings: changeSettings,
  args: { old: 'the priest that goes', new: 'the newcomer' },
  examples: [['roll replace beta delta', 'delta takes the place of beta']],
  run: (call) =>
    change(call, { remove: [priestArgument(call.args.old ?? '')], add: [priestArgument(call.args.new ?? '')] }),
})

const cancel = command({
  usage: 'cancel',
  describe: 'take back a change that still waits',
  settings: citizenSettings,
  examples: [['roll cancel', 'after a newcomer has not come']],
  run: async ({ values, json }) => {
    const roll = await asCitizen(values, (citizen, signal) => citizen.cancelRollChange({ signal }))
    print(json, roll, `${roll.cancelled ? 'the change is cancelled' : 'no change waits'}: the roll is ${namesOf(roll)}`)
    return EXIT.DONE
  },
})

export const rollCommands: readonly Command[] = [show, add, remove, replace, cancel]

export const preside = command({
  usage: 'preside <name>',
  describe: 'make a priest the president, as before the present one is upgraded',
  settings: citizenSettings,
  args: { name: 'a priest with a seat' },
  examples: [['preside gamma', 'the president hands over to gamma']],
  run: async ({ values, args, json }) => {
    const name = priestArgument(args.name ?? '')
    const roll = await asCitizen(values, (citizen, signal) => citizen.preside(name, { signal }))
    print(json, roll, `${name} presides`)
    return EXIT.DONE
  },
})

async function change({ values, json }: Call<typeof changeSettings>, wish: RollWish): Promise<number> {
  const tell = waitingTeller()
  const newcomers = wish.add ?? []
  const founders = await founderNames(values)
  // Whether the user may be running `parliament god` as a separate process. With a charter (`serve`) or a local data
  // folder (`up`), god is built in.
  const mayRunGod = values.charter === null && (await priestAddresses(values)).folder === null
  const reaching = { ...values, deadline: Math.min(values.deadline, timesOf(values).reachMs) }
  const roll = await asCitizen(reaching, async (citizen, signal) => {
    const leftMs = countdown(values.deadline)
    const settled = await citizen.changeRoll(wish, {
      signal,
      deadlineMs: values.deadline,
      onWait: ({ waitsFor }) => tell(waitsFor && `the change waits: ${waitsFor}`),
    })
    return await awaitVotes(citizen, settled, newcomers, {
      clock: systemClock,
      signal,
      leftMs: leftMs(),
      onWait: (names) => tell(`the change is made; waiting for ${names.join(', ')} to vote`),
    })
  }).catch(withAdvice)
  const isCharterOld = founders.length > 0 && `${founders.sort()}` !== `${roll.seats.map(({ name }) => name).sort()}`
  const notes = [
    `the roll is ${namesOf(roll)}`,
    ...(wish.remove === undefined ? [] : [`${wish.remove.join(', ')} may be stopped now, and the data destroyed`]),
    ...(roll.seats.length % 2 === 0
      ? [`${roll.seats.length} priests survive no more failures than ${roll.seats.length - 1}`]
      : []),
    ...(wish.add !== undefined && mayRunGod ? [DROP_FOUND] : []),
    ...(isCharterOld ? ['the charter names other priests; "parliament url --present" prints a URL with these'] : []),
  ]
  print(json, roll, notes.join('\n'))
  const late = unreadyOf(roll, newcomers)
  if (late.length > 0)
    printNote(
      `${late.join(', ')} may not be voting yet, so stop no priest of this roll until this has exited with 0: ${advice('health', [], { wait: '5m' })}`,
    )
  return EXIT.DONE
}

/**
 * Advice after priests are added. If god still had the old names in `--found`, a lost disk plus a network partition
 * could make it found a second parliament.
 */
const DROP_FOUND = 'if you run "parliament god" yourself, start it without --found from now on'

function withAdvice(error: unknown): never {
  if (!(error instanceof ParliamentError) || error.outcome !== 'unknown') throw error
  const next = '"parliament roll" shows how it stands, and "parliament roll cancel" takes it back.'
  throw new ParliamentError(error.code, `${error.message} ${next}`, error.outcome, { cause: error })
}

/** The minimum time before the first progress message, and between two of them. */
const TELL_MS = 1_000

/** Returns a function that prints on stderr what the command is waiting for, whenever that text changes. */
function waitingTeller(): (text: string | null) => void {
  let told: { readonly text: string | null; readonly at: number } = { text: null, at: performance.now() }
  return (text) => {
    const now = performance.now()
    if (text === null || text === told.text || now - told.at < TELL_MS) return
    told = { text, at: now }
    process.stderr.write(`parliament: ${withoutControls(text)}\n`)
  }
}

const namesOf = ({ seats }: RollStatus): string => seats.map(({ name }) => name).join(', ')

function rollLines(roll: RollStatus): string[] {
  const { president, seats, wanted, leaving, learners, unready, doubled = [], waitsFor } = roll
  const roles = new Map<string, string[]>()
  for (const name of learners) roles.set(name, ['learns, without a seat'])
  for (const name of leaving) roles.set(name, ['removed, and still needed'])
  for (const name of wanted) roles.set(name, ['to be added'])
  for (const { name, since } of seats)
    roles.set(name, [`seat since decree ${since}`, ...(wanted.includes(name) ? [] : ['to be removed'])])
  roles.get(president)?.push('presides')
  for (const { name, why } of unready) roles.get(name)?.push(why)
  for (const name of doubled) roles.set(name, [...new Set([...(roles.get(name) ?? []), DOUBLED_TEXT])])
  const width = Math.max(...[...roles.keys()].map(({ length }) => length))
  const lines = [...roles].map(([name, notes]) => `${name.padEnd(width)}  ${notes.join('; ')}`).sort()
  return waitsFor === null ? lines : [...lines, `a change waits: ${waitsFor}`]
}
