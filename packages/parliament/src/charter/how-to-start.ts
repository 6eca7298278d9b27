import { statSync } from 'node:fs'
import type { Restored } from '@paxon/god'
import { KeyValueLaw } from '@paxon/law'
import { commandLine, shellWord } from '@paxon/wire'
import { warn } from '../output/print-and-exit-codes.ts'
import type { Charter } from './charter.ts'
import { hostText } from './hosts.ts'

export const serveLines = ({ dir, founders }: Pick<Charter, 'dir' | 'founders'>) =>
  founders.map((each) => `  ${commandLine('serve', [], { charter: dir, host: hostText(each, founders) })}`)

/**
 * Returns the instructions for starting the parliament that `restore` or `refound` has written to `dir`.
 * @param lawFile the path of its law's module, or null if none was given
 */
export function howToStart(
  { decree, law }: Pick<Restored, 'decree' | 'law'>,
  dir: string,
  lawFile: string | null,
  charter: Charter | null,
  isCompose = false,
): string {
  const lawFlag = law.name === KeyValueLaw.NAME ? '' : ` --law ${lawFile === null ? 'FILE' : shellWord(lawFile)}`
  const numbers = `Its decrees have numbers above ${decree}.`
  if (charter === null)
    return `${numbers} Start it with "${commandLine('up', [], { dir })}${lawFlag}".${ownerAdvice(dir)}`
  if (isCompose) return `${numbers} Nothing has changed yet: go on with docs/operations/COMPOSE.md#put-it-in-place.`
  return [
    `${numbers}${ownerAdvice(dir)}`,
    'If it is to replace the old parliament, stop all priests of that one. For a staging copy with a charter of its own, stop nothing.',
    `Copy ${dir} to each machine of the charter, and run this there, with the same --host and --dir as "serve" has:`,
    `  ${commandLine('adopt', [dir], { charter: charter.dir })}`,
    `When all have done so, start the priests as usual${lawFlag && `, with${lawFlag}`}, and do not run "found".`,
    'docs/operations/COMPOSE.md has these lines for Compose, and docs/operations/BACKUP.md for systemd and Kubernetes.',
  ].join('\n')
}

/**
 * Warns if the charter names other priests than the old parliament had. Roll changes do not update the charter, so it
 * may be stale. This is only a warning, because the user may be moving to new machines on purpose.
 */
export function warnOfOtherRoll({ priests, oldPriests }: Restored, charter: Charter | null): void {
  const [now, before] = [priests, oldPriests].map((names) => names.toSorted().join(', '))
  if (charter !== null && now !== before)
    warn(
      `the old parliament had the priests ${before}, but these folders are for ${now}, whom the charter names. If those are not today's machines, correct ${charter.files.config} on each machine with "parliament founders", delete the new folders, and run this again`,
    )
}

/** Suggests `chown` if `dir` belongs to another user, who could not write the files that this user created in it. */
function ownerAdvice(dir: string): string {
  const folder = statSync(dir, { throwIfNoEntry: false })
  if (folder === undefined || folder.uid === 0 || folder.uid === process.geteuid?.()) return ''
  const chown = `chown -R ${folder.uid}:${folder.gid} ${shellWord(dir.replace(/\/?$/, '/'))}`
  return ` If the priests run as the owner of that folder, first run "${chown}".`
}
