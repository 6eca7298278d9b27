import * as fs from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { restore } from '@paxon/god'
import { NodeDisk, predecessorsIn } from '@paxon/ledger'
import { nameOf } from '@paxon/synod'
import { DEADLINE_MS, eventually } from '../../../../testing/eventually.js'
import { backupOf, PARLIAMENT } from '../../../../testing/god/backups.ts'
import { run } from '../../src/index.ts'
import { tlsFilesFrom } from '../../src/reloading/certificates.ts'
import { adoptFolder } from '../../src/serving/adopt.ts'
import { found } from '../../src/serving/found.ts'
import { ISLAND_SECRET } from '../../src/settings/island-secret.ts'
import { accessWith } from '../../src/survey/ask-all-priests.ts'
import { machines, stopAll } from './machines.ts'

/** `adopt`, and the backups around a restore, over real sockets and disks. Commands and priests run in this process. */

/** Called before each copy, rename and removal, so that a test can make it fail. */
let mockBeforeChange: ((paths: string) => void) | undefined
jest.mock('node:fs', () => {
  const real = jest.requireActual('node:fs')
  const watched =
    (name: string) =>
    (...args: unknown[]) => {
      mockBeforeChange?.(args.join(' '))
      return real[name](...args)
    }
  return {
    ...real,
    copyFileSync: watched('copyFileSync'),
    renameSync: watched('renameSync'),
    rmSync: watched('rmSync'),
  }
})

async function failing(code: string, when: (paths: string) => boolean, action: () => Promise<string>) {
  mockBeforeChange = (paths) => {
    if (when(paths)) throw Object.assign(new Error(code), { code, errno: -1, syscall: 'rename' })
  }
  return action().finally(() => {
    mockBeforeChange = undefined
  })
}

const NAMES = ['alpha', 'beta', 'gamma', 'delta']
const WAIT = { deadlineMs: DEADLINE_MS }

/** Machines with empty disks, and what an operator does there. */
async function desk(count: number) {
  const { folder, charter, hostOf, portOf, start } = await machines(count)
  const at = (...path: string[]) => join(folder, ...path)
  for (const disk of [...NAMES, 'other-disk']) fs.mkdirSync(at(disk))
  const [ports, priests] = [NAMES.map(portOf), NAMES.slice(0, count)]
  const command = async (...words: string[]) => {
    const spies = [process.stdout, process.stderr].map((stream) => jest.spyOn(stream, 'write').mockReturnValue(true))
    try {
      const code = await run([...words, '--charter', charter])
      return `${code}: ${spies.flatMap(({ mock }) => mock.calls.map(([text]) => text)).join('')}`
    } finally {
      jest.restoreAllMocks()
      process.exitCode = 0
    }
  }
  return {
    at,
    ports,
    charter,
    command,
    copy: (from: string, to: string) => fs.cpSync(at(from), at(to), { recursive: true }),
    remove: (path: string) => fs.rmSync(at(path), { recursive: true }),
    restoreTo: (dir: string, ms = 1.7e12) => restore({ file: backupOf(), dir: at(dir), priests, unixMs: () => ms }),
    adopt: (name: string, from: string, dir = name) =>
      command('adopt', at(from), '--host', hostOf(name), '--dir', at(dir)),
    start: (name: string, dir = name) => start(name, { dir: at(dir) }),
    startWith: (name: string, dir: string, options: object) => start(name, { dir: at(dir), ...options }),
  }
}

test('it moves the old folder aside, uses up its copy, and takes none that has run on this disk', async () => {
  const { at, copy, remove, restoreTo, adopt, start } = await desk(1)
  await restoreTo('restored')
  copy('restored', 'spare')
  copy('restored', 'interrupted')
  expect(await adopt('alpha', 'restored', 'mistyped')).toMatch(/^2.*does not exist/)
  expect(await adopt('alpha', 'interrupted')).toMatch(/^0/)
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  expect(await adopt('alpha', 'restored')).toMatch(/^2.*used up.*already has(?!.*empty folder)/)
  await (await start('alpha')).citizen.put('shape', 'round', WAIT)
  expect(await adopt('alpha', 'restored')).toMatch(/^2.*used up.*lost disk/)
  await restoreTo('restored', 1.8e12)
  expect(await adopt('alpha', 'restored')).toMatch(/^2.*is running/)
  expect(await adopt('alpha', 'restored', 'other-disk')).toMatch(/^2.*still runs/)
  await stopAll()
  expect(await adopt('alpha', 'spare')).toMatch(/^2.*already run/)
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  expect(await adopt('alpha', 'spare')).toMatch(/^2.*already run in \S+alpha\.old-/)
  for (const name of fs.readdirSync(at('alpha'))) if (name !== 'alpha') remove(`alpha/${name}`)
  expect(await adopt('alpha', 'spare')).toMatch(/^2.*higher decree numbers.*--above \d+/)
  expect((await (await start('alpha')).citizen.get('shape', WAIT)).value).toBe('value of shape')
})

