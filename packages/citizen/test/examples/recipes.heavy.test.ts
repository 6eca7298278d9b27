import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { settled } from '../../../../testing/citizen/citizen.js'
import { RightsIsland } from '../../../../testing/citizen/rights-island.js'
import { twoPrograms } from '../../../../testing/citizen/two-programs.js'

/** Runs the lines of TASKS and MOVING. */

const page = (name: string) => readFileSync(join(__dirname, `../../../../docs/programs/${name}.md`), 'utf8')
const recipe = (title: string) =>
  `${
    page('TASKS')
      .split(`## ${title}\n`)[1]
      ?.split(/```(?:js)?/)[1]
  }`
const run = (code: string, names: object): Promise<unknown> =>
  new Function(...Object.keys(names), `return (async () => { ${code} })()`)(...Object.values(names))

test('the recipes elect, list and consume', async () => {
  const { island, ada, soon, pause, read } = await twoPrograms()
  const [stop, log] = [new AbortController(), jest.fn()]
  const names = {
    citizen: ada,
    shutdown: stop.signal,
    console: { log, error: log },
    nextPlan: () => pause(20).then(() => 'ready'),
  }
  const running = ['Leader election', 'Service discovery', 'Each change exactly once'].map((title) =>
    run(recipe(title), names),
  )
  await island.pass(200)
  await soon(ada.put('orders/1', 'lamp'))
  await island.pass(200)
  stop.abort()
  await soon(Promise.all(running))
  expect([await read('plan'), await read('invoices/orders/1'), log.mock.calls]).toEqual([
    'ready',
    'lamp',
    [[['http://10.0.0.1']]],
  ])
})

test("a team's outbox outlasts an outage of its mail server, and sets aside a mail that is refused", async () => {
  const island = await RightsIsland.with({})
  const soon = <T>(call: Promise<T>) => settled(island, call, 60_000)
  const { secret } = await soon(island.as('shared', island.president).accounts.add('mail', { write: ['mail/'] }))
  const [ada, bob] = [island.as('', island.president, { secret }), island.as('', island.follower, { secret })]
  const [stop, sent, upAt] = [new AbortController(), [] as string[], island.clock.now() + 60_000]
  const send = async (mail: string) => {
    if (island.clock.now() < upAt) throw new Error('connect ECONNREFUSED')
    if (mail === 'to nobody') throw Object.assign(new Error('no such user'), { responseCode: 550 })
    sent.push(mail)
  }
  const names = { shutdown: stop.signal, console: { error() {} }, send }
  const running = [ada, bob].map((citizen) => run(recipe('An outbox'), { ...names, citizen }))
  await island.pass(200)
  for (const [at, mail] of ['first', 'to nobody', 'last'].entries())
    await soon(ada.atomically((tx) => tx.put(`mail/outbox/${at}`, mail, { ttlMs: 10_000 })))
  await island.pass(65_000)
  stop.abort()
  await soon(Promise.all(running))
  expect([sent, (await soon(ada.get('mail/refused/1'))).value]).toEqual([['first', 'last'], 'to nobody'])
  island.closeCitizens()
})

test('each call in the table for those who move in does its job', async () => {
  const { ada, soon } = await twoPrograms()
  const names = {
    citizen: ada,
    key: 'a/k',
    text: 'v',
    prefix: 'a/',
    ifVersion: null,
    ms: 5_000,
    name: 'l',
    names: ['l', 'm'],
    work: () => 'done',
    lease: await soon(ada.lease()),
    stop: jest.fn(),
  }
  await soon(ada.put('a/z', ''))
  const results: unknown[] = []
  for (const [, code] of page('MOVING').matchAll(/\| `([^`]*(?:citizen|lease)\.[^`]*)` \|$/gm))
    results.push(await soon(run(`const got = await ${code}; return got?.next ? (await got.next()).value : got`, names)))
  expect(results).toMatchObject([
    {},
    'v',
    { deleted: true },
    { key: 'a/z' },
    { ok: true },
    'done',
    { kind: 'state' },
    { end: expect.anything() },
    { signal: { aborted: false } },
    undefined,
    true,
    'done',
    null,
    'done',
    { name: 'l' },
  ])
  // A lease that was ended on purpose is not lost.
  expect(names.stop).not.toHaveBeenCalled()
})
