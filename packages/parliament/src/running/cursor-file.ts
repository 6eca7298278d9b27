import { existsSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { decodeUtf8 } from '@paxon/law'
import { ParliamentError, placeOf } from '@paxon/wire'
import { behindLinks, REPLACED_FILE_ADVICE } from '../input/behind-links.ts'
import { fileBytes, shownPath } from '../input/value-parsers.ts'

const CURSOR_FILE_BYTES = 1024

/** The file in which `watch` stores its cursor. */
export class CursorFile {
  /** Null while the file is missing or empty. */
  cursor: string | null
  private readonly path: string

  /** Reads the file and writes it back, so that an unwritable folder is reported before any command runs. */
  constructor(path: string) {
    this.path = path
    if (existsSync(path) && !statSync(path).isFile())
      throw new ParliamentError('USAGE', `--cursor-file ${shownPath(path)} is not a regular file`)
    const text = this.using(() => (existsSync(path) ? decodeUtf8(fileBytes(path, CURSOR_FILE_BYTES))?.trim() : ''))
    if (text === undefined || (text !== '' && placeOf(text) === null))
      throw new ParliamentError(
        'USAGE',
        `--cursor-file ${shownPath(path)} has something other than a cursor in UTF-8: name another file, or delete it to begin with the state`,
      )
    this.cursor = text || null
    this.write(text)
  }

  store(cursor: string): void {
    if (cursor !== this.cursor) this.write(cursor)
    this.cursor = cursor
  }

  /** Replaces the file atomically: after a crash it has the old cursor or the new one. */
  private write(text: string): void {
    this.using(() => {
      const path = behindLinks(this.path)
      writeFileSync(`${path}.new`, `${text}\n`, { flush: true })
      renameSync(`${path}.new`, path)
    })
  }

  private using<T>(use: () => T): T {
    try {
      return use()
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException
      const advice = ['EBUSY', 'EROFS', 'EACCES'].includes(code ?? '') ? `. ${REPLACED_FILE_ADVICE}` : ''
      throw new ParliamentError(
        'USAGE',
        `--cursor-file ${shownPath(this.path)} cannot be used: ${message}${advice}`,
        'none',
        { cause },
      )
    }
  }
}
