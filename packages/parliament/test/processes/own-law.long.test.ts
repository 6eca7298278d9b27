import { rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'

/** Cut ledgers, snapshots and backups of a parliament that keeps a law of bytes. */

const LAW = ['--law', resolve(__dirname, '../../../../testing/law/bytes-bank.js')]
const [PAYMENTS, IN_FLIGHT, ACCOUNTS] = [4_000, 64, 100]

const island = new Cluster({ mode: 'up' })
const restored = new Cluster({ mode: 'up' })
const refounded = new Cluster({ mode: 'up' })
afterAll(async () => {
  for (const each of [island, restored, refounded]) await each.remove()
})

const bytesOf = (value: object) => Buffer.from(JSON.stringify(value))

/** Pays 1 into an account, so many times. */
async function pay(citizen: Citizen, times: number): Promise<void> {
  let paid = 0
  const payOn = async () => {
    while (paid < times) await citizen.propose(bytesOf({ from: null, to: `acc${paid++ % ACCOUNTS}`, amount: 1 }))
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, payOn))
}

async function balance(at: string): Promise<number> {
  const citizen = new Citizen({ at, learn: false })
  try {
    const { answer } = await citizen.inquire(bytesOf({ account: 'acc7' }))
    return JSON.parse(Buffer.from(answer).toString()).balance
  } finally {
    citizen.close()
  }
}

test('its ledgers are cut, and a priest that lost its ledger gets a snapshot', async () => {
  await island.start(...LAW, '--history', '0MiB', '--snapshot-every', '2000')
  const citizen = island.citizen()
  let paid = 0
  const payUntilCut = async (): Promise<void> => {
    await pay(citizen, PAYMENTS)
    paid += PAYMENTS / ACCOUNTS
    const kept = await Promise.all(['alpha', 'beta', 'gamma'].map((name) => island.status(name)))
    if (kept.some((status) => (status?.keptFrom ?? 1) === 1)) await payUntilCut()
  }
  await payUntilCut()
  await island.signal('beta', 'SIGKILL')
  rmSync(join(island.dir, 'beta'), { recursive: true })
  const { keptFrom } = await island.becomes('beta', 'votes again', ({ state }) => state === 'legislator')
  expect(keptFrom).toBeGreaterThan(1)
  expect(await balance(island.urlOf('beta'))).toBe(paid)
  citizen.close()
  expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
})

test('its state is restored from a backup, and founded again from the ledgers that are left', async () => {
  const before = await balance(island.urlOf('alpha'))
  const citizen = island.citizen()
  const parts: Uint8Array[] = []
  for await (const part of citizen.backup()) parts.push(part)
  citizen.close()
  const file = join(island.folder, 'bank.backup')
  writeFileSync(file, Buffer.concat(parts))
  expect(await run('restore', file, '--dir', restored.dir, '--priests', 'alpha', '--no-secret')).toMatchObject({
    code: 0,
  })
  await restored.start(...LAW)
  expect(await balance(restored.urlOf('alpha'))).toBe(before)

  await run('down', '--dir', island.dir)
  const folder = join(island.dir, 'gamma')
  expect(await run('refound', folder, '--dir', refounded.dir)).toMatchObject({
    code: 2,
    said: [{ error: { message: expect.stringMatching(/law bank.*--law/) } }],
  })
  expect(await run('refound', folder, '--dir', refounded.dir, '--priests', 'alpha', ...LAW)).toMatchObject({ code: 0 })
  await refounded.start(...LAW)
  expect(await balance(refounded.urlOf('alpha'))).toBe(before)
})
