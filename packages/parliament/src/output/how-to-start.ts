import { statSync } from 'node:fs'
import { join } from 'node:path'
import type { Restored } from '@paxon/god'
import { KeyValueLaw } from '@paxon/law'
import { shellWord } from '@paxon/wire'
import type { Charter } from '../charter/charter.js'
import { hostText } from '../charter/hosts.js'

/** The command that starts each founder. */
export const serveLines = ({ dir, founders }: Pick<Charter, 'dir' | 'founders'>, more = '') =>
  founders.map(
    (each) => `  parliament serve --charter ${shellWord(dir)} --host ${shellWord(hostText(each, founders))}${more}`,
  )

/**
 * Says how an island that was written is started.
 * @param lawFile the module of its law; null where nobody has named it
 */
export function howToStart(
  { decree, law }: Pick<Restored, 'decree' | 'law'>,
  dir: string,
  lawFile: string | null,
  charter: Charter | null,
): string {
  const lawFlag = law.name === KeyValueLaw.NAME ? '' : ` --law ${lawFile === null ? 'FILE' : shellWord(lawFile)}`
  const numbers = `Its decrees have numbers above ${decree}.`
  if (charter === null)
    return `${numbers} Start it with "parliament up --dir ${shellWord(dir)}${lawFlag}".${ownerAdvice(dir)}`
  const copyLines = charter.founders.map(({ name }) => {
    const own = `data/${name}`
    return `  mkdir -p ${own} && mv ${own} ${own}.old-$(date +%s) && cp -R ${shellWord(join(dir, name))} data/`
  })
  return [
    `${numbers}${ownerAdvice(dir)}`,
    `To replace the old parliament, stop all its priests, and copy ${dir} to each machine.`,
    "There, run that priest's line as the priest's user, with its --dir in place of data:",
    ...copyLines,
    'Then start the priests as usual, and do not run "found":',
    ...serveLines(charter, lawFlag),
    'docs/BACKUP.md has these steps for systemd, Compose and Kubernetes.',
  ].join('\n')
}

/** A folder that was there keeps its owner, who cannot write the files that another user has made in it. */
function ownerAdvice(dir: string): string {
  const folder = statSync(dir, { throwIfNoEntry: false })
  if (folder === undefined || folder.uid === 0 || folder.uid === process.geteuid?.()) return ''
  const chown = `chown -R ${folder.uid}:${folder.gid} ${shellWord(dir.replace(/\/?$/, '/'))}`
  return ` If the priests run as the owner of that folder, first run "${chown}".`
}
