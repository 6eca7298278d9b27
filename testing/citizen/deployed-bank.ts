import { restore } from '@paxon/god'
import { type DefinedLaw, defineLaw } from '@paxon/law'
import { judgeHealth } from '@paxon/wire'
import { Bank } from '../law/bank.ts'
import type { HostOptions } from '../priest/host.ts'
import { Island } from '../priest/island.ts'
import { citizenOf, settled } from './citizen.ts'

export const NAMES = ['alpha', 'beta', 'gamma']
export const Gift = defineLaw({ ...Bank, commands: { ...Bank.commands, gift: Bank.commands.deposit } })

/** A bank in which ada has 100. */
export async function setUp(law: DefinedLaw = Bank, names = NAMES, options: HostOptions = {}) {
  const island = await Island.foundedWith({ law, ...options }, ...names)
  const citizen = citizenOf(island, names)
  const { commands, questions } = citizen.law<typeof Gift>()
  const done = <T>(call: Promise<T>) => settled(island, call)
  const own = (name: string) => island.host(name).status.ownLaw
  const until = (some: string[], isTrue: (name: string) => unknown) => island.until(() => some.every(isTrue))
  await done(commands.deposit('ada', 100))
  return {
    ...{ island, citizen, commands, done, own, until },
    balance: () => done(questions.balance('ada')),
    ready: (some = names) => until(some, (name) => island.host(name).get('/ready')?.status === 200),
    halted: (why: RegExp, some = names) => until(some, (name) => why.test(own(name)?.halted ?? '')),
    bound: (some = names) => until(some, (name) => own(name)?.boundTo === island.president.status.passed),
    restart(next: HostOptions['law'], some = names, more: HostOptions = {}) {
      for (const name of some) island.host(name).kill()
      for (const name of some) void island.host(name).start({ law: next, ...more })
    },
    snapshots: (name: string) => island.host(name).disk.list(`island/${name}/snapshots`) ?? [],
    /** Kills each priest as soon as it has saved a snapshot, before it hears that others have the same. */
    async killOnceSaved(some: string[]) {
      island.delayMs = () => 20
      const hosts = some.map((name) => island.host(name))
      await island.until(() => {
        for (const host of hosts) if (host.isUp && host.status.snapshot?.state === 'new') host.kill()
        return hosts.every((host) => !host.isUp)
      })
      island.delayMs = () => 0
    },
    health(some = names) {
      const lines = some.map((name) => ({ ...island.host(name).status, absent: false, parliament: null }))
      return judgeHealth(lines, { trial: { passed: true, decree: 0, parliament: '' } })
    },
    /** Starts alpha of another parliament from a backup of this one. */
    async restored(next: DefinedLaw) {
      const pieces: Uint8Array[] = []
      const read = async () => {
        for await (const piece of citizen.backup()) pieces.push(piece)
      }
      await done(read())
      const file = Buffer.concat(pieces)
      const island = new Island('alpha')
      const alpha = island.host('alpha')
      await settled(
        island,
        restore({
          file,
          dir: '/restored',
          disk: alpha.disk,
          later: (call) => island.clock.after(0, call),
          removeFolder: () => {},
        }),
      )
      void alpha.start({ law: next, dir: '/restored' })
      return island
    },
    removeSnapshots(name: string) {
      const { disk } = island.host(name)
      const files = disk.list(`island/${name}/snapshots`) ?? []
      expect(files).not.toEqual([])
      for (const file of files) disk.remove(`island/${name}/snapshots/${file}`)
      disk.settle()
    },
  }
}
