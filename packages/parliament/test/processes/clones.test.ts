import { once } from 'node:events'
import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { NodeDisk, readLedger } from '@paxon/ledger'
import { nameOf } from '@paxon/synod'
import { DEADLINE_MS, eventually } from '../../../../testing/eventually.js'
import { freePorts } from '../../../../testing/processes/machine.js'
import { writeCharter } from '../../src/charter/write-charter.ts'
import { found } from '../../src/serving/found.ts'
import { machines } from './machines.ts'

const WAIT = { deadlineMs: DEADLINE_MS }
const THREE = ['alpha', 'beta', 'gamma']

/** A running parliament, and a copy of its charter that has other addresses for the same names. */
async function production(names: readonly string[]) {
  const site = await machines(names.length)
  const { charter, folder, start, dirOf } = site
  const priests = await Promise.all(names.map((name) => start(name)))
  await found({ charter, ...WAIT })
  await Promise.all(priests.map((each) => each.ready(WAIT)))
  await priests[0]?.citizen.put('mail', 'real customers', WAIT)
  const ledgerOf = (name: string) => readLedger(new NodeDisk(), join(dirOf(name), name))
  await eventually('stored addresses', () =>
    names.every((name) => ledgerOf(name)?.durableState.addresses.has(nameOf(name))),
  )
  const ports = await freePorts(names.length + 1)
  const hosts = names.map((name, i) => `${name}=127.0.0.1:${ports[i]}`)
  const charterFor = async (name: string, founders: string[]) => {
    const copy = join(folder, name)
    await writeCharter({ charter: copy, hosts: founders })
    for (const file of ['secret', 'ca.crt', 'ca.key']) cpSync(join(charter, file), join(copy, file))
    return copy
  }
  const staging = await charterFor('staging', hosts)
  const clone = (name: string) => {
    const dir = join(folder, `clone-of-${name}`)
    cpSync(dirOf(name), dir, { recursive: true })
    return { charter: staging, host: hosts[names.indexOf(name)], dir }
  }
  return { ...site, priests, ledgerOf, clone, charterFor, elsewhere: `alpha=127.0.0.1:${ports.at(-1)}` }
}

const refusalOf = (url: string) => ({
  code: 'USAGE',
  message: expect.stringMatching(new RegExp(`runs at ${url} .*"parliament restore"`)),
})

test('clones of running priests do not start, also if the original has moved since', async () => {
  const { priests, start, clone, urlOf, hostOf, ledgerOf, elsewhere } = await production(THREE)
  const clones = THREE.map(clone)
  const pagesOf = () => THREE.map((name, i) => readdirSync(join(clones[i]?.dir ?? '', name, 'ledger')))
  const pages = pagesOf()
  for (const [i, name] of THREE.entries())
    await expect(start(name, clones[i])).rejects.toMatchObject(refusalOf(urlOf(name)))
  rmSync(join(clones[1]?.dir ?? '', 'beta', 'STOPPED.json'))
  const unchanged = { dir: clones[1]?.dir, host: hostOf('beta') }
  await expect(start('beta', unchanged)).rejects.toMatchObject(refusalOf(urlOf('beta')))

  rmSync(join(clones[0]?.dir ?? '', 'alpha', 'STOPPED.json'))
  await priests[0]?.leave()
  const moved = await start('alpha', { host: elsewhere })
  await moved.ready(WAIT)
  await expect(start('alpha', clones[0])).rejects.toMatchObject(refusalOf(elsewhere.replace('alpha=', 'wss://')))
  expect(pagesOf()).toEqual(pages)
  expect(THREE.map((name) => ledgerOf(name)?.me?.incarnation)).toEqual([1, 1, 1])
})

test('the clone of an only priest does not start', async () => {
  const { start, clone, urlOf } = await production(['alpha'])
  await expect(start('alpha', clone('alpha'))).rejects.toMatchObject(refusalOf(urlOf('alpha')))
})

test('a refused clone stays stopped while its original is down, until its stop is lifted', async () => {
  const { priests, start, clone, urlOf } = await production(['alpha'])
  const copy = clone('alpha')
  const refusal = refusalOf(urlOf('alpha'))
  await expect(start('alpha', copy)).rejects.toMatchObject(refusal)
  const { id } = JSON.parse(readFileSync(join(copy.dir, 'alpha', 'STOPPED.json'), 'utf8'))
  await expect(start('alpha', { ...copy, lift: [id] })).rejects.toMatchObject(refusal)
  await priests[0]?.leave()
  for (const options of [{}, { resume: true }, { lift: ['0'.repeat(32)] }])
    await expect(start('alpha', { ...copy, ...options })).rejects.toThrow(id)
  await (await start('alpha', { ...copy, lift: [id] })).leave()
  expect((await (await start('alpha', copy)).citizen.get('mail', WAIT)).value).toBe('real customers')
})

test("a clone's stop is void after a newer copy, although no client has written since", async () => {
  const { priests, start, clone, urlOf, ledgerOf } = await production(['alpha'])
  const [alpha] = priests
  await eventually('an idle ledger', async () => {
    const batch = ledgerOf('alpha')?.batch
    await setTimeout(1_500)
    return batch === ledgerOf('alpha')?.batch
  })
  await expect(start('alpha', clone('alpha'))).rejects.toMatchObject(refusalOf(urlOf('alpha')))
  await alpha?.leave()
  expect((await (await start('alpha', clone('alpha'))).citizen.get('mail', WAIT)).value).toBe('real customers')
})

test('a whole parliament moves to other folders and addresses', async () => {
  const { priests, start, clone } = await production(THREE)
  await Promise.all(priests.map((each) => each.leave({ all: true })))
  const [alpha] = await Promise.all(THREE.map((name) => start(name, clone(name))))
  expect((await alpha?.citizen.get('mail', WAIT))?.value).toBe('real customers')
})

test('a priest moves although a load balancer has its previous address', async () => {
  const { priests, start, portOf, elsewhere } = await production(THREE)
  await priests[0]?.leave()
  const balancer = createServer((socket) => {
    const beta = connect(portOf('beta'), '127.0.0.1')
    for (const each of [socket, beta]) each.on('error', () => {})
    socket.pipe(beta).pipe(socket)
  })
  await once(balancer.listen(portOf('alpha'), '127.0.0.1').unref(), 'listening')
  try {
    await (await start('alpha', { host: elsewhere })).ready(WAIT)
  } finally {
    balancer.close()
  }
})

test('a priest moves although one of another parliament has its name, its secret and its previous address', async () => {
  const { priests, start, folder, charterFor, hostOf, elsewhere } = await production(THREE)
  const other = { charter: await charterFor('other', [elsewhere]), dir: join(folder, 'other-data') }
  const founder = await start('alpha', { ...other, host: elsewhere })
  await found({ charter: other.charter, ...WAIT })
  await founder.ready(WAIT)
  await Promise.all([founder.leave(), priests[0]?.leave()])
  await start('alpha', { ...other, charter: await charterFor('swapped', [hostOf('alpha')]) })
  const moved = await start('alpha', { host: elsewhere })
  expect((await moved.citizen.get('mail', WAIT)).value).toBe('real customers')
})
