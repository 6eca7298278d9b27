import type { Ledger, SnapshotInfo } from '@paxon/ledger'
import { ManualClock } from '@paxon/messenger'
import { birthOf, type Name, NOTHING_IN_TRANSIT, nameOf } from '@paxon/synod'
import { PIECE_BYTES } from '../../../../testing/internals.ts'
import { silentLog } from '../../src/logging/log.ts'
import { timesFor } from '../../src/scaled-timeouts.ts'
import { SnapshotReceiver } from '../../src/snapshots/receiver.ts'
import { SnapshotSender } from '../../src/snapshots/sender.ts'
import type { SnapshotPart } from '../../src/snapshots/snapshot-messages.ts'
import { simulatedLedger } from '../simulated-ledger.ts'

const [ALPHA, BETA, GAMMA] = ['alpha', 'beta', 'gamma'].map(nameOf) as [Name, Name, Name]
const CONTENT = Uint8Array.from({ length: 5 * PIECE_BYTES + 7 }, (_, i) => i % 251)

/** Alpha and beta have the same snapshot of decree 100, and gamma lacks all decrees. */
class World {
  readonly clock = new ManualClock()
  /** Priests that cannot be reached. */
  readonly gone = new Set<Name>()
  /** Every piece that was asked for: of whom, and from where on. */
  readonly asked: string[] = []
  readonly received: SnapshotInfo[] = []
  /** Parts that are lost on their way. */
  loses: (part: SnapshotPart) => boolean = () => false
  /** How long a piece is under way, ms. */
  wayMs = 1
  /** When each giver sent the piece that is under way, and whether gamma sees its bytes arrive. */
  readonly sentAt = new Map<Name, number>()
  seesBytes = true
  pieces = 0
  heldTo = 0
  readonly store = this.ledgerOf(GAMMA)
  readonly givers = new Map<Name, { readonly ledger: Ledger; readonly sender: SnapshotSender }>()
  receiver = this.newReceiver()

  static async made(): Promise<World> {
    const world = new World()
    for (const name of [ALPHA, BETA]) {
      const ledger = world.ledgerOf(name)
      await world.save(ledger, 100)
      const sender = new SnapshotSender({
        ledger,
        clock: world.clock,
        bufferedBytes: () => 0,
        transitOf: () => ({ ...NOTHING_IN_TRANSIT, oldestSentAt: world.sentAt.get(name) ?? null }),
        send: (_, part) => world.deliver(name, part),
        sendHeld: () => world.tell(name),
      })
      world.givers.set(name, { ledger, sender })
    }
    return world
  }

  newReceiver(): SnapshotReceiver {
    return new SnapshotReceiver({
      times: timesFor(300),
      store: this.store.snapshots,
      clock: this.clock,
      log: silentLog,
      isConnected: (name) => !this.gone.has(name),
      transitOf: (name) =>
        this.seesBytes
          ? { ...NOTHING_IN_TRANSIT, frameBeganAt: this.sentAt.get(name) ?? null, arrivedAt: this.clock.now() }
          : NOTHING_IN_TRANSIT,
      send: (to, wanted) => {
        this.asked.push(`${to} ${wanted.offset / PIECE_BYTES}`)
        this.clock.after(1, () => {
          if (!this.gone.has(to)) this.givers.get(to)?.sender.wanted(GAMMA, wanted)
        })
      },
      neededTo: () => this.heldTo + 1,
      onReceived: (info) => this.received.push(info),
    })
  }

  private ledgerOf(name: Name): Ledger {
    const me = { name, birth: birthOf('a'.repeat(16)) }
    return simulatedLedger({ me, later: (call) => this.clock.after(0, call) })
  }

  async save({ snapshots }: Ledger, number: number): Promise<void> {
    const writer = snapshots.write(number)
    writer.write(CONTENT, () => writer.finish(() => snapshots.agree(number)))
    this.pass(10)
  }

  /** A priest tells gamma what it has. */
  tell(name: Name): void {
    const snapshots = this.givers.get(name)?.ledger.snapshots.all ?? []
    this.deliver(name, { kind: 'held', keptFrom: 101, snapshots })
  }

