import { execSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { commandGod, God, restore } from '@paxon/god'
import { Priest } from '@paxon/priest'
import { nameOf } from '@paxon/synod'
import { DEADLINE_MS, eventually, soon } from '../../../../testing/eventually.js'
import { backupOf } from '../../../../testing/god/backups.ts'
import { NAMES } from '../../../../testing/processes/cluster.js'
import { freePorts } from '../../../../testing/processes/machine.js'
import { readCharter } from '../../src/charter/charter.ts'
import { howToStart } from '../../src/charter/how-to-start.ts'
import { writeCharter } from '../../src/charter/write-charter.ts'
import { ownCertificate } from '../../src/reloading/own-certificate.ts'
import { found } from '../../src/serving/found.ts'
import type { ServeOptions, Serving } from '../../src/serving/serve.ts'
import { commandEnvironment } from '../../src/settings/god.ts'
import { machines } from './machines.ts'
import { Terminal } from './terminal.ts'

/** `serve` and `found` over real sockets and disks. The priests run in this process, where the command adds nothing. */

const terminal = Terminal.forEachTest()
const ends: (() => unknown)[] = []
afterEach(() => Promise.all(ends.splice(0).map((end) => end())))

const WAIT = { deadlineMs: DEADLINE_MS }

const refusal = (code: string, words: RegExp) => ({ code, message: expect.stringMatching(words) })
const isUnfounded = ({ priest }: Serving) => priest.status().why === 'it belongs to no parliament yet'
const seatsOf = ({ priest }: Serving) => priest.status().roll?.seats.map(({ name }) => name)

test('the commands: found waits for a founder, and after a loss of all disks the same lines found nothing', async () => {
  const hosts = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  await terminal.json(['init', ...hosts])
  const start = (host = '') => terminal.start(['serve', '--charter', 'charter', '--host', host])
  const alpha = start(hosts[0])
  await alpha.line('"listening"')
  expect(await terminal.run(['found', '--charter', 'charter', '--deadline', '500ms'])).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/nothing was founded.* beta at wss.*parliament serve/),
  })
  expect(await start(hosts[0]).ended).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/another process.*--host/),
  })
  const beta = start(hosts[1])
  expect(await terminal.json(['found', '--charter', 'charter'])).toMatchObject([{ isNew: true }])
  await terminal.json(['put', 'colour', 'green', '--charter', 'charter'])
  expect((await terminal.run(['roll', 'add', 'beta', '--charter', 'charter'])).stdout).not.toContain('god')
  for (const words of [['status'], ['put', 'colour', 'red', '--deadline', '1s']])
    expect((await terminal.run([...words, '--at', `ws://${hosts[0]}`])).stderr).toMatch(/requires TLS.*--charter/)
  const ca = readFileSync(terminal.path('charter', 'ca.crt'))
  const [page] = await once(get(`https://${hosts[0]}/parliament.json`, { ca, agent: false }), 'response')
  expect(JSON.parse(String(await page.toArray())).priests).toMatchObject([{ name: 'alpha' }, { name: 'beta' }])
  for (const { child } of [alpha, beta]) child.kill('SIGTERM')
  expect(await Promise.all([alpha.ended, beta.ended])).toMatchObject([{ code: 0 }, { code: 0 }])

  rmSync(terminal.path('data'), { recursive: true })
  const lines = await Promise.all(hosts.map((host) => start(host).line('"unfounded"')))
  for (const line of lines) expect(line).toMatch(/parliament found.*parliament restore/)
  const statuses = await terminal.run(['status', '--charter', 'charter', '--json'])
  expect(statuses.stdout.match(/"parliament":null/g)).toHaveLength(2)
})

test('a misspelt name among the files is refused', async () => {
  const { start } = await machines(1)
  const files: object = { right: 'rights.json' }
  await expect(start('alpha', { files })).rejects.toMatchObject(refusal('BAD_REQUEST', /"right".*mean rights/))
})

