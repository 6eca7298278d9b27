import { LATEST_LEVEL } from '@paxon/law'
import { predecessorsIn, SimulatedDisk } from '@paxon/ledger'
import { MemoryNetwork } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import { CLOSE } from '@paxon/wire'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, SECRET } from '../../../../testing/citizen/rights-island.ts'
import { drawer, Host, hex, PORT } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { RollIsland } from '../../../../testing/priest/roll-island.ts'
import { God, type RefoundOptions, type RestoreOptions, refound, restore } from '../../src/index.ts'

/** What a restored or refounded parliament has to do with the old one: its priests, and its accounts' secrets. */

jest.setTimeout(120_000)

/** An operator's machine, on which `restore` and `refound` run. */
class Desk {
  readonly disk = new SimulatedDisk({ random: () => 0.5, later: queueMicrotask })
  private readonly chance = drawer(7)
  private readonly island: Island
  private runs = 0

  constructor(island: Island) {
    this.island = island
  }

  private options() {
    const { disk, chance } = this
    const run = ++this.runs
    const randomHex = (bytes: number) => hex(chance, bytes)
    const removeFolder = (path: string) => disk.wipe(path)
    return { dir: `/new${run}`, disk, removeFolder, later: queueMicrotask, randomHex, unixMs: () => 1.8e12 + run * 1e4 }
  }

  refound(from: readonly Host[], more: Partial<RefoundOptions> = {}) {
    const { hub, clock } = this.island
    for (const { name, disk } of from) this.disk.putBack(`/saved/${name}`, disk.copyOf(`island/${name}`))
    const folders = from.map(({ name }) => `/saved/${name}`)
    const network = new MemoryNetwork(hub, 'operator')
    return settled(this.island, refound({ ...this.options(), folders, network, clock, ...more }), 90_000)
  }

  restore(file: Uint8Array, more: Partial<RestoreOptions> = {}) {
    return restore({ ...this.options(), file, ...more })
  }

  /** Copies this priest's folder of the last run to its machine. */
  install(host: Host): void {
    host.disk.putBack(`island/${host.name}`, this.disk.copyOf(`/new${this.runs}/${host.name}`))
  }
}

async function backupBy(island: Island, citizen: ReturnType<typeof citizenOf>): Promise<Buffer> {
  const read = async () => {
    const pieces: Uint8Array[] = []
    for await (const piece of citizen.backup()) pieces.push(piece.slice())
    return Buffer.concat(pieces)
  }
  return await settled(island, read())
}

/** Three priests that have passed a write, and are all down, as is their god. */
async function stopped(options = {}) {
  const island = new Island('alpha', 'beta', 'gamma')
  const [alpha, beta, gamma] = [island.host('alpha'), island.host('beta'), island.host('gamma')]
  const god = island.god()
  for (const host of [alpha, beta, gamma]) void host.start(options)
  const writer = citizenOf(island, island.names)
  await settled(island, writer.put('colour', 'blue'))
  const file = await backupBy(island, writer)
  await island.pass(1_500)
  writer.close()
  for (const each of [god, alpha, beta, gamma]) each.kill()
  return { island, alpha, beta, gamma, file, desk: new Desk(island) }
}

/** The reason with which a successor rejects an old priest. Other releases must go on recognising it. */
const REPLACED = 'this parliament has been replaced'
const REPLACED_BY_ALPHA = { code: 'USAGE', message: expect.stringMatching(/has been replaced.*runs at ws:\/\/alpha/) }

