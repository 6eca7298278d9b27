import { birthOf } from '@paxon/synod'
import type { SnapshotInfo, SnapshotWriter } from '../../src/index.js'
import { ALPHA, bytesOf, learnt, passedTo, Queue, textOf } from '../kit.js'
import { MemoryLedger } from '../memory-ledger.js'

/** A ledger in memory that holds ten decrees. */
function ledgerOfTen(): { ledger: MemoryLedger; queue: Queue } {
  const queue = new Queue()
  const me = { name: ALPHA, incarnation: 1, birth: birthOf('00000000000000b1') }
  const ledger = new MemoryLedger({ me, later: queue.later, now: () => 0 })
  ledger.append([learnt(1, ...'abcdefghij'), passedTo(10)])
  ledger.flush()
  queue.run()
  return { ledger, queue }
}

function finish(queue: Queue, writer: SnapshotWriter, text: string): SnapshotInfo | null {
  let found: SnapshotInfo | null = null
  writer.write(bytesOf(text), () =>
    writer.finish((info) => {
      found = info
    }),
  )
  queue.run()
  return found
}

test('a snapshot that a majority shares can be read in pieces', () => {
  const { ledger, queue } = ledgerOfTen()
  const { snapshots } = ledger
  expect(finish(queue, snapshots.write(4), 'state')).toMatchObject({ number: 4, bytes: 5, agreed: false })
  snapshots.agree(4)
  expect(snapshots.all).toMatchObject([{ number: 4, agreed: true }])
  let read = ''
  snapshots.read(4, 2, 2, (bytes) => {
    read = textOf(bytes ?? bytesOf('nothing'))
  })
  queue.run()
  expect(read).toBe('at')
})

test('decrees go up to the older of two agreed snapshots, and reading them says that they were cut', () => {
  const { ledger, queue } = ledgerOfTen()
  for (const number of [4, 7]) {
    finish(queue, ledger.snapshots.write(number), `state ${number}`)
    ledger.cut(8)
    expect(ledger.keptFrom).toBe(1)
    ledger.snapshots.agree(number)
  }
  ledger.cut(8)
  expect(ledger.keptFrom).toBe(5)
  const answers: unknown[] = []
  for (const after of [3, 4])
    ledger.read(after, 2, ({ decrees }, error) => answers.push([decrees.length, error?.isCut]))
  queue.run()
  expect(answers).toEqual([
    [0, true],
    [2, undefined],
  ])
})

test('a received snapshot goes on where it was left, and a wrong one is refused', () => {
  const { ledger, queue } = ledgerOfTen()
  finish(queue, ledger.snapshots.write(4), 'the state')
  const promised = { number: 20, digest: ledger.snapshots.all[0]?.digest ?? '', bytes: 9 }
  const first = ledger.snapshots.receive(promised)
  first.write(bytesOf('the '), () => first.abandon())
  queue.run()
  const second = ledger.snapshots.receive(promised)
  expect(second.offset).toBe(4)
  expect(finish(queue, second, 'state')).toEqual({ ...promised, agreed: true })
  expect(finish(queue, ledger.snapshots.receive({ ...promised, number: 30 }), 'the stale')).toBeNull()
})