test('two founds make one parliament; a lost disk is readmitted, a new name only learns, and found changes nothing', async () => {
  const { charter, start, wipe, urlOf, portOf, dirOf } = await machines(3)
  const [alpha, beta, gamma] = await Promise.all([start('alpha'), start('beta'), start('gamma')])
  const { secret, authorities: ca, founders } = readCharter(charter)
  const names = founders.map(({ name }) => name)
  const atBeta = { ...commandEnvironment(), ...WAIT, url: urlOf('beta'), secret, tls: { ca } }
  const [first, second] = await Promise.all([
    found({ charter }),
    found({ charter }),
    // God refuses until all founders have connected to it, which `found` waits for in the same way.
    eventually('the founders at the god of beta', () =>
      commandGod({ ...atBeta, command: 'found', names }).then(
        () => true,
        (error) => (/did not connect to it/.test(error.message) ? null : Promise.reject(error)),
      ),
    ),
  ])
  expect(second.parliament).toBe(first.parliament)
  await alpha.citizen.put('colour', 'green', WAIT)

  const delta = await start('delta')
  expect((await delta.citizen.get('colour', WAIT)).value).toBe('green')
  await gamma.leave()
  await expect(found({ charter, deadlineMs: 1 })).rejects.toMatchObject(
    refusal('NO_MAJORITY', /nothing was founded.*gamma/),
  )
  wipe('gamma')
  await expect(start('gamma', { dir: dirOf('beta') })).rejects.toMatchObject(refusal('USAGE', /ledger of beta/))
  await expect(start('gamma', { dir: join(dirOf('beta'), 'beta') })).rejects.toMatchObject(refusal('USAGE', /above/))
  expect(existsSync(join(dirOf('beta'), 'gamma'))).toBe(false)
  await (await start('gamma')).ready(WAIT)
  expect(await found({ charter })).toMatchObject({ parliament: first.parliament, isNew: false })
  expect(seatsOf(beta)).toEqual(['alpha', 'beta', 'gamma'])
  expect(delta.priest.status().role).toBe('learner')

  const twin = start('epsilon', { host: `delta=127.0.0.1:${portOf('epsilon')}` })
  await expect(twin).rejects.toMatchObject(refusal('USAGE', /delta runs at/))
  await expect(commandGod({ ...atBeta, command: 'down' })).rejects.toMatchObject(refusal('BAD_REQUEST', /SIGTERM/))

  // The chamber of a newcomer may connect to a founder.
  const origin = urlOf('delta').replace('wss', 'https')
  const answer = (url: string, headers = {}) => once(get(url, { ca: [...ca], headers, agent: false }), 'response')
  const upgrade = { connection: 'upgrade', upgrade: 'websocket' }
  const citizenDoor = `${urlOf('beta').replace('wss', 'https')}/citizen`
  const statusFor = async (from: string) => (await answer(citizenDoor, { ...upgrade, origin: from }))[0].statusCode
  // 400 is for the subprotocol that this request lacks.
  expect([await statusFor(origin), await statusFor('https://other.example')]).toEqual([400, 403])
})

test('when all founders are replaced, priests start again and newcomers join, and the old machine founds nothing', async () => {
  const { charter, folder, hosts, start, wipe, urlOf, hostOf, dirOf } = await machines(1)
  const alpha = await start('alpha')
  const { parliament } = await found({ charter })
  await alpha.citizen.put('colour', 'green', WAIT)
  const first = await start('delta')
  await first.citizen.changeRoll({ add: ['delta'], remove: ['alpha'] }, WAIT)
  await Promise.all([alpha.leave(), first.leave()])

  // Another parliament has the founder's address meanwhile.
  const other = join(folder, 'other')
  await writeCharter({ charter: other, hosts })
  const stranger = await start('alpha', { charter: other, dir: dirOf('stranger') })
  const delta = await start('delta')
  await delta.ready(WAIT)
  await stranger.leave()
  const epsilon = await start('epsilon', { at: urlOf('delta') })
  await epsilon.citizen.changeRoll({ add: ['epsilon'] }, WAIT)
  await Promise.all([delta.leave(), epsilon.leave()])
  const again = await Promise.all([start('delta'), start('epsilon')])
  expect((await again[1].citizen.get('colour', WAIT)).value).toBe('green')

  wipe('alpha')
  await start('alpha', { host: hostOf('alpha') })
  expect(await found({ charter, at: urlOf('delta') })).toMatchObject({ parliament, isNew: false })
  expect(seatsOf(again[0])).toEqual(['delta', 'epsilon'])
})

