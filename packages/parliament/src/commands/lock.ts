import { constants, hostname } from 'node:os'
import { type Citizen, type HeldLock, leaseAgeMs } from '@paxon/citizen'
import { PERMITS_MAX, withoutControls } from '@paxon/law'
import { systemClock } from '@paxon/messenger'
import { isOutage, ParliamentError } from '@paxon/wire'
import { type Call, command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { duration, durationOrNone, utf8Argument, wholeNumber } from '../input/value-parsers.ts'
import { advice } from '../output/advice.ts'
import { EXIT, print, printFailure, warn } from '../output/print-and-exit-codes.ts'
import { CannotRun, CommandRunner, GuardFailed, type Outcome } from '../running/command-runner.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'
import { networkDefault } from '../settings/shared-flags.ts'
import { dieOfSignal, onSignals } from '../signals.ts'

const settings = {
  ...citizenSettings,
  ttl: value('if this machine dies, the lock becomes free after this time', duration, networkDefault(10_000)),
  wait: value<number | null>('how long to wait while others hold the lock; 0s only tries', durationOrNone, {
    default: null,
    defaultText: 'as long as it takes',
  }),
  shared: flag('hold the lock as a reader: together with other readers, and with nobody else'),
  permits: value('how many may hold the lock at the same time', wholeNumber(1, PERMITS_MAX), {
    default: 1,
    defaultText: '1',
  }),
  value: value<string | null>('what "parliament locks" and other programs see of the holder', (given) => given, {
    default: null,
    defaultText: 'host and process id',
  }),
  quiet: flag(`say nothing if others hold the lock, and exit with ${EXIT.NO_ANSWER} if the parliament does not answer`),
  show: flag('print who holds the lock and who waits for it; the usual form is "parliament locks"'),
} satisfies Settings

export const lock = command({
  usage: 'lock <name>',
  program: '-- <command>',
  describe: `run a command while holding a lock. Its exit code is that of the command; ${EXIT.NOT_MET} if others hold the lock`,
  settings,
  args: { name: 'the name of the lock, UTF-8' },
  examples: [
    ['lock jobs/nightly -- node job.js', 'on one machine at a time; PARLIAMENT_TOKEN is the fencing token'],
    ['lock jobs/nightly --wait 0s -- node job.js', 'only if nobody else runs it'],
    ['lock jobs/nightly --wait 0s --quiet -- node job.js', 'the same, and silent if somebody does'],
    ['lock catalogue --shared -- node report.js', 'beside other readers, but never beside a writer'],
  ],
  epilogue: `A lock keeps runs apart, but does not remember them: if cron starts a short job on three machines, it runs
three times. To run it once a day, first claim the day. If that run fails, no other machine repeats it.

  parliament cas ran/nightly/$(date -I) yes --if-absent --ttl 2d && parliament lock jobs/nightly -- ./job.sh

Inside the job, this write fails with exit code 1 if the lock has been lost:

  parliament put report/state done --fenced`,
  run: async (call) => {
    const name = utf8Argument('the name of the lock', call.args.name ?? '', 'choose another one')
    if (call.values.show) return await (await import('./show-lock.ts')).showLock(name, call)
    if (call.program.length === 0)
      throw new ParliamentError('USAGE', 'a command is missing: write it after --, as in lock NAME -- node job.js')
    if (call.values.shared && call.values.permits !== 1)
      throw new ParliamentError('USAGE', '--shared and --permits exclude each other: give one')
    return await runLocked(name, call)
  },
})

/**
 * How long the command gets to exit by itself when the lock is lost, as a fraction of the TTL. The lock's signal aborts
 * at 0.8 of the TTL, and another client may get the lock at 1.0, so this must stay below 0.2.
 */
const GRACE_PART = 0.15
/**
 * The command must be dead once the lease has not been renewed for this fraction of the TTL. This process itself stops
 * the command at 0.8. If it is frozen and cannot, a separate guard process enforces this limit.
 */
const DEAD_PART = 0.97
/**
 * The guard process gets a new deadline at this interval, as a fraction of the TTL. A lease may be renewed shortly
 * before the deadline, and the guard must hear of that in time.
 */
const BEAT_PART = 0.01
const EXIT_OF_SIGINT = 128 + constants.signals.SIGINT

async function runLocked(name: string, call: Call<typeof settings>): Promise<number> {
  const { ttl, quiet } = call.values
  if (process.platform === 'win32')
    warn(
      'on Windows, lock cannot end the processes that its command starts, so they may go on beside the next holder of the lock: run it in WSL 2',
    )
  const runner = new CommandRunner({ graceMs: GRACE_PART * ttl, beatMs: BEAT_PART * ttl, sharesSession: false })
  // The guard starts while the client loads, and before the lock is taken, so that it costs no time under the lock.
  const prepared = runner.prepare()
  let isInterrupted = false
  const stopNoting = onSignals(() => {
    isInterrupted = true
  }, ['SIGINT'])
  try {
    const exit = await asCitizen(call.values, async (citizen, signal, onServed) => {
      await prepared
      // Check before waiting for the lock, or a standby would report a broken guard only when it has to take over.
      runner.requireGuard(call.program[0] ?? '')
      const held = await acquire(name, call, citizen, signal)
      if (held === null) return sayLocked(name, call)
      onServed()
      return await runAndRelease(held, runner, call)
    })
    // If Ctrl-C ended the command, re-raise SIGINT so that a calling shell script stops too. If the command handled it
    // and exited with another code, pass that code on.
    if (isInterrupted && exit === EXIT_OF_SIGINT) dieOfSignal('SIGINT')
    return exit
  } catch (error) {
    if (error instanceof CannotRun) return sayNotRun(error)
    // The command did not run, whether or not our request for the lock has passed.
    const exit = printFailure(error, call.json)
    if (isInterrupted) dieOfSignal('SIGINT')
    return quiet && error instanceof ParliamentError && isOutage(error.code) ? EXIT.NO_ANSWER : exit
  } finally {
    stopNoting()
    await runner.close()
  }
}

function acquire(
  name: string,
  { values }: Call<typeof settings>,
  citizen: Citizen,
  signal: AbortSignal,
): Promise<HeldLock | null> {
  const { ttl: ttlMs, wait, permits, shared, value: given } = values
  const mode = shared ? 'shared' : 'exclusive'
  const who = given ?? `${hostname()}:${process.pid}`
  return citizen.acquire(name, { ttlMs, mode, permits, signal, value: who, waitMs: wait ?? undefined })
}

function sayLocked(name: string, { values, json }: Call<typeof settings>): number {
  if (values.quiet) return EXIT.NOT_MET
  if (json) print(true, { error: { code: 'LOCKED', message: `others hold ${name}`, outcome: 'none' } }, '')
  else
    process.stderr.write(
      `parliament: others hold ${withoutControls(name)}: see ${advice('lock', [name], { show: true })}\n`,
    )
  return EXIT.NOT_MET
}

/** Reports on stderr like a shell, even with --json: stdout belongs to the command. @returns the exit code */
function sayNotRun(error: CannotRun | GuardFailed): number {
  printFailure(error, false)
  return error instanceof CannotRun ? error.exit : EXIT.UNKNOWN
}

/** Runs the command and releases the lock. @returns its exit code, or `EXIT.UNKNOWN` if the lock was lost meanwhile */
async function runAndRelease(held: HeldLock, runner: CommandRunner, call: Call<typeof settings>): Promise<number> {
  const { exit, hasStalled } = await runHolding(held, runner, call)
  if ((await held.release()) && !hasStalled) return exit
  const why = held.signal.reason?.message ?? (hasStalled ? 'this process stood still for too long' : 'it had ended')
  process.stderr.write(
    `parliament: the lock ${withoutControls(held.name)} was lost while the command ran (${String(why)})\n`,
  )
  return EXIT.UNKNOWN
}

async function runHolding(held: HeldLock, runner: CommandRunner, call: Call<typeof settings>): Promise<Outcome> {
  const stopForwarding = onSignals((_, how) => runner.signal(how))
  // Ignore Ctrl-Z: a suspended process could not renew the lock.
  const ignore = () => {}
  process.on('SIGTSTP', ignore)
  held.signal.addEventListener('abort', runner.end)
  try {
    const leftMs = () => DEAD_PART * call.values.ttl - leaseAgeMs(held, systemClock)
    const env = { PARLIAMENT_LOCK: held.name }
    const outcome = runner.run(call.program, { variable: ['PARLIAMENT_TOKEN', held.token], env, leftMs })
    if (held.signal.aborted) runner.end()
    return await outcome
  } catch (error) {
    if (!(error instanceof CannotRun || error instanceof GuardFailed)) throw error
    return { exit: sayNotRun(error), hasStalled: false }
  } finally {
    held.signal.removeEventListener('abort', runner.end)
    stopForwarding()
    process.off('SIGTSTP', ignore)
  }
}
