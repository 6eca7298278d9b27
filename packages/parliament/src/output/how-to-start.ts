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
  return [
    `${numbers}${ownerAdvice(dir)}`,
    `To replace the old parliament, end its priests, copy each ${join(dir, 'NAME')} to the machine of its priest, and start them. "found" is not needed:`,
    ...serveLines(charter, ` --dir ${shellWord(dir)}${lawFlag}`),
  ].join('\n')
}

/** A folder that was there keeps its owner, who cannot write the files that another user has made in it. */
function ownerAdvice(dir: string): string {
  const folder = statSync(dir, { throwIfNoEntry: false })
  if (folder === undefined || folder.uid === 0 || folder.uid === process.geteuid?.()) return ''
  const chown = `chown -R ${folder.uid}:${folder.gid} ${shellWord(dir.replace(/\/?$/, '/'))}`
  return ` If the priests run as the owner of that folder, first run "${chown}".`
}