test("nothing is founded by another charter, by a service's secret, or while an address of `at` is silent", async () => {
  const { charter, folder, hosts, start, urlOf, dirOf } = await machines(2)
  const service = 'the secret of one service, and of no priest'
  const alpha = await start('alpha')
  const other = join(folder, 'other')
  await writeCharter({ charter: other, hosts })
  await expect(found({ charter: other })).rejects.toMatchObject(refusal('USAGE', /another authority.*same charter/))
  await expect(start('beta', { charter: other })).rejects.toMatchObject(refusal('USAGE', /another authority/))
  for (const file of ['ca.crt', 'ca.key']) cpSync(join(charter, file), join(other, file))
  await expect(start('beta', { charter: other })).rejects.toMatchObject(refusal('USAGE', /another secret/))
  expect(existsSync(dirOf('beta'))).toBe(false)

  const beta = await start('beta')
  // The priests run already, so this also shows that they read the rights again.
  writeFileSync(join(charter, 'billing'), service)
  writeFileSync(join(charter, 'rights.json'), JSON.stringify({ billing: { secretFiles: ['billing'], read: [''] } }))
  const as = { secret: service, tls: { ca: readFileSync(join(charter, 'ca.crt')) } }
  await eventually('the rights are in force', async () => {
    const citizen = new Citizen({ at: urlOf('alpha'), ...as })
    return await citizen
      .status()
      .catch(() => null)
      .finally(() => citizen.close())
  })
  const names = [nameOf('alpha'), nameOf('beta')]
  const command = commandGod({ ...commandEnvironment(), ...WAIT, ...as, url: urlOf('alpha'), command: 'found', names })
  await expect(command).rejects.toMatchObject({ code: 'WRONG_SECRET' })
  await expect(found({ charter, at: urlOf('delta'), deadlineMs: 1 })).rejects.toMatchObject({ code: 'UNREACHABLE' })
  expect([alpha, beta].map(isUnfounded)).toEqual([true, true])
})

test('a copy whose secret of several lines has got CRLF is refused by that cause', async () => {
  const secret = 'the first line of a secret\nand the second one'
  const { charter, folder, start } = await machines(2, secret)
  await start('alpha')
  const copy = join(folder, 'copy')
  cpSync(charter, copy, { recursive: true })
  writeFileSync(join(copy, 'secret'), secret.replace('\n', '\r\n'))
  await expect(found({ charter: copy })).rejects.toMatchObject(refusal('USAGE', /line ends, CRLF/))
  await expect(start('beta', { charter: copy })).rejects.toMatchObject(refusal('USAGE', /line ends, CRLF/))
})

test('down refuses a charter that the environment names, and says how to end priests or an island', async () => {
  const { charter } = await machines(1)
  expect(await terminal.run(['down'], { env: { PARLIAMENT_CHARTER: charter } })).toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringMatching(/PARLIAMENT_CHARTER.*SIGTERM.*--dir/),
  })
})

test('it ends if its port is taken, or if another process answers at its address, now or later', async () => {
  const { start, portOf, dirOf } = await machines(1)
  const elsewhere = { dir: dirOf('impostor'), listen: { host: '127.0.0.1', port: portOf('beta') } }
  const squatter = createServer((socket) => socket.destroy()).listen(portOf('alpha'), '127.0.0.1')
  await once(squatter, 'listening')
  await expect(start('alpha')).rejects.toMatchObject(refusal('USAGE', /is taken/))
  await once(squatter.close(), 'close')
  expect(existsSync(dirOf('alpha'))).toBe(false)

  const impostor = await start('alpha', elsewhere)
  const alpha = await start('alpha')
  await expect(soon('its end', impostor.done)).rejects.toMatchObject(refusal('USAGE', /another process answers/))
  await expect(start('alpha', elsewhere)).rejects.toMatchObject(refusal('USAGE', /another process answers/))
  expect(isUnfounded(alpha)).toBe(true)
})