describe('old priests that return', () => {
  test('stop after a refound, stay stopped, and run again only with the id of that stop', async () => {
    const { island, alpha, beta, gamma, desk } = await stopped()
    const { parliament: id } = await desk.refound([alpha], { priests: ['alpha'] })
    desk.install(alpha)
    void alpha.start()
    await island.until(() => alpha.status.president !== null)
    for (const host of [beta, gamma]) void host.start()
    await island.until(() => beta.end !== null && gamma.end !== null, 500)
    expect([beta.end, gamma.end]).toMatchObject([REPLACED_BY_ALPHA, REPLACED_BY_ALPHA])
    expect(alpha.isUp).toBe(true)

    alpha.kill()
    for (const options of [{}, { resume: true }, { lift: ['0'.repeat(32)] }])
      await expect(settled(island, beta.start(options))).rejects.toMatchObject(REPLACED_BY_ALPHA)
    expect(gamma.note.stopped).toMatchObject({ exit: 2, id, why: expect.stringContaining(id) })
    void alpha.start()
    for (const host of [beta, gamma]) void host.start({ lift: [id] })
    await island.pass(3_000)
    expect(await settled(island, citizenOf(island, ['beta']).get('colour'))).toMatchObject({ value: 'blue' })
  })

  test('are never stopped again by a successor whose stop was lifted, but by the next one', async () => {
    const { island, alpha, beta, gamma, desk } = await stopped()
    const { parliament: id } = await desk.refound([alpha], { priests: ['alpha'] })
    desk.install(alpha)
    for (const host of [alpha, beta]) void host.start()
    await island.until(() => beta.end !== null)
    alpha.kill()
    // Gamma has not met the successor, and hears of the lift from beta.
    void beta.start({ lift: [id] })
    void gamma.start()
    await settled(island, citizenOf(island, ['beta']).put('colour', 'red'))
    for (const host of [beta, gamma]) host.kill()
    for (const host of [alpha, gamma]) void host.start()
    await island.pass(3_000)
    void beta.start()
    await island.pass(5_000)
    expect([alpha.status.president, beta.isUp, gamma.isUp]).toEqual(['alpha', true, true])

    for (const host of [alpha, beta, gamma]) host.kill()
    const second = await desk.refound([beta], { priests: ['alpha'] })
    desk.install(alpha)
    void alpha.start()
    void beta.start({ lift: [id] })
    await island.until(() => beta.note.stopped !== null)
    expect(beta.note.stopped?.id).toBe(second.parliament)
  })

  test('stop although they speak no version of the successor', async () => {
    const older = { latestLevel: LATEST_LEVEL - 1 }
    const { island, alpha, beta, desk } = await stopped(older)
    await desk.refound([alpha], { priests: ['alpha'] })
    desk.install(alpha)
    void alpha.start()
    await island.until(() => alpha.status.level === LATEST_LEVEL)
    void beta.start(older)
    await island.until(() => beta.end !== null)
    expect(beta.end).toMatchObject(REPLACED_BY_ALPHA)
  })

  test('stop although the successor has another name at the address of their peer', async () => {
    const { island, alpha, beta, desk } = await stopped()
    const delta = new Host(island, nameOf('delta'), 'alpha')
    await desk.refound([alpha], { priests: ['delta'] })
    desk.install(delta)
    void delta.start({ advertise: `ws://alpha:${PORT}` })
    void beta.start()
    await island.until(() => beta.end !== null)
    expect(beta.end).toMatchObject(REPLACED_BY_ALPHA)
  })

  test.each([
    ['stop at the address of the standby, also after a long time', 'delta', 700_000, true],
    ['go on at the address of another learner', 'epsilon', 0, false],
  ])('%s', async (_, standby, cutOffMs, stops) => {
    const { island, alpha, beta, gamma, desk } = await stopped()
    const [old, delta, god] = [[alpha, beta, gamma], island.host('delta'), island.god([])]
    for (const host of old) void host.start({ standby })
    void delta.start({ noSeat: true })
    await island.until(() => delta.status.president !== null)
    await island.pass(2_000)
    for (const each of [god, delta]) each.kill()
    await island.pass(cutOffMs)
    for (const host of old) host.kill()
    await desk.refound([delta], { priests: ['delta'] })
    desk.install(delta)
    void delta.start()
    await island.until(() => delta.status.president !== null)
    for (const host of old) void host.start({ standby })
    await island.until(() => old.every(({ log }) => log.some((line) => line.includes(REPLACED))))
    await island.pass(3_000)
    expect(old.map(({ isUp }) => !isUp)).toEqual([stops, stops, stops])
  })

  test('stop although `resume` has started them after a failure of their disks', async () => {
    const { island, alpha, beta, gamma, desk } = await stopped()
    await desk.refound([alpha], { priests: ['alpha'] })
    desk.install(alpha)
    void alpha.start()
    for (const host of [beta, gamma]) {
      host.note.leave({ exit: 74, why: 'the ledger cannot be written: ENOSPC' })
      void host.start({ resume: true })
    }
    await island.pass(5_000)
    expect([beta.end, gamma.end]).toMatchObject([REPLACED_BY_ALPHA, REPLACED_BY_ALPHA])
  })

  test('stop once the successor has a president, and not before', async () => {
    const { island, alpha, beta, gamma, desk } = await stopped()
    const delta = island.host('delta')
    await desk.refound([alpha], { priests: ['alpha', 'delta'] })
    for (const host of [alpha, delta]) desk.install(host)
    for (const host of [alpha, beta, gamma]) void host.start({ god: ['ws://nobody:1'] })
    await island.pass(5_000)
    expect([beta.end, gamma.end]).toEqual([null, null])
    alpha.kill()
    island.god([])
    for (const host of [alpha, delta]) void host.start()
    await island.until(() => beta.end !== null && gamma.end !== null)
  })

  test('stop after a second refound, whose ledger has been lost and refilled since', async () => {
    const { island, alpha, beta, desk } = await stopped()
    const old = beta.status.parliament
    const [delta, epsilon] = [island.host('delta'), island.host('epsilon')]
    const first = await desk.refound([alpha], { priests: ['alpha'] })
    desk.install(alpha)
    const { parliament } = await desk.refound([alpha], { priests: ['alpha', 'delta', 'epsilon'] })
    for (const host of [delta, epsilon]) desk.install(host)
    alpha.disk.wipe('island/alpha')
    const god = island.god([])
    for (const host of [delta, epsilon]) void host.start()
    await island.until(() => delta.status.president !== null)
    void alpha.start()
    await island.until(() => alpha.status.president !== null)
    god.kill()
    void beta.start()
    await island.until(() => beta.end !== null)
    expect(beta.end).toMatchObject(REPLACED_BY_ALPHA)
    expect(predecessorsIn(alpha.disk, 'island/alpha', parliament)).toEqual([first.parliament, old])
    expect(predecessorsIn(alpha.disk, 'island/alpha', first.parliament)).toEqual([])
  })

  test('go on beside the rehearsal of a restore, even at the address of one of them', async () => {
    const { island, alpha, beta, gamma, file, desk } = await stopped()
    await desk.restore(file, { priests: ['alpha'] })
    desk.install(alpha)
    for (const host of [alpha, beta, gamma]) void host.start()
    await island.pass(5_000)
    expect([alpha.status.president, beta.end, gamma.end]).toEqual(['alpha', null, null])
  })

  test('go on if the successor has the address of a priest that they have removed', async () => {
    const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
    const [alpha, beta, gamma] = [island.host('alpha'), island.host('beta'), island.host('gamma')]
    await island.done(island.client('beta', false).changeRoll({ remove: ['alpha'] }))
    await island.pass(1_000)
    alpha.kill()
    const desk = new Desk(island)
    island.hub.addHost('operator')
    for (const name of ['beta', 'gamma']) island.hub.cut('operator', name)
    await desk.refound([alpha], { priests: ['alpha'] })
    desk.install(alpha)
    void alpha.start({ god: ['ws://nobody:1'] })
    await island.until(() => [beta, gamma].every(({ log }) => log.some((line) => line.includes(REPLACED))), 30_000)
    await island.pass(100)
    expect([beta.end, gamma.end]).toEqual([null, null])
  })

  test.each([
    ['is still connected', false],
    ['has left again', true],
  ])('are not sent to a rehearsal that has reached their god before them, and %s', async (_, hasLeft) => {
    const { island, alpha, beta, gamma, desk } = await stopped()
    const staging = new Host(island, gamma.name, 'staging')
    await desk.refound([alpha, beta, gamma], { priests: ['gamma'] })
    desk.install(staging)
    const { hub, clock, chance, names } = island
    const network = new MemoryNetwork(hub, 'god')
    const randomHex = (bytes: number) => hex(chance, bytes)
    await settled(island, new God({ names, host: 'god', port: 4700, network, clock, chance, randomHex }).enter())
    const address = { advertise: `ws://staging:${PORT}` }
    void staging.start(address)
    await island.pass(3_000)
    if (hasLeft) {
      staging.kill()
      void staging.start({ ...address, god: ['ws://nobody:1'] })
    }
    for (const host of [alpha, beta]) void host.start()
    await island.pass(10_000)
    expect([staging.status.president, alpha.end, beta.end]).toEqual(['gamma', null, null])
  })

  test('are not stopped by a process that dials in', async () => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    let hasClosed = false
    new MemoryNetwork(island.hub, 'stranger').dial(
      { url: `ws://beta:${PORT}`, door: 'peer', timeoutMs: 1_000, maxFrameBytes: 1_024 },
      (connection) => {
        connection?.close(CLOSE.WRONG_PARLIAMENT, REPLACED)
        hasClosed = connection !== null
      },
    )
    await island.pass(500)
    expect([hasClosed, island.host('beta').end]).toEqual([true, null])
  })
})

