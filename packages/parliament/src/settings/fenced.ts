import type { WriteOptions } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import { flag, type Setting } from '../input/settings.ts'

/** `--fenced` of every command that writes keys. */
export const fenced: Setting<boolean> = {
  ...flag('inside "parliament lock NAME -- COMMAND": write only while that lock is still held'),
  isFlagOnly: 'strictly',
}

/** Returns the lock for `--fenced`, from the variables that `lock` has set. @throws ParliamentError USAGE */
export function lockOf(values: { readonly fenced: boolean }): WriteOptions['lock'] {
  if (!values.fenced) return undefined
  const { PARLIAMENT_LOCK: name, PARLIAMENT_TOKEN: token = '' } = process.env
  if (name && /^[1-9]\d*$/.test(token) && Number.isSafeInteger(Number(token))) return { name, token: Number(token) }
  throw new ParliamentError(
    'USAGE',
    'nothing was written, since --fenced needs PARLIAMENT_LOCK and PARLIAMENT_TOKEN: run this inside "parliament lock NAME -- COMMAND", which sets them',
  )
}
