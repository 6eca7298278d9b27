import { join, resolve } from 'node:path'
import type { Membership } from '@paxon/law'
import { asErrno, type Disk, isFileError, type LedgerReading, openReading, ownerIn } from '@paxon/ledger'
import { isName, type Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { decreesInLedger } from './audit/cut-ledgers.ts'
import type { UnreadFile } from './audit/findings.ts'
import { readBook } from './messagebook/book-file.ts'
import type { BookReading } from './messagebook/read-book.ts'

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

/** The membership as of a ledger's last passed decree. */
export interface LedgerRoll extends Membership {
  readonly decree: number
}

/**
 * Computes the membership from a ledger's last snapshot and the decrees after it.
 * @returns null if the ledger has no founding, or was truncated and has no readable snapshot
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

/** Suggests a priest's subfolder, in case the user named the island's folder instead. Skips unreadable subfolders. */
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

/**
 * If the folder holds backups, returns advice to name one of them. The newest is not picked automatically, since it may
 * already contain the mistake that the user wants to undo.
 */
function hintAtBackup(disk: Disk, folder: string): string | null {
  const name = look(folder, null, () => disk.list(resolve(folder)))?.find((each) => each.endsWith('.backup'))
  return name === undefined
    ? null
    : `name the folder of a priest, or give "parliament export" one backup, such as ${join(folder, name)}`
}

/**
 * Runs `read`, returning `nothing` if the path is a file rather than a folder.
 * @throws ParliamentError USAGE for other file system errors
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

/** A priest's folder that holds a copy of another priest's ledger. */
export interface LedgerCopy {
  readonly folder: Name
  readonly of: Name
}

/** Lists the priests of an island whose folder holds their own ledger. */
export const ledgersIn = (disk: Disk, dir: string): Name[] =>
  ledgerFoldersIn(disk, dir).filter((name) => copiedFrom(disk, dir, name) === null)

export const copiesIn = (disk: Disk, dir: string): LedgerCopy[] =>
  ledgerFoldersIn(disk, dir).flatMap((folder) => {
    const of = copiedFrom(disk, dir, folder)
    return of === null ? [] : [{ folder, of }]
  })

/**
 * Returns the priest whose ledger was copied into `folder`; null if it is the folder's own, or its owner is unknown.
 */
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

/**
 * Lists the subfolders of `dir` that are valid priest names.
 *
 * @throws ParliamentError USAGE if `dir` cannot be read
 */
export const priestFoldersIn = (disk: Disk, dir: string): Name[] =>
  (look(dir, null, () => disk.list(dir)) ?? []).filter(isName)