test('a restore on a clock that is behind the last one needs the --above that adopt suggests', async () => {
  const { at, command, restoreTo, adopt, start } = await desk(1)
  await restoreTo('alpha', 4e12)
  const { version } = await (await start('alpha')).citizen.put('shape', 'round', WAIT)
  await stopAll()
  fs.writeFileSync(at('backup'), backupOf())
  expect(await command('restore', at('backup'), '--dir', at('low'))).toMatch(/^0/)
  const [, above = ''] = /^2.*--above (\d+)/.exec(await adopt('alpha', 'low')) ?? []
  expect(await command('restore', at('backup'), '--dir', at('high'), '--above', above)).toMatch(/^0/)
  expect(await adopt('alpha', 'high')).toMatch(/^0/)
  expect((await (await start('alpha')).citizen.put('shape', 'flat', WAIT)).version).toBeGreaterThan(version)
})

test('it records the parliaments that it replaces, whose priests stop when they return, until that stop is lifted', async () => {
  const { at, restoreTo, adopt, start, startWith } = await desk(3)
  const { parliament: old } = await restoreTo('old', 1.6e12)
  const names = NAMES.slice(0, 3)
  const priests = await Promise.all(names.map((name) => start(name, 'old')))
  for (const { priest } of priests) await priest.ready(WAIT)
  await stopAll()
  fs.renameSync(at('old/alpha'), at('alpha/alpha'))
  const { parliament } = await restore({ file: backupOf(), dir: at('restored'), priests: ['alpha'] })
  expect(predecessorsIn(new NodeDisk(), at('restored/alpha'), parliament)).toEqual([])
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  expect(predecessorsIn(new NodeDisk(), at('alpha/alpha'), parliament)).toEqual([old, PARLIAMENT])

  const [beta, gamma] = await Promise.all([start('beta', 'old'), start('gamma', 'old')])
  await beta.citizen.put('shape', 'round', WAIT)
  await start('alpha')
  for (const { done } of [beta, gamma]) await expect(done).rejects.toThrow(/has been replaced/)
  await expect(startWith('beta', 'old', { resume: true })).rejects.toThrow(parliament)
  const [resumed] = await Promise.all([
    startWith('beta', 'old', { lift: [parliament] }),
    startWith('gamma', 'old', { lift: [parliament] }),
  ])
  expect((await resumed.citizen.get('shape', WAIT)).value).toBe('round')
  await stopAll()
  await (await start('alpha')).ready(WAIT)
  const [again] = await Promise.all([start('beta', 'old'), start('gamma', 'old')])
  expect((await again.citizen.get('shape', WAIT)).value).toBe('round')
})

test('old priests that meet their successor at their start never serve, also while it restarts', async () => {
  const { at, restoreTo, adopt, start } = await desk(3)
  await restoreTo('old', 1.6e12)
  const priests = await Promise.all(NAMES.slice(0, 3).map((name) => start(name, 'old')))
  for (const each of priests) await each.ready(WAIT)
  await stopAll()
  fs.renameSync(at('old/alpha'), at('alpha/alpha'))
  const { parliament } = await restore({ file: backupOf(), dir: at('restored'), priests: ['alpha'] })
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  const alpha = await start('alpha')
  await alpha.ready(WAIT)
  const old = await Promise.all([start('beta', 'old'), start('gamma', 'old')])
  await Promise.all(old.map((each) => expect(each.ready(WAIT)).rejects.toThrow(parliament)))
  await alpha.leave()
  for (const name of ['beta', 'gamma']) await expect(start(name, 'old')).rejects.toThrow(/stopped before.*replaced/)
})