test('a restored ledger that lies too deep is refused, and the line that restore prints puts it right', async () => {
  const { charter, folder, start } = await machines(1)
  const dir = join(folder, 'data')
  const shell = (line: string) => execSync(line, { cwd: folder })
  const restoreAt = (unixMs: number) =>
    restore({ file: backupOf(), dir: join(folder, 'restored'), priests: ['alpha'], unixMs: () => unixMs })
  const restored = await restoreAt(1.7e12)
  const empty = await start('alpha', { dir })
  shell('cp -R restored/alpha data/alpha')
  await expect(soon('its end', empty.done)).rejects.toMatchObject(refusal('USAGE', /alpha.alpha lies too deep/))
  shell('rm -r data/alpha/alpha && cp -R restored data')
  await expect(start('alpha', { dir })).rejects.toMatchObject(refusal('USAGE', /restored.alpha lies too deep/))

  const [, line = 'none'] =
    /parliament (adopt .*)/.exec(howToStart(restored, join(folder, 'restored'), null, readCharter(charter))) ?? []
  await terminal.json([...line.split(' '), '--dir', dir])
  const alpha = await start('alpha', { dir })
  expect((await alpha.citizen.get('shape', WAIT)).value).toBe('value of shape')
  await alpha.leave()
  await restoreAt(1.8e12)
  shell('cp -R restored/alpha data/alpha')
  await expect(start('alpha', { dir })).rejects.toMatchObject(refusal('USAGE', /too deep/))
  shell('rm -r data/alpha/alpha && cp -R restored/alpha data')
  await expect(start('alpha', { dir })).rejects.toMatchObject(refusal('USAGE', /copied over/))
})

test('a machine from before a restore stops, whether it starts before or after the others, and can learn from them', async () => {
  const { start, dirOf } = await machines(3)
  const [old, next] = [{ dir: dirOf('old') }, { dir: dirOf('next') }]
  const backup = { file: backupOf(), priests: NAMES.slice(0, 3) }
  await restore({ ...backup, ...old, unixMs: () => 1.7e12 })
  await restore({ ...backup, ...next })
  const gamma = await start('gamma', old)
  const [alpha] = await Promise.all([start('alpha', next), start('beta', next)])
  await alpha.citizen.put('shape', 'round', WAIT)
  const outdated = refusal('USAGE', /restored later.*gamma\.old/)
  await expect(soon('its end', gamma.done)).rejects.toMatchObject(outdated)
  await expect(start('gamma', old).then(({ done }) => soon('its end', done))).rejects.toMatchObject(outdated)
  for (const name of backup.priests) renameSync(join(old.dir, name), join(old.dir, `${name}.old`))
  expect((await (await start('gamma', old)).citizen.get('shape', WAIT)).value).toBe('round')
})

test('a founder that cannot dial its public address is founded, and a successor waits for its folder', async () => {
  const { charter, start, portOf, urlOf } = await machines(1)
  const listen = { host: '127.0.0.1', port: portOf('beta') }
  const first = await start('alpha', { listen })
  await found({ charter, at: urlOf('beta'), ...WAIT })
  await expect(start('alpha', { listen, takeOverMs: 1 })).rejects.toMatchObject({ code: 'USAGE' })
  const second = start('alpha', { listen, takeOverMs: DEADLINE_MS })
  for (let count = 0; count < 100; count++) await first.citizen.increment('count')
  await first.leave()
  expect((await (await second).citizen.increment('count')).value).toBe(101)
})

test('its own address among `at` and `god` is not taken for that of another process', async () => {
  const { charter, start, urlOf } = await machines(1)
  const own = urlOf('alpha').replace('wss:', 'ws:')
  const alpha = await start('alpha', { at: own, god: [own] })
  await Promise.race([found({ charter, ...WAIT }), alpha.done])
  await alpha.ready(WAIT)
})

