import { statSync } from 'node:fs'
import type { Restored } from '@paxon/god'
import { KeyValueLaw } from '@paxon/law'
import { shellWord } from '@paxon/wire'

/**
 * Says how an island that was written is started.
 * @param lawFile the module of its law; null where nobody has named it
 */
export function howToStart(
  { decree, law }: Pick<Restored, 'decree' | 'law'>,
  dir: string,
  lawFile: string | null,
): string {
  const lawFlag = law.name === KeyValueLaw.NAME ? '' : ` --law ${lawFile === null ? 'FILE' : shellWord(lawFile)}`
  return `Its decrees have numbers above ${decree}. Start it with "parliament up --dir ${shellWord(dir)}${lawFlag}".${ownerAdvice(dir)}`
}

/** A folder that was there keeps its owner, who cannot write the files that another user has made in it. */
function ownerAdvice(dir: string): string {
  const folder = statSync(dir, { throwIfNoEntry: false })
  if (folder === undefined || folder.uid === 0 || folder.uid === process.geteuid?.()) return ''
  const chown = `chown -R ${folder.uid}:${folder.gid} ${shellWord(dir.replace(/\/?$/, '/'))}`
  return ` If the priests run as the owner of that folder, first run "${chown}".`
}