test('an old priest whose own address leads to its successor stays stopped while that one restarts', async () => {
  const { at, restoreTo, adopt, start, startWith } = await desk(1)
  await restoreTo('old', 1.6e12)
  const old = await start('alpha', 'old')
  await old.citizen.put('shape', 'round', WAIT)
  const file = Buffer.concat(await Array.fromAsync(old.citizen.backup(WAIT), (piece) => piece.slice()))
  await stopAll()
  const { parliament } = await restore({ file, dir: at('restored') })
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  await (await start('alpha')).ready(WAIT)
  const lift = { lift: [parliament] }
  await expect(startWith('alpha', 'old', lift)).rejects.toThrow(/another process answers/)
  await expect(start('alpha', 'old')).rejects.toMatchObject({ code: 'USAGE' })
  await stopAll()
  await expect(start('alpha', 'old')).rejects.toThrow(new RegExp(`stopped before.*replaced.*${parliament}`))

  await (await startWith('alpha', 'old', lift)).leave()
  await (await start('alpha')).ready(WAIT)
  await expect(start('alpha', 'old')).rejects.toThrow(/another process answers/)
  await stopAll()
  expect((await (await start('alpha', 'old')).citizen.get('shape', WAIT)).value).toBe('round')
})

test('it leaves the folder of a restore without a charter empty for the next one', async () => {
  const { at, adopt } = await desk(1)
  const options = { file: backupOf(), dir: at('restored'), priests: ['alpha'], secretName: ISLAND_SECRET }
  await restore(options)
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  await expect(restore(options)).resolves.toHaveProperty('parliament')
})

test('it records no predecessor that still has a president, until it is run again after that one has stopped', async () => {
  const { at, copy, restoreTo, start } = await desk(3)
  const { parliament: old } = await restoreTo('old', 1.6e12)
  const [alpha] = await Promise.all([start('alpha', 'old'), start('beta', 'old'), start('gamma', 'old')])
  await alpha.citizen.put('shape', 'round', WAIT)
  copy('old/alpha', 'other-disk/alpha')
  const { parliament } = await restoreTo('restored')
  const me = { name: nameOf('alpha'), host: '127.0.0.1', port: 1, url: 'wss://127.0.0.1:1' }
  const access = accessWith(at('charter/secret'), (await tlsFilesFrom({ 'tls-ca': at('charter/ca.crt') })).tls)
  const clone = { restored: at('restored'), dir: at('other-disk'), me, founders: [], access, answerMs: DEADLINE_MS }
  expect(await adoptFolder(clone)).toMatchObject({ hasSeat: true, oldRunsAt: expect.stringContaining('127.0.0.1') })
  expect(predecessorsIn(new NodeDisk(), at('other-disk/alpha'), parliament)).toEqual([PARLIAMENT])

  await stopAll()
  const { parliament: second } = await restoreTo('second', 1.8e12)
  expect(await adoptFolder({ ...clone, restored: at('second') })).toMatchObject({ oldRunsAt: null })
  expect(predecessorsIn(new NodeDisk(), at('other-disk/alpha'), second)).toEqual([parliament, PARLIAMENT, old])
})

test('on an empty disk it records the parliament of the backup, unless it reaches its president', async () => {
  const { at, restoreTo, start } = await desk(3)
  const { parliament: old } = await restoreTo('old', 1.6e12)
  const [beta] = await Promise.all([start('beta', 'old'), start('gamma', 'old')])
  await beta.citizen.put('shape', 'round', WAIT)
  const file = Buffer.concat(await Array.fromAsync(beta.citizen.backup(WAIT), (piece) => piece.slice()))
  const me = { name: nameOf('alpha'), host: '127.0.0.1', port: 1, url: 'wss://127.0.0.1:1' }
  const access = accessWith(at('charter/secret'), (await tlsFilesFrom({ 'tls-ca': at('charter/ca.crt') })).tls)
  const adoptInto = async (dir: string) => {
    fs.mkdirSync(at(dir))
    const restored = at(`for-${dir}`)
    const { parliament } = await restore({ file, dir: restored, priests: ['alpha'] })
    const { oldRunsAt } = await adoptFolder({ restored, dir: at(dir), me, founders: [], access, answerMs: DEADLINE_MS })
    return [oldRunsAt, predecessorsIn(new NodeDisk(), at(`${dir}/alpha`), parliament)]
  }
  expect(await adoptInto('beside')).toEqual([expect.stringContaining('127.0.0.1'), []])
  await stopAll()
  expect(await adoptInto('afterwards')).toEqual([null, [old]])
})

test('cut off between its two renames, a second call records the predecessor all the same', async () => {
  const { at, restoreTo, adopt, start } = await desk(1)
  const { parliament: old } = await restoreTo('alpha', 1.6e12)
  await (await start('alpha')).citizen.put('shape', 'round', WAIT)
  await stopAll()
  const { parliament } = await restoreTo('restored')
  const call = () => adopt('alpha', 'restored')
  expect(await failing('EIO', (paths) => /alpha\.unfinished \S+\/alpha$/.test(paths), call)).toMatch(/^2.*EIO/)
  expect(await call()).toMatch(/^0/)
  expect(predecessorsIn(new NodeDisk(), at('alpha/alpha'), parliament)).toEqual([old, PARLIAMENT])
})

