import { join } from 'node:path'
import { isTemporaryError, type Ledger, type Opened, type OpenOptions, openLedger } from '@paxon/ledger'
import { birthOf, isWantedAgain, type Name, whyText } from '@paxon/synod'
import type { Environment } from './environment.ts'
import type { Log } from './logging/log.ts'
import type { PriestOptions } from './priest-options.ts'

/** Logs in which state the ledger was, and what was repaired. */
export function logOpened(log: Log, opened: Opened, port: number): void {
  const { case: found, me, start, findings } = opened
  const text = findings.some(isWantedAgain) ? 'started with a new ledger' : `started; its ledger was ${found}`
  log.info({ event: 'entered', case: found, birth: me.birth, start, port }, text)
  if (opened.archive !== undefined)
    log.warn(
      { event: 'history archived', folder: opened.archive },
      `goes on from a snapshot, so its history has a gap. It has moved the older decrees to ${opened.archive}, where "parliament history" and "parliament export" still read them`,
    )
  for (const finding of findings)
    if (isWantedAgain(finding)) log.info({ event: 'ledger', case: found }, 'has put its old ledger aside')
    else log.warn({ event: 'ledger', case: found }, `reports on its ledger: ${whyText(finding)}`)
}

/**
 * Delay in ms before retrying to open a ledger when file descriptors have run out. It is short, since a shutdown waits
 * for the retry.
 */
const OPEN_AGAIN_MS = 1_000

/**
 * Opens the ledger in `DIR/NAME`, retrying while no file descriptor is free.
 * @returns null if `isWanted` became false; the folder is then not locked
 * @throws ParliamentError as {@link openLedger} does
 */
export function openLedgerOf(
  name: Name,
  options: PriestOptions,
  environment: Environment,
  isWanted: () => boolean,
): Promise<Ledger | null> {
  const { disk, randomHex, clock, endOfTurn } = environment
  const { dir, pageBytes, latestLevel, log } = options
  const openOptions: OpenOptions = {
    disk,
    folder: join(dir, name),
    name,
    drawBirth: () => birthOf(randomHex(8)),
    now: () => clock.now(),
    later: endOfTurn,
    isWanted,
    keepsAll: options.history === 'all',
    ...(pageBytes === undefined ? {} : { pageBytes }),
    ...(latestLevel === undefined ? {} : { latestFormat: latestLevel }),
  }
  return new Promise((resolve, reject) => {
    let isLogged = false
    const open = (): void =>
      openLedger(openOptions, (result) => {
        if (result.ok) return resolve(result.ledger)
        const { code, cause, message } = result.error
        if (code === 'ABORTED') return resolve(null)
        if (!isTemporaryError(cause)) return reject(result.error)
        if (!isLogged)
          log?.warn({ event: 'no descriptor' }, `cannot open its ledger yet, and tries again each second: ${message}`)
        isLogged = true
        clock.after(OPEN_AGAIN_MS, open)
      })
    open()
  })
}