  private deliver(from: Name, part: SnapshotPart): void {
    if (this.loses(part)) return
    if (part.kind === 'piece') {
      this.sentAt.set(from, this.clock.now())
      this.pieces += 1
    }
    this.clock.after(part.kind === 'piece' ? this.wayMs : 1, () => {
      if (part.kind === 'piece') this.sentAt.delete(from)
      if (this.gone.has(from)) return
      if (part.kind === 'held') this.receiver.heldBy(from, part)
      if (part.kind === 'piece') this.receiver.piece(part)
    })
  }

  pass(ms: number): void {
    for (let i = 0; i < ms; i++) this.clock.advance(1)
  }
}

function content(world: World): Uint8Array {
  const pieces: Uint8Array[] = []
  for (let offset = 0; offset < CONTENT.length; offset += PIECE_BYTES) {
    world.store.snapshots.read(100, offset, PIECE_BYTES, (bytes) => pieces.push(bytes ?? new Uint8Array(0)))
    world.pass(1)
  }
  return Buffer.concat(pieces)
}

test('a snapshot comes in pieces, one at a time and from one priest', async () => {
  const world = await World.made()
  world.tell(BETA)
  world.tell(ALPHA)
  world.pass(100)
  expect(world.asked).toEqual([0, 1, 2, 3, 4, 5].map((piece) => `beta ${piece}`))
  expect(world.received).toMatchObject([{ number: 100, bytes: CONTENT.length, agreed: true }])
  expect(Buffer.compare(content(world), CONTENT)).toBe(0)
})

test('if the priest goes, another one is asked for the rest', async () => {
  const world = await World.made()
  world.tell(BETA)
  world.tell(ALPHA)
  while (world.asked.length < 3) world.pass(1)
  world.gone.add(BETA)
  world.receiver.peerLost(BETA)
  world.pass(100)
  expect(world.asked).toEqual(['beta 0', 'beta 1', 'beta 2', 'alpha 2', 'alpha 3', 'alpha 4', 'alpha 5'])
  expect(world.received).toHaveLength(1)
})

test('a piece that is lost is asked for again, of the next priest', async () => {
  const world = await World.made()
  world.tell(BETA)
  world.tell(ALPHA)
  let isLost = false
  world.loses = (part) => {
    if (isLost || part.kind !== 'piece' || part.offset === 0) return false
    isLost = true
    return true
  }
  world.pass(2_000)
  expect(world.asked.slice(0, 4)).toEqual(['beta 0', 'beta 1', 'alpha 1', 'alpha 2'])
  expect(world.received).toHaveLength(1)
})

test('a piece that is on its way is not sent again, however often it is asked for', async () => {
  const world = await World.made()
  world.wayMs = 3_500
  world.seesBytes = false
  world.tell(BETA)
  world.pass(30_000)
  expect([world.asked.length, world.pieces, world.received.length]).toEqual([24, 6, 1])
})

test('pieces that take seconds to arrive are asked for once each', async () => {
  const world = await World.made()
  world.wayMs = 6_000
  world.tell(BETA)
  world.tell(ALPHA)
  world.pass(60_000)
  expect(world.asked).toEqual(['beta 0', 'beta 1', 'beta 2', 'beta 3', 'beta 4', 'beta 5'])
  expect(world.received).toHaveLength(1)
})

test('while nobody can be reached it waits, and then goes on as after a restart', async () => {
  const world = await World.made()
  world.tell(BETA)
  while (world.asked.length < 3) world.pass(1)
  world.gone.add(BETA)
  world.receiver.peerLost(BETA)
  world.pass(20_000)
  expect(world.asked).toHaveLength(3)
  world.gone.delete(BETA)
  world.tell(BETA)
  world.pass(100)
  expect(world.asked.slice(3)).toEqual(['beta 1', 'beta 2', 'beta 3', 'beta 4', 'beta 5'])
  expect(world.received).toHaveLength(1)
})

test('it goes on at once when the only priest with the snapshot can be reached again', async () => {
  const world = await World.made()
  world.tell(BETA)
  while (world.asked.length < 3) world.pass(1)
  world.gone.add(BETA)
  world.receiver.peerLost(BETA)
  world.pass(200)
  world.gone.delete(BETA)
  world.receiver.peerMet(BETA)
  world.pass(100)
  expect(world.asked.slice(3)).toEqual(['beta 2', 'beta 3', 'beta 4', 'beta 5'])
  expect(world.received).toHaveLength(1)
})