test('after a lost disk, another priest shows that the copy has run, even one that is alone', async () => {
  const { copy, remove, restoreTo, adopt, start } = await desk(3)
  await restoreTo('restored')
  await restoreTo('second', 1.8e12)
  copy('restored', 'spare')
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  expect(await adopt('beta', 'restored', 'alpha')).toMatch(/^2.*the ledger of alpha/)
  const alpha = await start('alpha')
  expect(await adopt('beta', 'second')).toMatch(/^2.*alpha still runs/)
  for (const name of ['beta', 'gamma']) expect(await adopt(name, 'restored')).toMatch(/^0/)
  await start('beta')
  const { version } = await alpha.citizen.put('shape', 'round', WAIT)
  await eventually('the write at alpha', () => alpha.priest.status().passed >= version)
  await stopAll()
  remove('beta/beta')
  await start('alpha')
  expect(await adopt('beta', 'spare')).toMatch(/^2.*alpha shows.*lost disk/)
  expect(await adopt('delta', 'spare')).toMatch(/^0.*learner/)
  await start('gamma')
  for (const name of ['beta', 'delta'])
    expect((await (await start(name)).citizen.get('shape', WAIT)).value).toBe('round')
})

test('a copy that is cut short, mixed, in the wrong place or has run is refused, and the old folder stays', async () => {
  const { at, copy, restoreTo, adopt, start } = await desk(1)
  await restoreTo('alpha', 1.6e12)
  const before = fs.readdirSync(at('alpha'), { recursive: true })
  const { decree } = await restoreTo('restored')
  copy('alpha', 'mixed')
  for (const to of ['short', 'mixed']) copy('restored', to)
  fs.truncateSync(at(`short/alpha/snapshots/${decree}.snapshot`), 4_100)
  for (const from of ['short', 'mixed']) expect(await adopt('alpha', from)).toMatch(/^2.*damaged/)
  expect(await adopt('alpha', 'alpha')).toMatch(/^2.*overlaps/)
  await start('alpha', 'restored')
  await stopAll()
  expect(await adopt('alpha', 'restored')).toMatch(/^2.*has run/)
  expect(fs.readdirSync(at('alpha'), { recursive: true })).toEqual(before)
})

test('a copy with a seat for none of the founders is refused, and stays', async () => {
  const { at, adopt } = await desk(1)
  await restore({ file: backupOf(), dir: at('restored'), priests: ['other'] })
  for (const name of ['alpha', 'delta']) expect(await adopt(name, 'restored')).toMatch(/^2.*other.*alpha.*--charter/)
  expect(fs.existsSync(at('restored/other/ledger'))).toBe(true)
})

test.each([
  ['alpha', 'folder'],
  ['alpha', 'link'],
  ['delta', 'link'],
])('cut off at any rename or removal, a second call finishes for %s with a %s', async (name, kind) => {
  const { at, copy, remove, adopt } = await desk(1)
  const { parliament, decree } = await restore({ file: backupOf(), dir: at('whole'), priests: ['alpha', 'beta'] })
  // Alpha is on the same machine, so its folder would be kept for it.
  if (name === 'delta') remove('whole/alpha')
  for (let step = 0; ; step++) {
    const [from, dir] = [`copy${step}`, `dir${step}`]
    const disk = kind === 'link' ? `disk${step}` : dir
    copy('whole', from)
    for (const path of [at(dir), at(disk, name, 'earlier')]) fs.mkdirSync(path, { recursive: true })
    if (kind === 'link') fs.symlinkSync(join('..', disk, name), at(dir, name))
    if (process.geteuid?.() === 0) fs.chownSync(at(disk, name), 1000, 1000)
    const { uid } = fs.statSync(at(disk, name))
    let left = step
    await failing(
      'EIO',
      () => left-- <= 0,
      () => adopt(name, from, dir),
    )
    if (!fs.existsSync(at(from, 'island.json'))) return expect(step).toBeGreaterThan(4)
    expect(await adopt(name, from, dir)).toMatch(new RegExp(`^0.*${parliament}`))
    expect(fs.readdirSync(at(from)).filter((file) => file !== '.gitignore')).toEqual([])
    expect(fs.existsSync(at(dir, name, `snapshots/${decree}.snapshot`))).toBe(name === 'alpha')
    expect(fs.readdirSync(at(disk)).sort()).toEqual([name, expect.stringContaining('.old-')])
    expect(fs.statSync(at(dir, name)).uid).toBe(uid)
  }
})