test('behind a forwarded port and with a certificate from elsewhere, it takes its address for its own', async () => {
  const { charter, folder, start, portOf } = await machines(1)
  const sockets: Socket[] = []
  const forwarder = createServer((socket) => {
    const inner = connect(portOf('beta'), '127.0.0.1')
    for (const end of [socket, inner]) sockets.push(end.on('error', () => socket.destroy()))
    socket.pipe(inner).pipe(socket)
  }).listen(portOf('alpha'), '127.0.0.1')
  ends.push(() => [forwarder.close(), ...sockets.map((socket) => socket.destroy())])
  const other = join(folder, 'other')
  await writeCharter({ charter: other, hosts: ['127.0.0.1'] })
  const { tls } = await ownCertificate({ charter: other, hosts: [] })
  const files = { cert: join(folder, 'tls.crt'), key: join(folder, 'tls.key'), ca: join(other, 'ca.crt') }
  writeFileSync(files.cert, tls.cert ?? '')
  writeFileSync(files.key, tls.key ?? '')
  const alpha = await start('alpha', { files, listen: { host: '127.0.0.1', port: portOf('beta') } })
  await found({ charter, tls: { ca: tls.ca } })
  await alpha.ready(WAIT)
})

test('a parliament of a god and plain priests changes over priest by priest, without a failed call', async () => {
  const secret = 'the secret that this parliament has always had'
  const { charter, start, portOf, dirOf, urlOf } = await machines(3, secret)
  const names = NAMES.slice(0, 3)
  const god = new God({ names: names.map(nameOf), secret })
  await god.enter()
  ends.push(() => god.close())
  const running = new Map<string, Priest | Serving>()
  for (const name of names) {
    const listen = { host: '127.0.0.1', port: portOf(name) }
    const priest = new Priest({ name, dir: dirOf(name), secret, listen, god: [`ws://127.0.0.1:${god.port}`] })
    ends.push(() => priest.leave())
    running.set(name, priest)
    await priest.enter()
  }
  let count = 0
  const replaceAllUnderLoad = async (citizen: Citizen, more: Partial<ServeOptions>, meanwhile = async () => {}) => {
    ends.push(() => citizen.close())
    let isOver = false
    const load = (async () => {
      while (!isOver) expect((await citizen.increment('count')).value).toBe(++count)
    })()
    const replace = async () => {
      for (const name of names) {
        for (const each of running.values()) await each.ready(WAIT)
        await running.get(name)?.leave()
        if (name === 'alpha') await meanwhile()
        running.set(name, await start(name, more))
      }
      await running.get('gamma')?.ready(WAIT)
    }
    await Promise.all([load, replace().finally(() => (isOver = true))])
    citizen.close()
  }
  const plain = names.map((name) => urlOf(name).replace('wss', 'ws'))
  await replaceAllUnderLoad(new Citizen({ at: plain, secret, ...WAIT }), { allowPlain: true }, async () => {
    await expect(start('alpha')).rejects.toMatchObject(refusal('USAGE', /--allow-plain/))
    await expect(start('alpha', { allowPlain: true, dir: dirOf('none') })).rejects.toMatchObject(
      refusal('USAGE', /is empty/),
    )
  })
  const tls = { ca: readCharter(charter).authorities }
  await replaceAllUnderLoad(new Citizen({ at: names.map(urlOf), secret, tls, ...WAIT }), {})
  expect(await found({ charter })).toMatchObject({ isNew: false })
  await expect(Citizen.connect({ at: plain, secret, deadlineMs: 500 })).rejects.toThrow(/requires TLS/)
})

test('a member leaves at the end of its `await using` block', async () => {
  const { start } = await machines(1)
  const member = await start('alpha')
  await expect(member.leave({ everybody: true })).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await member.citizen.status({ signal: AbortSignal.timeout(50) }).catch(({ code }) => expect(code).not.toBe('CLOSED'))
  {
    await using _ = member
  }
  await expect(member.done).resolves.toBeUndefined()
  await expect(member.citizen.status()).rejects.toMatchObject({ code: 'CLOSED' })
})
