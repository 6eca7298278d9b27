import type { Name } from '@paxon/synod'
import { Island } from '../../../../testing/priest/island.ts'

/*
 * A president is refused and stands again, with two requests still in flight. Before it has promised its new ballot, it
 * votes in a ballot between the two, for other decrees at the same numbers. Its client must not get their answers.
 */

const json = (operation: object) => Buffer.from(JSON.stringify(operation))

async function clientAt(island: Island, name: string) {
  const citizen = island.greeting(name)
  const session = await citizen.session()
  let seq = 0
  const ask = (message: object) => {
    const id = citizen.ask({ left: 5_000, ...message } as never)
    return () => citizen.reply(id)
  }
  const write = (operation: object) => ask({ type: 'petition', session, seq: ++seq, acked: 0, body: json(operation) })
  return { ask, write, put: (key: string) => write({ op: 'put', key, value: 'v' }) }
}
type Client = Awaited<ReturnType<typeof clientAt>>

/**
 * Returns the replies to the deposed president's two requests, and the successor's reply for the second number. Returns
 * null if the president resigned instead of standing again.
 */
async function duel(
  startMs: number,
  ofSuccessor: (client: Client) => ReturnType<Client['ask']>,
  ofOld: typeof ofSuccessor,
) {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  await island.pass(startMs)
  const { hub } = island
  const old = island.president.name
  const others = island.names.filter((name) => name !== old)
  const clients = new Map<Name, Client>()
  for (const name of island.names) clients.set(name, await clientAt(island, name))
  const at = (name: Name) => clients.get(name) as Client
  await island.pass(300)

  // The president's links stall, but one late answer keeps it in office while the others elect a successor.
  for (const name of others) hub.cut(name, old)
  await island.pass(160)
  for (const name of others) hub.cut(old, name)
  await island.pass(380)
  for (const name of others) hub.mend(name, old)
  await island.pass(1)
  for (const name of others) hub.cut(name, old)
  const presides = (name: string) => island.host(name).status.president === name
  await island.until(() => others.some(presides))
  const [successor, third] = [others.find(presides), others.find((name) => !presides(name))] as [Name, Name]

  // The successor passes an olive-day and two requests, and dies. Only then is the old president asked.
  const theirs = await ofSuccessor(at(successor))()
  await at(successor).put('later')()
  if (!presides(old)) return null
  const { log } = island.host(old)
  log.length = 0
  const [first, second] = [at(old).put('first'), ofOld(at(old))]
  await island.pass(2)
  island.host(successor).kill()
  await island.pass(60)

  // The third priest refuses the old president. Then the successor's last messages arrive.
  hub.mend(old, third)
  await island.pass(2)
  hub.mend(third, old)
  await island.pass(0)
  if (log.some((line) => line.startsWith('resigned')) || !log.some((line) => line.startsWith('stood'))) return null
  hub.mend(successor, old)
  hub.mend(old, successor)
  return { theirs, ours: [await first(), await second()] }
}

const get = (key: string) => (client: Client) =>
  client.ask({ type: 'inquiry', level: 'decree', seen: 0, body: json({ op: 'get', key }) })
const session = (client: Client) => client.ask({ type: 'session' })
const save = (client: Client) => client.ask({ type: 'save' })

test.each([
  ['a put', (client: Client) => client.put('y'), (client: Client) => client.put('x')],
  ['a session', session, session],
  ['a read by decree', get('theirs'), get('ours')],
  // The two decrees have the same bytes, but a backup of the earlier one would lack an acknowledged put.
  ['a snapshot', save, save],
])('a president that stands again gives no request the answer of another decree: %s', async (_, theirs, ours) => {
  // Election timeouts are random, so the schedule reaches its case only from some start times.
  let replies = null
  for (let startMs = 1_500; replies === null && startMs < 2_500; startMs += 25)
    replies = await duel(startMs, theirs, ours)
  const unknown = { type: 'error', code: 'OUTCOME_UNKNOWN', outcome: 'unknown' }
  expect(replies).toMatchObject({ theirs: { type: 'answer' }, ours: [unknown, unknown] })
})
