import { encodeEnvelope } from '@paxon/law'
import { openLedger } from '@paxon/ledger'
import { birthOf } from '@paxon/synod'
import { bufferBytes } from '../../../../testing/memory.ts'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

const MIB = 1024 * 1024
const DECREES = Array.from({ length: 8 }, (_, i) =>
  encodeEnvelope({ kind: 'decree', session: 1, seq: 1 + i, acked: 0, time: 5, body: new Uint8Array(MIB - 1_000) }),
)

/** Writes votes for decrees that have not passed into the ledger of a priest that is not running. */
function vote({ disk, name }: Host, from: number): void {
  const folder = `island/${name}`
  const later = (call: () => void) => call()
  openLedger({ disk, folder, name, drawBirth: () => birthOf('b'.repeat(16)), now: () => 0, later }, (result) => {
    if (!result.ok) throw result.error
    const { nextBal } = result.ledger.durableState
    if (nextBal === null) throw new Error(`${name} has promised nothing`)
    result.ledger.append([{ type: 'Voted', ballot: nextBal, from, decrees: DECREES }])
    result.ledger.close(() => {})
  })
}

const file = { seq: 0, at: () => 0, append: () => {}, close: () => {} }

test.each([
  ['a follower', 'follower', {}],
  ['one with a messagebook', 'follower', { messagebook: 'digest', openBookFile: () => file }],
  ['the president, which has the LastVotes of all', 'president', {}],
] satisfies [string, 'follower' | 'president', HostOptions][])(
  'votes that a priest finds in its ledger are freed after their decrees have passed: %s',
  async (_, who, options) => {
    const island = await Island.foundedWith(options, 'alpha', 'beta', 'gamma')
    const hosts = island.names.map((name) => island.host(name))
    await island.pass(1_000)
    const { applied } = island.president.status
    for (const host of hosts) {
      host.kill()
      vote(host, applied + 1)
    }
    await island.pass(100)
    /** The bytes held after all laws have applied these decrees. */
    const bytes = async () => {
      const isThere = ({ status }: Host) => status.president !== null && status.applied >= applied + DECREES.length
      await island.until(() => hosts.every(isThere))
      await island.pass(1_000)
      return bufferBytes()
    }
    for (const host of hosts) void host.start(options)
    const before = await bytes()
    const host = island[who]
    void host.priest.leave()
    await island.until(() => host.end !== null)
    // Now it finds no such votes. The disks are in memory too, but they have not shrunk.
    void host.start(options)
    expect(before - (await bytes())).toBeLessThan((DECREES.length / 2) * MIB)
  },
  60_000,
)