test('after a restart it goes on with the last piece that it wrote, which may be torn', async () => {
  const world = await World.made()
  world.tell(BETA)
  while (world.asked.length < 4) world.pass(1)
  world.receiver.stop()
  world.receiver = world.newReceiver()
  world.tell(ALPHA)
  world.pass(100)
  expect(world.asked.slice(4)).toEqual(['alpha 2', 'alpha 3', 'alpha 4', 'alpha 5'])
  expect(world.received).toHaveLength(1)
})

/** Gamma ends while it fetches beta's snapshot, and then beta saves two more. */
async function endedBetweenPieces(): Promise<{ world: World; ledger: Ledger }> {
  const world = await World.made()
  world.tell(BETA)
  while (world.asked.length < 4) world.pass(1)
  world.receiver.stop()
  const { ledger } = world.givers.get(BETA) ?? {}
  if (ledger === undefined) throw new Error('unreachable')
  for (const number of [200, 300]) await world.save(ledger, number)
  return { world, ledger }
}

test('after a restart it goes on with the same snapshot, though there are later ones by then', async () => {
  const { world, ledger } = await endedBetweenPieces()
  expect(ledger.snapshots.all.map(({ number }) => number)).toEqual([100, 200, 300])
  world.receiver = world.newReceiver()
  world.tell(BETA)
  world.pass(100)
  expect(world.asked.slice(4)).toEqual(['beta 2', 'beta 3', 'beta 4', 'beta 5'])
  expect(world.received).toMatchObject([{ number: 100 }])
})

test('after a restart it does not go on with a snapshot after which nobody has the next decrees', async () => {
  const { world, ledger } = await endedBetweenPieces()
  world.receiver = world.newReceiver()
  // A priest that has restarted holds nothing for others any more, and may have cut its ledger.
  world.receiver.heldBy(BETA, { kind: 'held', keptFrom: 201, snapshots: ledger.snapshots.all })
  world.pass(100)
  expect(world.received).toMatchObject([{ number: 300 }])
})

test('nothing is fetched that the ledger has, nor finished once pages of decrees were faster', async () => {
  const world = await World.made()
  world.heldTo = 100
  world.tell(BETA)
  world.pass(100)
  expect(world.asked).toEqual([])
  world.heldTo = 99
  world.tell(BETA)
  while (world.asked.length < 2) world.pass(1)
  world.heldTo = 100
  world.pass(100)
  expect([world.asked.length, world.received.length]).toEqual([2, 0])
})

test('a snapshot stays while a priest takes it, and a while longer', async () => {
  const world = await World.made()
  const { ledger, sender } = world.givers.get(BETA) ?? {}
  if (ledger === undefined || sender === undefined) throw new Error('unreachable')
  world.tell(BETA)
  while (world.asked.length < 3) world.pass(1)
  for (const number of [200, 300, 400]) await world.save(ledger, number)
  const numbers = () => ledger.snapshots.all.map(({ number }) => number)
  expect(numbers()).toEqual([100, 300, 400])
  world.pass(100)
  expect(world.received).toHaveLength(1)
  sender.tick(world.clock.now())
  expect(numbers()).toEqual([100, 300, 400])
  world.clock.advance(60_000)
  sender.tick(world.clock.now())
  expect(numbers()).toEqual([300, 400])
})

test('a priest that is always a little behind holds only the decrees that it lacks', async () => {
  const world = await World.made()
  const { ledger, sender } = world.givers.get(BETA) ?? {}
  if (ledger === undefined || sender === undefined) throw new Error('unreachable')
  world.tell(BETA)
  world.pass(100)
  expect(world.received).toHaveLength(1)
  const numbers = () => ledger.snapshots.all.map(({ number }) => number)
  // Its next pages begin within what it got with the snapshot, and then before each later one.
  for (const [after, left] of [
    [50, [100, 200]],
    [100, [100, 200, 300]],
    [390, [300, 400]],
    [490, [400, 500]],
  ] as const) {
    await world.save(ledger, (ledger.snapshots.all.at(-1)?.number ?? 0) + 100)
    world.clock.advance(30_000)
    sender.pageWanted(GAMMA, after)
    sender.tick(world.clock.now())
    expect([after, ...numbers()]).toEqual([after, ...left])
  }
})
