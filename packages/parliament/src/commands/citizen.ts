import { setTimeout as sleep } from 'node:timers/promises'
import type { Citizen } from '@paxon/citizen'
import type { Name } from '@paxon/synod'
import { mayHeal, ParliamentError } from '@paxon/wire'
import type { Logger } from 'pino'
import { command } from '../define-command.ts'
import { type Settings, value } from '../input/settings.ts'
import { duration, name } from '../input/value-parsers.ts'
import { logFormat, logLevel, openLog } from '../output/logger.ts'
import { EXIT, outliveReaders } from '../output/print-and-exit-codes.ts'
import { runningCommand } from '../running-command.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'

const KEY_PREFIX = 'citizens/'
const LOCK = 'citizens/floor'
/** How long the demo client holds the lock, as a multiple of `--every`. */
const HOLDS_PAUSES = 3

const settings = {
  ...citizenSettings,
  name: value<Name | null>('its name', name, { default: null }),
  every: value('the pause between two writes', duration, { defaultText: '3s', default: 3_000 }),
  'log-level': logLevel,
  'log-format': logFormat,
} satisfies Settings

export const citizen = command({
  usage: 'citizen',
  describe: `play a client until Ctrl-C: it writes ${KEY_PREFIX}NAME again and again, competes for the lock ${LOCK}, and logs on stdout what it is told`,
  settings,
  examples: [['citizen --name ada --deadline 2s --log-format pretty', 'to watch while you kill priests']],
  run: async ({ values }) => {
    const { name, every: pauseMs } = values
    if (name === null) throw new ParliamentError('USAGE', 'this citizen has no name: give it one, such as --name ada')
    const { log, flush } = await openLog(values, { citizen: name }, null)
    outliveReaders()
    runningCommand.name = name
    try {
      await asCitizen(values, async (citizen, signal, onServed) => {
        // Turn off the usual notes about waiting for an answer: this command logs failures itself.
        onServed()
        const failed = new AbortController()
        const part = { citizen, name, log, pauseMs, signal: AbortSignal.any([signal, failed.signal]) }
        const both = Promise.all([repeat(write, 'write failed', part), repeat(holdLock, 'lock failed', part)])
        await both.finally(() => failed.abort())
      })
    } finally {
      flush()
    }
    return EXIT.DONE
  },
})

interface Part {
  readonly citizen: Citizen
  readonly name: Name
  readonly log: Logger
  readonly pauseMs: number
  readonly signal: AbortSignal
}

async function write({ citizen, name, log, signal }: Part): Promise<void> {
  const { decree } = await citizen.put(KEY_PREFIX + name, new Date().toISOString(), { signal })
  log.info({ event: 'written', decree }, `is told that its write has passed as decree ${decree}`)
}

async function holdLock({ citizen, name, log, pauseMs, signal }: Part): Promise<void> {
  await citizen.lock(
    LOCK,
    async ({ token, signal: lost }) => {
      log.info({ event: 'lock taken', token }, `is told that it has the lock, with token ${token}`)
      await pause(HOLDS_PAUSES * pauseMs, lost, signal)
      lost.throwIfAborted()
      // Log before releasing: the next holder may learn of the release first, and its line would then precede ours.
      log.info({ event: 'lock released', token }, 'is done with the lock')
    },
    { value: name, signal },
  )
}

const FAILURES = {
  'write failed': ({ outcome }: ParliamentError) =>
    outcome === 'none' ? 'that its write has not passed' : 'that its write may or may not pass',
  'lock failed': ({ code }: ParliamentError) =>
    code === 'LEASE_ENDED' ? 'that it has lost the lock' : 'that it cannot have the lock',
}

async function repeat(act: (part: Part) => Promise<void>, event: keyof typeof FAILURES, part: Part): Promise<void> {
  const { log, pauseMs, signal } = part
  while (!signal.aborted) {
    try {
      await act(part)
    } catch (error) {
      if (signal.aborted) return
      if (!(error instanceof ParliamentError) || !mayHeal(error)) throw error
      const { code, outcome, message } = error
      log.warn({ event, code, outcome, why: message }, `is told ${FAILURES[event](error)}: ${code}`)
    }
    await pause(pauseMs, signal)
  }
}

/** Sleeps for `ms`. Returns early, without an error, if a signal aborts. */
async function pause(ms: number, ...signals: AbortSignal[]): Promise<void> {
  await sleep(ms, undefined, { signal: AbortSignal.any(signals) }).catch(() => {})
}
