import type { Ledger, SnapshotInfo } from '@paxon/ledger'
import { ManualClock } from '@paxon/messenger'
import { birthOf, NOTHING_IN_TRANSIT, nameOf } from '@paxon/synod'
import { NO_TROUBLE, verdictOn } from '../../src/law/verdict.ts'
import { silentLog } from '../../src/logging/log.ts'
import { timesFor } from '../../src/scaled-timeouts.ts'
import { encodeSnapshotPart } from '../../src/snapshots/snapshot-messages.ts'
import { SNAPSHOT_INTERVALS, Snapshots } from '../../src/snapshots/snapshots.ts'

const seats = ['alpha', 'beta', 'gamma'].map((name, i) => ({
  name: nameOf(name),
  incarnation: 1,
  birth: birthOf(`000000000000000${i}`),
  weight: 1,
}))
const [ALPHA, BETA] = seats as [(typeof seats)[0], (typeof seats)[0]]
const SAVED: SnapshotInfo = { number: 100, digest: 'a'.repeat(32), bytes: 7, agreed: false }

test('a snapshot that was discarded while a majority agreed on it can be agreed on once it is written again', () => {
  const agreed: number[] = []
  const store = {
    all: [SAVED] as readonly SnapshotInfo[],
    agree: (number: number) => agreed.push(number),
    remove: () => {
      store.all = []
    },
  }
  const snapshots = new Snapshots({
    sharesProcess: false,
    times: timesFor(300),
    name: ALPHA.name,
    birth: ALPHA.birth,
    ledger: { snapshots: store, keptFrom: 1, heldTo: 200, opened: { format: 3 } } as unknown as Ledger,
    clock: new ManualClock(),
    log: silentLog,
    messenger: {
      isConnected: () => false,
      connectedNames: () => [],
      forward: () => undefined,
      bufferedBytes: () => 0,
      transitOf: () => NOTHING_IN_TRANSIT,
    },
    onSent: () => undefined,
    intervals: SNAPSHOT_INTERVALS,
    history: 'all',
    memory: null,
    hasKeys: false,
    copy: null,
    member: () => ({
      alpha: 16,
      lawKeeper: { level: 3, verdict: verdictOn(NO_TROUBLE) },
      ownLaw: null,
      isCatchingUp: false,
      attendance: { rollCall: { seats: 3, majority: 2, present: 3, absent: [] } },
      core: { roll: seats, heldTo: 200, wantsSeat: false, learnerReason: null, missingAfter: 200 },
      store: null,
    }),
    onDiffers: () => false,
    onAgreed: () => undefined,
    onBackupReady: () => undefined,
    onReceived: () => undefined,
  })
  snapshots.received(BETA, encodeSnapshotPart({ kind: 'held', keptFrom: 1, snapshots: [SAVED] }))
  snapshots.tick(0)
  expect(agreed).toEqual([100])
  snapshots.lawWasWrong()
  store.all = [SAVED]
  snapshots.tick(0)
  expect(agreed).toEqual([100, 100])
})
