import type { Name } from '@paxon/synod'
import { holdTexts, ParliamentError, secretTexts, standingOf } from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { duration, name } from '../input/value-parsers.ts'
import { EXIT, print, printText, takesEscapeCodes, wantsColours } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom, warningsOnStderr } from '../reloading/certificates.ts'
import { followSecret } from '../reloading/client-secret.ts'
import { timesOf } from '../scaled-timeouts.ts'
import { charter, founderNames } from '../settings/charter.ts'
import { at, dir, priestAddresses, sayGuessed } from '../settings/priests.ts'
import { countdown, roundTrip, secretFile } from '../settings/shared-flags.ts'
import { tlsCa } from '../settings/tls.ts'
import { parliamentUrl } from '../settings/url.ts'
import { accessWith, askStatus, type StatusLine, surveyPriests } from '../survey/ask-all-priests.ts'
import { lawTexts } from '../survey/law-lines.ts'
import {
  changeText,
  disputeText,
  lastResortText,
  problemTexts,
  quotaTexts,
  redrawn,
  releaseText,
  rightsText,
  statusTable,
} from '../survey/status-table.ts'

const WATCH_MS = 1_000
/**
 * The terminal width to assume if it is unknown. It is also used when stdout is a pipe, since under `ssh` or `kubectl
 * exec` a pipe ends at a terminal.
 */
const COLUMNS = 80
/** Clears the terminal. */
const CLEAR = '\u001b[2J'

const settings = {
  url: parliamentUrl,
  charter,
  at,
  dir,
  'secret-file': secretFile,
  'tls-ca': tlsCa,
  deadline: value<number | null>('how long to wait for answers', duration, {
    defaultText: '5s, with --watch 1s for each priest',
    default: null,
  }),
  'round-trip': roundTrip,
  watch: flag('repeat it every second, until Ctrl-C; on a terminal the table is redrawn in place'),
  wide: flag('show all columns, also those that do not fit'),
  pid: value<Name | null>('print only the process id that this priest has on its machine', name, { default: null }),
} satisfies Settings

export const status = command({
  usage: 'status',
  describe: 'show each priest; needs neither a majority nor god. The exit code is 1 if no priest answers',
  settings,
  examples: [
    ['status', 'the priests of ./island'],
    ['status --at ws://10.0.0.2:4701 --json', 'the parliament of that priest'],
    ['status --watch', 'as it changes'],
  ],
  run: async ({ values, json }) => {
    if (values.pid !== null && values.watch)
      throw new ParliamentError('USAGE', '--pid prints one number: leave out --watch')
    const addresses = await priestAddresses(values)
    const tlsFiles = await tlsFilesFrom(values)
    const access = accessWith(values['secret-file'], tlsFiles.tls, values.url)
    if (values.watch) tlsFiles.follow(warningsOnStderr, (tls) => access.network.set(tls))
    if (values.watch)
      await followSecret(values['secret-file'], access.secret ?? null, (secret) => Object.assign(access, { secret }))
    const founders = await founderNames(values)
    const times = timesOf(values)
    const answerMs = values.watch ? times.watchedStatusMs : times.statusMs
    const redraws = !json && takesEscapeCodes(process.stdout) && values.watch
    // Wrap notes only on a terminal, so that grep finds each on one line.
    const terminal = !json && process.stdout.isTTY ? await import('../output/wrap.ts') : null
    if (redraws) printText(CLEAR)
    for (let isFirst = true; ; isFirst = false) {
      const leftMs = values.deadline === null && values.watch ? () => answerMs : countdown(values.deadline ?? answerMs)
      const lines = await surveyPriests(addresses, (url, parliament) =>
        askStatus(url, parliament, access, countdown(leftMs()), json ? 'all quotas' : undefined),
      )
      if (addresses.guessed && isFirst && !redraws) sayGuessed()
      if (values.pid !== null) {
        const pid = pidOf(values.pid, lines)
        print(json, { name: values.pid, pid }, String(pid))
        return EXIT.DONE
      }
      const notes = [
        changeText(lines),
        releaseText(lines),
        lastResortText(lines),
        ...holdTexts(lines).map((text) => `The ${text}.`),
        disputeText(lines),
        rightsText(lines),
        ...quotaTexts(lines),
        ...lawTexts(lines),
        ...secretTexts(lines).map((text) => `The ${text}.`),
        ...problemTexts(lines, founders),
      ].filter((note) => note !== null)
      if (json) for (const line of lines) print(json, { ...line, standing: standingOf(line, lines) }, '')
      else {
        // Some terminals do not know their size, and report 0 columns.
        const columns = process.stdout.columns || COLUMNS
        const wrap = (note: string) => terminal?.wrap(note, columns - 1) ?? [note]
        const table = statusTable(lines, wantsColours(process.stdout), values.wide ? undefined : columns, wrap)
        const shown = [...table, ...notes.flatMap(wrap)]
        printText(redraws ? redrawn(shown) : `${shown.join('\n')}\n`)
      }
      if (!values.watch) return lines.some((line) => line.pid !== null) ? EXIT.DONE : EXIT.NOT_DONE
      await new Promise((resolve) => setTimeout(resolve, WATCH_MS))
      if (!json && !redraws) print(json, {}, '')
    }
  },
})

function pidOf(priest: Name, lines: readonly StatusLine[]): number {
  const [pid, ...others] = new Set(lines.flatMap((line) => (line.name === priest ? (line.pid ?? []) : [])))
  if (pid !== undefined && others.length === 0) return pid
  const count = pid === undefined ? 'no' : 'more than one'
  throw new ParliamentError('UNREACHABLE', `${count} priest named ${priest} answers: leave out --pid to see them all`)
}
