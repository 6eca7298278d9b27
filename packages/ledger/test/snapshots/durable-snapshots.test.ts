import type { Ledger } from '../../src/index.ts'
import {
  CUT_FORMAT,
  digestOf,
  FOUNDING,
  finishSnapshot,
  lawAt,
  Machine,
  readDigest,
  receiveAgreed,
  SNAPSHOTS,
} from '../kit.ts'

/** A snapshot that was durable may be the last from which a paused law can start. No disk error may take it away. */

const ioError = () => Object.assign(new Error('i/o error'), { code: 'EIO' })

/** A ledger with the durable snapshot 7, which is not agreed yet. */
function saved(): { machine: Machine; ledger: Ledger } {
  const machine = new Machine()
  machine.format = CUT_FORMAT
  const ledger = machine.open()
  machine.write(ledger, { type: 'Founded', founding: FOUNDING })
  finishSnapshot(machine, ledger.snapshots.write(7), lawAt(7))
  return { machine, ledger }
}

function expectKept(machine: Machine): void {
  machine.kill()
  expect(readDigest(machine, machine.open(), 7)).toBe(digestOf(lawAt(7)))
}

/** Holds back the next fsync of the folder of snapshots, until the returned function lets it fail. */
function holdFolderSync({ disk }: Machine): () => void {
  const syncFolder = disk.syncFolder.bind(disk)
  let fail: (() => void) | null = null
  disk.syncFolder = (folder, done) => {
    if (folder !== SNAPSHOTS || fail !== null) return syncFolder(folder, done)
    fail = () => done(ioError())
  }
  return () => {
    if (fail === null) throw new Error('no fsync has begun')
    fail()
  }
}

const failNextRename = ({ disk }: Machine) =>
  jest.spyOn(disk, 'rename').mockImplementationOnce(() => {
    throw ioError()
  })

test('an agreement that fails after the ledger was abandoned leaves the reopened ledger its snapshot', () => {
  const { machine, ledger } = saved()
  const failSync = holdFolderSync(machine)
  ledger.snapshots.agree(7)
  ledger.abandon()
  machine.queue.run()
  const again = machine.open()
  expect(again).toMatchObject({ keptFrom: 8, opened: { snapshot: { number: 7 } } })
  failSync()
  const digest = readDigest(machine, again, 7)
  machine.kill()
  const { lacksSnapshot } = machine.open().opened
  expect({ digest, lacksSnapshot }).toEqual({ digest: digestOf(lawAt(7)), lacksSnapshot: false })
})

test('a saved snapshot is kept if the rename of its agreement fails', () => {
  const { machine, ledger } = saved()
  failNextRename(machine)
  ledger.snapshots.agree(7)
  machine.queue.run()
  expectKept(machine)
})

test('a saved snapshot is kept if it cannot get its old name back', () => {
  const { machine, ledger } = saved()
  machine.disk.failNextSync()
  ledger.snapshots.agree(7)
  failNextRename(machine)
  machine.queue.run()
  expectKept(machine)
})

test.each(['rename', 'fsync'])('a saved snapshot is kept if the %s of a received copy fails', (step) => {
  const { machine, ledger } = saved()
  const failSync = step === 'fsync' ? holdFolderSync(machine) : void failNextRename(machine)
  expect(receiveAgreed(machine, ledger, 7)).toBeNull()
  failSync?.()
  machine.queue.run()
  expectKept(machine)
})

test("a priest's own agreed snapshot is kept if a start that would go on from it cannot sync its folder", () => {
  const { machine, ledger } = saved()
  ledger.snapshots.agree(7)
  machine.queue.run()
  machine.crash()
  machine.disk.failNextSync()
  expect(machine.tryOpen()).toMatchObject({ ok: false })
  expectKept(machine)
})

test.each(['fails', 'is abandoned'])('a saved snapshot is kept if saving it again %s at the last step', (how) => {
  const { machine, ledger } = saved()
  const syncFolder = machine.disk.syncFolder.bind(machine.disk)
  const writer = ledger.snapshots.write(7)
  const sync = jest.spyOn(machine.disk, 'syncFolder').mockImplementationOnce((folder, done) => {
    if (how === 'is abandoned') writer.abandon()
    syncFolder(folder, (error) => done(how === 'fails' ? ioError() : error))
  })
  finishSnapshot(machine, writer, lawAt(7))
  expect(sync).toHaveBeenCalledTimes(1)
  expect(readDigest(machine, ledger, 7)).toBe(digestOf(lawAt(7)))
  expectKept(machine)
})

test('a saved snapshot is not read under its old digest once another state has replaced its file', () => {
  const { machine, ledger } = saved()
  const failSync = holdFolderSync(machine)
  finishSnapshot(machine, ledger.snapshots.write(7), lawAt(8))
  failSync()
  machine.queue.run()
  expect(ledger.snapshots.all).toEqual([])
})

test('a snapshot that cannot get its old name back is no longer listed', () => {
  const { machine, ledger } = saved()
  machine.disk.failNextSync()
  ledger.snapshots.agree(7)
  failNextRename(machine)
  machine.queue.run()
  expect(ledger.snapshots.all).toEqual([])
})

test('a received copy replaces the saved snapshot', () => {
  const { machine, ledger } = saved()
  receiveAgreed(machine, ledger, 7)
  expect(machine.disk.list(SNAPSHOTS)).toEqual(['7.snapshot'])
})

test('a received copy whose name is not durable does not stay beside the saved snapshot', () => {
  const { machine, ledger } = saved()
  const failSync = holdFolderSync(machine)
  receiveAgreed(machine, ledger, 7)
  failSync()
  machine.queue.run()
  expect(machine.disk.list(SNAPSHOTS)).toEqual(['7.saved'])
})

test('a snapshot that is agreed while a received copy of it fails keeps its file', () => {
  const { machine, ledger } = saved()
  const failSync = holdFolderSync(machine)
  receiveAgreed(machine, ledger, 7)
  ledger.snapshots.agree(7)
  failSync()
  machine.queue.run()
  expect(ledger.snapshots.all).toMatchObject([{ number: 7, agreed: true }])
  expectKept(machine)
})

test('a saved snapshot is kept if another of its number cannot be renamed', () => {
  const { machine, ledger } = saved()
  const rename = failNextRename(machine)
  expect(finishSnapshot(machine, ledger.snapshots.write(7), lawAt(8))).toBeNull()
  expect(rename).toHaveBeenCalledTimes(1)
  expect(machine.disk.list(SNAPSHOTS)).toContain('7.saved')
  expectKept(machine)
})