describe('a secret that was revoked after the old state', () => {
  async function leaked() {
    const island = await RightsIsland.with({})
    const program = (secret: string) => citizenOf(island, island.names, { secret })
    const operator = program(SECRET)
    const { secret } = await settled(island, operator.accounts.add('billing', { write: ['billing/'] }))
    const file = await backupBy(island, operator)
    operator.close()
    const hosts = island.names.map((name) => island.host(name))
    for (const host of hosts) host.kill()
    const desk = new Desk(island)
    const write = (as: string) => settled(island, program(as).put('billing/card', '4111'), 60_000)
    const start = () => {
      for (const host of hosts) {
        desk.install(host)
        void host.start({ secret: SECRET })
      }
    }
    return { island, hosts, desk, file, secret, program, write, start }
  }
  const UNDECIDED = { code: 'USAGE', message: expect.stringMatching(/accounts billing,.*nothing was written/) }

  test('does not come back unasked', async () => {
    const { hosts, desk, file } = await leaked()
    await expect(desk.restore(file)).rejects.toMatchObject(UNDECIDED)
    await expect(desk.refound(hosts.slice(0, 1))).rejects.toMatchObject(UNDECIDED)
    expect(['/new1', '/new2'].map((dir) => desk.disk.list(dir))).toEqual([null, null])
    await expect(desk.restore(file, { secrets: 'old' as 'keep' })).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  })

  test.each(['restore', 'refound'])("is useless after %s with `secrets: 'new'`, and a new one works", async (call) => {
    const { island, hosts, desk, file, secret, program, write, start } = await leaked()
    await (call === 'restore' ? desk.restore(file, { secrets: 'new' }) : desk.refound(hosts, { secrets: 'new' }))
    start()
    await write(SECRET)
    await expect(write(secret)).rejects.toMatchObject({ code: 'WRONG_SECRET' })
    await write((await settled(island, program(SECRET).accounts.access('billing'))).secret)
  })

  test.each(['restore', 'refound'])("works after `secrets: 'keep'`, or a %s that has lost nothing", async (call) => {
    const { hosts, desk, file, secret, write, start } = await leaked()
    await (call === 'restore' ? desk.restore(file, { secrets: 'keep' }) : desk.refound(hosts))
    start()
    await write(SECRET)
    expect(await write(secret)).toHaveProperty('version')
  })
})
