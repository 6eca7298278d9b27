import { join, resolve } from 'node:path'
import type { Membership } from '@paxon/law'
import { asErrno, type Disk, isFileError, type LedgerReading, openReading, ownerIn } from '@paxon/ledger'
import { isName, type Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { decreesInLedger } from './audit/cut-ledgers.js'
import type { UnreadFile } from './audit/findings.js'
import { readBook } from './messagebook/book-file.js'
import type { BookReading } from './messagebook/read-book.js'

/**
 * Opens the ledger of a priest, which may be running.
 * @param folder the priest's folder, such as `./island/alpha`
 * @throws ParliamentError USAGE where there is none, or the folder cannot be read
 */
export function openArchive(disk: Disk, folder: string): LedgerReading {
  const path = resolve(folder)
  const reading = look(folder, null, () => openReading(disk, path))
  if (reading !== null) return reading
  const hint =
    hintWithin(disk, folder, (priest) => disk.list(`${priest}/ledger`) !== null) ??
    hintAtBackup(disk, folder) ??
    'name the folder of a priest, such as ./island/alpha'
  throw new ParliamentError('USAGE', `there is no ledger in ${folder}: ${hint}`)
}

/** Who has a seat as of the last decree that a ledger holds as passed. */
export interface LedgerRoll extends Membership {
  readonly decree: number
}

/**
 * Reads the last snapshot of a ledger and the decrees after it.
 * @returns null where the ledger has no founding, or was cut and has no snapshot that can be read
 */
export function rollIn(disk: Disk, folder: string, reading: LedgerReading): LedgerRoll | null {
  const decrees = look(folder, null, () => decreesInLedger(disk, resolve(folder), reading))
  return decrees && { decree: decrees.last, ...decrees.membership }
}

/**
 * Opens the messagebook of a priest, which may be running.
 * @param folder the priest's folder, such as `./island/alpha`
 * @throws ParliamentError USAGE where there is none, or it cannot be read
 */
export function openBook(disk: Disk, folder: string): BookReading {
  const book = look(folder, null, () => readBook(disk, resolve(folder)))
  if (book !== null) return book
  const hint =
    hintWithin(disk, folder, (priest) => readBook(disk, priest) !== null) ??
    'a priest keeps one that was started with --messagebook (also of `up`)'
  throw new ParliamentError('USAGE', `there is no messagebook in ${folder}: ${hint}`)
}

/**
 * Somebody may have named the folder of an island instead of a priest's. Folders in it that cannot be read are skipped.
 */
function hintWithin(disk: Disk, folder: string, isIn: (priest: string) => boolean): string | null {
  const path = resolve(folder)
  const names = look(folder, [], () => disk.list(path)) ?? []
  const inside = names.find((name) => {
    try {
      return isIn(`${path}/${name}`)
    } catch {
      return false
    }
  })
  return inside === undefined ? null : `there is one in ${join(folder, inside)}`
}

/** The user has to choose among the backups of a folder, since the newest may be from after a mistake. */
function hintAtBackup(disk: Disk, folder: string): string | null {
  const name = look(folder, null, () => disk.list(resolve(folder)))?.find((each) => each.endsWith('.backup'))
  return name === undefined
    ? null
    : `name the folder of a priest, or give "parliament export" one backup, such as ${join(folder, name)}`
}

/**
 * Looks into a folder. Where the path leads to a file instead, there is nothing either.
 * @throws ParliamentError USAGE where the system does not let us read it
 */
export function look<T, N>(folder: string, nothing: N, read: () => T): T | N {
  try {
    return read()
  } catch (error) {
    if (!isFileError(error)) throw error
    const { code, message } = asErrno(error)
    if (code === 'ENOTDIR') return nothing
    throw new ParliamentError('USAGE', `${folder} cannot be read (${message}): see who owns it, and what lies in it`)
  }
}

/** A folder of an island whose ledger belongs to another priest than its name says: somebody copied it there. */
export interface LedgerCopy {
  readonly folder: Name
  readonly of: Name
}

/** The priests of an island that have a ledger in the folder of their name. */
export const ledgersIn = (disk: Disk, dir: string): Name[] =>
  ledgerFoldersIn(disk, dir).filter((name) => copiedFrom(disk, dir, name) === null)

export const copiesIn = (disk: Disk, dir: string): LedgerCopy[] =>
  ledgerFoldersIn(disk, dir).flatMap((folder) => {
    const of = copiedFrom(disk, dir, folder)
    return of === null ? [] : [{ folder, of }]
  })

/** Whose ledger was copied into a folder; null where it is the folder's own, or where that cannot be told. */
export function copiedFrom(disk: Disk, dir: string, folder: Name): Name | null {
  const owner = ownerIn(disk, `${dir}/${folder}`)
  return owner === folder ? null : owner
}

const ledgerFoldersIn = (disk: Disk, dir: string): Name[] =>
  priestFoldersIn(disk, dir).filter((name) => {
    try {
      return disk.list(`${dir}/${name}/ledger`) !== null
    } catch {
      return false
    }
  })

/** The ledgers of an island whose folders cannot be read. */
export const refusedLedgersIn = (disk: Disk, dir: string): UnreadFile[] =>
  priestFoldersIn(disk, dir).flatMap((name) => {
    try {
      disk.list(`${dir}/${name}/ledger`)
      return []
    } catch (error) {
      return [{ file: `${name}/ledger`, why: asErrno(error).message }]
    }
  })

/** The folders of an island that have the name of a priest. @throws ParliamentError USAGE where it cannot be read */
export const priestFoldersIn = (disk: Disk, dir: string): Name[] =>
  (look(dir, null, () => disk.list(dir)) ?? []).filter(isName)