test('the rest of a copy does not pass for adopted beside another ledger, or one that has run', async () => {
  const { at, copy, remove, restoreTo, adopt, start } = await desk(1)
  await restoreTo('alpha', 1.6e12)
  await restoreTo('restored')
  copy('restored', 'rest')
  remove('rest/alpha')
  fs.mkdirSync(at('delta/delta/ledger'), { recursive: true })
  for (const name of ['alpha', 'delta']) expect(await adopt(name, 'rest')).toMatch(/^2.*no restored folder/)
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  await start('alpha')
  await stopAll()
  expect(await adopt('alpha', 'rest')).toMatch(/^2.*no restored folder/)
})

test('a link to a missing disk and a mount point are refused with their cause', async () => {
  const { at, restoreTo, adopt } = await desk(1)
  await restoreTo('restored')
  fs.symlinkSync(at('other-disk/alpha'), at('alpha/alpha'))
  expect(await adopt('alpha', 'restored')).toMatch(/^2.*is a link to.*other-disk/)
  expect(fs.readdirSync(at('other-disk'))).toEqual([])
  const isOwn = (paths: string) => paths.split(' ').some((path) => path.endsWith('other-disk/alpha'))
  for (const folder of ['alpha', 'alpha/earlier']) {
    fs.mkdirSync(at('other-disk', folder))
    expect(await failing('EBUSY', isOwn, () => adopt('alpha', 'restored'))).toMatch(/^2.*is a mount point/)
  }
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
})

test('--if-older backs up after the first data, when the last backup is old, cut short or from the future, and after a restore', async () => {
  const { at, charter, command, adopt, start } = await desk(1)
  const backUp = (...more: string[]) =>
    command('backup', '--to', at('backups'), '--keep', '7', '--if-older', '1d', ...more)
  const { citizen } = await start('alpha')
  expect(await backUp('--deadline', '100ms')).toMatch(/^1.*no backup can be made/)
  await found({ charter, ...WAIT })
  expect(await backUp('--json')).toMatch(/^0.*skipped.*no data/)
  await citizen.put('shape', 'round', WAIT)
  for (const year of [2001, 2999, null]) {
    const { file } = JSON.parse((await backUp('--json')).slice(3))
    expect(await backUp('--json')).toMatch(/^0.*skipped.*the last one/)
    if (year !== null) fs.renameSync(file, file.replace(/\d{4}(?=\d{4}T\d{6}\.)/, year))
    else fs.truncateSync(file, fs.statSync(file).size - 1)
  }
  expect(await backUp()).toMatch(/^0.*is cut short.*backed up/s)
  await stopAll()
  expect(await command('restore', at('backups'), '--dir', at('restored'))).toMatch(/^0.* 1 key\./)
  expect(await adopt('alpha', 'restored')).toMatch(/^0/)
  await start('alpha')
  expect(await backUp()).toMatch(/^0: backed up/)
})

test('restore and refound warn if the charter names other priests than the old roll', async () => {
  const { at, command } = await desk(2)
  fs.writeFileSync(at('file'), backupOf())
  expect(await command('restore', at('file'), '--dir', at('one'))).toMatch(/warning.*alpha, beta, gamma.*config\.json/)
  expect(await command('refound', at('one/alpha'), '--dir', at('two'))).toMatch(/^0(?!.*warning)/s)
  await restore({ file: backupOf(), dir: at('old'), priests: ['alpha', 'delta'] })
  expect(await command('refound', at('old/alpha'), '--dir', at('three'))).toMatch(/warning.*alpha, delta/)
})

test('it names a priest that could not be asked, also if the attempt failed at once', async () => {
  const { ports, restoreTo, adopt } = await desk(3)
  await restoreTo('restored')
  const broken = createServer((socket) => socket.destroy()).listen(ports[1], '127.0.0.1')
  const said = await adopt('alpha', 'restored').finally(() => broken.close())
  expect(said).toMatch(/^0.*beta/s)
  expect(said).not.toContain('gamma')
})

test('a disk that fills during the copy is named as the cause, and the call can be repeated', async () => {
  const { at, restoreTo, adopt } = await desk(1)
  await restoreTo('restored')
  const call = () => adopt('alpha', 'restored')
  expect(await failing('ENOSPC', (paths) => paths.endsWith('.snapshot'), call)).toMatch(/^2.*ENOSPC/)
  expect(fs.existsSync(at('alpha/alpha.unfinished'))).toBe(false)
  expect(await call()).toMatch(/^0/)
})
