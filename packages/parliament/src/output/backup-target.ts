import { randomBytes } from 'node:crypto'
import { createReadStream, existsSync, fsyncSync, type Stats } from 'node:fs'
import { type FileHandle, open, rename, rm, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { pipeline } from 'node:stream'
import { createGunzip, createGzip } from 'node:zlib'
import { asErrno, BackupCheck, type BackupHead, isDiskFullError, isFileError, syncNames } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { behindLinks, REPLACED_FILE_ADVICE } from '../input/behind-links.ts'

/**
 * Replaces `file` atomically: writes a temporary file beside it, fsyncs, verifies and renames it. So `file` is always a
 * complete backup, the previous or the new one. A name that ends in `.gz` is compressed.
 * @throws ParliamentError USAGE, before reading `pieces`, if the file cannot be created, and afterwards if it has the
 * backup of an unrelated parliament; else DISK_FULL or LEDGER_FAILED
 */
export async function writeBackupFile(file: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
  const isZipped = /\.gz$/i.test(file)
  const { path, unfinished, handle, before } = await openBeside(file)
  try {
    try {
      if (before !== null) await takeOver(handle, before)
      // Under Yarn's Plug'n'Play, `writeFile` takes no iterable, and a `FileHandle` has no `sync`.
      for await (const piece of isZipped ? pipeline(pieces, createGzip(), ignore) : pieces)
        await handle.writeFile(piece)
      fsyncSync(handle.fd)
    } finally {
      await handle.close()
    }
    const { parliament } = await checkBackupFile(unfinished, isZipped)
    await refuseUnrelated(file, parliament)
    await rename(unfinished, path)
  } catch (error) {
    await rm(unfinished, { force: true }).catch(ignore)
    throw error instanceof RangeError || isFileError(error) ? notWritten(file, error) : error
  }
  try {
    // Windows cannot sync a folder.
    if (process.platform !== 'win32') syncNames(dirname(path))
  } catch (error) {
    const why = `${file} was written, but its folder cannot be synced (${asErrno(error).code}): write it to another disk`
    throw new ParliamentError('LEDGER_FAILED', why, 'unknown')
  }
}

/**
 * Protects the backup of another parliament, unless this one was made from its state. If a disk is lost and `up` founds
 * an empty parliament, the next scheduled backup would otherwise replace the only copy of the data.
 */
async function refuseUnrelated(file: string, parliament: string): Promise<void> {
  if (!existsSync(file)) return
  const { BackupSource, comesFrom } = await import('@paxon/god')
  const source = new BackupSource(file)
  const old = await source
    .parliament()
    .catch((error) => {
      const why = `${file} was not changed, since it cannot be read (${asErrno(error).code}), and may be the only backup of another parliament: let this user read it, or move it away`
      throw new ParliamentError('USAGE', why)
    })
    .finally(() => source.close())
  if (old === null || old === parliament || comesFrom(parliament, old)) return
  throw new ParliamentError(
    'USAGE',
    `${file} was not changed, since it has a backup of parliament ${old}, and this one, ${parliament}, was not restored from that. If you have lost those data, restore them from that file. Otherwise move it away, or give --to another name`,
  )
}

/** Ignores an error. It suits `pipeline`, whose errors also reach whoever reads the resulting stream. */
const ignore = (): void => {}

async function openBeside(file: string) {
  try {
    const before = await stat(file).catch((error) => (asErrno(error).code === 'ENOENT' ? null : Promise.reject(error)))
    if (before?.isFile() === false || /[/\\]$/.test(file))
      throw new ParliamentError(
        'USAGE',
        `${file} is not a regular file: give --to the name of one, add --keep for a folder, or write to stdout`,
      )
    const path = behindLinks(file)
    // The random suffix keeps concurrent commands from writing to the same temporary file.
    const unfinished = `${path}.${randomBytes(4).toString('hex')}.unfinished`
    return { path, unfinished, before, handle: await open(unfinished, 'wx', 0o600) }
  } catch (error) {
    if (!isFileError(error)) throw error
    const why = `${file} cannot be written (${asErrno(error).code}): name a file in a folder that exists and that you may write`
    throw new ParliamentError('USAGE', why)
  }
}

/**
 * Copies the previous backup's owner, group and mode as far as permitted, so that the same users can read the new one.
 */
async function takeOver(handle: FileHandle, { uid, gid, mode }: Stats): Promise<void> {
  const hasGroup = await handle.chown(uid, gid).then(
    () => true,
    () =>
      handle.chown(-1, gid).then(
        () => true,
        () => false,
      ),
  )
  await handle.chmod(mode & (hasGroup ? 0o777 : 0o707)).catch(ignore)
}

function notWritten(file: string, error: unknown): ParliamentError {
  const { code, message } = asErrno(error)
  const isFull = isDiskFullError(error) || code === 'EFBIG'
  return new ParliamentError(
    isFull ? 'DISK_FULL' : 'LEDGER_FAILED',
    `the backup cannot be written to ${file} (${error instanceof RangeError ? 'it is read back with other bytes' : message}), and that file was not changed: ${isFull ? 'make room there' : code === 'EBUSY' ? REPLACED_FILE_ADVICE : 'write it to another disk'}`,
    'none',
  )
}

/** Verifies a backup file. @throws RangeError if it is incomplete or corrupt; also file system and zlib errors */
export async function checkBackupFile(file: string, isZipped: boolean): Promise<BackupHead> {
  const [check, written] = [new BackupCheck(), createReadStream(file)]
  for await (const piece of isZipped ? pipeline(written, createGunzip(), ignore) : written) check.add(piece)
  return check.finish()
}
