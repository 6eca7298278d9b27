import { existsSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run, runShort } from '../../../../testing/processes/command-server.ts'
import { haveEnded } from '../../../../testing/processes/machine.js'
import { nothingIsLeft } from './leftovers.ts'
import { Load } from './load.ts'

/** The commands of docs/operations/ROLL.md under `parliament up`, which follows the roll. */

const seats = (...names: readonly string[]) => ({ code: 0, said: [{ seats: names.map((name) => ({ name })) }] })

describe('an island of one priest', () => {
  const island = new Cluster({ mode: 'up' })
  const text = (...args: readonly string[]) => runShort({ args: [...args, '--dir', island.dir], cwd: process.cwd() })
  const pidOf = (name: string) => island.priests.filter((one) => one.name === name).map(({ pid }) => pid)
  const killUp = async () => {
    island.up.kill('SIGKILL')
    await island.up.end()
  }
  beforeAll(() => island.start('--priests', '1'))
  afterAll(() => island.remove())

  test.each([
    [['add', 'Beta'], 2, /"Beta"/],
    [['add'], 2, /name/],
    [['replace', 'alpha'], 2, /new/],
    [['replace', 'alpha', 'alpha'], 1, /both/],
    [['remove', 'alpha'], 1, /would have 0/],
    [['remove', 'alfa'], 1, /alfa has never had a seat/],
    [['add', ...Array.from({ length: 31 }, (_, i) => `p${i}`)], 1, /would have 32/],
  ])('refuses wrong change %# in one line, and decrees nothing', async (words, code, cause) => {
    const before = await island.run('roll')
    const refused = await text('roll', ...words)
    expect(refused).toEqual({ code, stdout: '', stderr: expect.stringMatching(/^parliament: [^\n]+\n$/) })
    expect(refused.stderr).toMatch(cause)
    expect(await island.run('roll')).toEqual(before)
  })

  test('grows to three, hands over, and replaces the priest that the command and a client were given', async () => {
    const citizen = island.citizen()
    const load = new Load(citizen)
    const added = await text('roll', 'add', 'beta', 'gamma')
    expect(added).toMatchObject({ code: 0, stdout: 'the roll is alpha, beta, gamma\n' })
    // An address alone does not show who runs god.
    expect((await text('roll', 'add', 'beta', '--at', island.urlOf('alpha'))).stdout).toContain('without --found')
    await island.comesTo('alpha', 'beta', 'gamma')
    expect(await island.run('roll', 'add', 'beta', 'gamma')).toMatchObject(seats('alpha', 'beta', 'gamma'))
    for (const name of ['gamma', 'alpha']) {
      expect(await text('preside', name)).toMatchObject({ code: 0, stdout: `${name} presides\n` })
      expect((await text('roll')).stdout).toMatch(new RegExp(`^${name} +seat since decree \\d+; presides$`, 'm'))
    }
    const alpha = pidOf('alpha')
    const replaced = await run('roll', 'replace', 'alpha', 'delta', '--at', island.urlOf('alpha'))
    expect(replaced).toMatchObject(seats('beta', 'gamma', 'delta'))
    await island.comesTo('beta', 'gamma', 'delta')
    await haveEnded(alpha)
    expect(existsSync(join(island.dir, 'alpha'))).toBe(true)
    await load.more(10)
    await load.stop()
    citizen.close()
    expect(await island.run('roll', 'remove', 'alpha')).toMatchObject(seats('beta', 'gamma', 'delta'))
    expect(await run('status', '--dir', island.dir)).toMatchObject({ code: 0, said: { length: 3 } })
  })

  test('keeps a change wanted while `up` is dead, and the next `up` starts the newcomer over its old folder', async () => {
    await killUp()
    const late = await text('roll', 'add', 'alpha', '--deadline', '1500ms')
    expect(late).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(/waits: alpha .*\n.*stays pending.*roll cancel/),
    })
    expect((await text('roll')).stdout).toMatch(/^alpha +to be added; /m)
    await island.start()
    expect(await island.run('roll', 'add', 'alpha')).toMatchObject(seats('beta', 'gamma', 'delta', 'alpha'))
    await island.comesTo('beta', 'gamma', 'delta', 'alpha')
    await island.becomes('alpha', 'votes again', ({ incarnation }) => incarnation === 2)
  })

  test('ends a priest that was removed while `up` was dead', async () => {
    await killUp()
    const beta = pidOf('beta')
    expect(await island.run('roll', 'remove', 'beta')).toMatchObject(seats('gamma', 'delta', 'alpha'))
    expect((await text('roll')).stdout).toMatch(/^beta +learns/m)
    await island.start()
    await island.comesTo('gamma', 'delta', 'alpha')
    await haveEnded(beta)
  })

  test('leaves no process after `down` in the middle of a change, and makes it after the next start', async () => {
    const change = island.spawn('roll', 'replace', 'alpha', 'epsilon', '--dir', island.dir)
    await eventually('epsilon in island.json', () => JSON.stringify(island.record()).includes('epsilon') || null)
    expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
    change.kill('SIGINT')
    await Promise.all([change.end(), island.up.end()])
    await nothingIsLeft(island.dir)
    await island.start()
    await island.comesTo('gamma', 'delta', 'epsilon')
    expect(await island.run('roll')).toMatchObject(seats('gamma', 'delta', 'epsilon'))
  })

  test('starts again without the folders of its founders, and passes the audit', async () => {
    expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
    await island.up.end()
    expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
    for (const name of ['alpha', 'beta']) rmSync(join(island.dir, name), { recursive: true })
    const { parliament } = island.ready
    expect(await island.start()).toMatchObject({ parliament, priests: { length: 3 } })
    expect((await run('inquire', 'key-1', '--dir', island.dir)).said).toMatchObject([{ value: expect.any(String) }])
  })
})

describe('an island of three priests with a law of its own', () => {
  const island = new Cluster({ mode: 'up' })
  const bank = resolve(__dirname, '../../../../testing/law/bytes-bank.js')
  beforeAll(() => island.start('--law', bank, '--no-restart'))
  afterAll(() => island.remove())

  test('is never left without a majority, and moves to a priest that has the state', async () => {
    expect(await island.run('decree', 'propose', '{"from":null,"to":"ada","amount":7}')).toMatchObject({ code: 0 })
    await haveEnded([await island.signal('gamma', 'SIGKILL')])
    const removal = island.spawn('roll', 'remove', 'beta', '--dir', island.dir)
    await removal.logs(({ text }) => /would have no majority; gamma /.test(`${text}`))
    expect(await island.run('decree', 'propose', '{"from":null,"to":"ada","amount":1}')).toMatchObject({ code: 0 })
    expect(await island.run('roll', 'cancel')).toMatchObject({ code: 0, said: [{ cancelled: true, waitsFor: null }] })
    expect(await removal.end()).toBe(1)
    expect(await island.run('roll', 'cancel')).toMatchObject({ code: 0, said: [{ cancelled: false }] })

    expect(await island.run('roll', 'replace', 'gamma', 'delta')).toMatchObject(seats('alpha', 'beta', 'delta'))
    expect(await island.run('roll', 'remove', 'alpha', 'beta')).toMatchObject(seats('delta'))
    await island.comesTo('delta')
    const citizen = island.citizen()
    const { answer } = await citizen.inquire(Buffer.from('{"account":"ada"}')).finally(() => citizen.close())
    expect(JSON.parse(Buffer.from(answer).toString())).toEqual({ balance: 8 })
  })
})
