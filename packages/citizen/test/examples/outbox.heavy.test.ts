import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { createTransport } from 'nodemailer'
import { SMTPServer } from 'smtp-server'
import { badDay } from '../../../../testing/citizen/bad-day.js'
import { blockOf, run } from '../../../../testing/citizen/manual.js'
import { RightsIsland, SECRET } from '../../../../testing/citizen/rights-island.js'
import { ParliamentError } from '../../src/index.js'

/** The outbox of TASKS. */

jest.setTimeout(120_000)

const RECIPE = blockOf('TASKS', 'An outbox')
const PREFIX = /prefix: '(.*?)'/.exec(RECIPE)?.[1]
const mails = (texts: readonly string[]) => texts.map((text, i) => [`${PREFIX}${i}`, text] as const)
const MANY = Array.from({ length: 200 }, (_, i) => `${100 + i}`)

test('each mail is sent once after a long outage, a lost majority, a history that has moved on and two deploys', async () => {
  const { island, start, shop, soon, pass, pause, values, loseMajority, moveHistoryOn } = await badDay()
  const sent: string[] = []
  let isUp = false
  const send = async (mail: string) => {
    if (!isUp) throw new Error('connect ECONNREFUSED')
    sent.push(mail)
    await pause(10)
  }
  const first = start(RECIPE, { send })
  await pass(200)
  await soon(shop.putAll(mails(MANY)))
  await pass(40_000)
  await loseMajority()
  await moveHistoryOn()
  await first.stop()
  isUp = true
  const second = start(RECIPE, { send })
  await island.until(() => sent.length === 50, 30_000)
  const third = start(RECIPE, { send })
  await second.stop()
  await island.until(() => sent.length === MANY.length)
  await third.stop()
  expect([sent.sort(), await values('mail/')]).toEqual([MANY, []])
})

test.each(['is refused', 'finds no majority'])('a delete that %s is repeated without sending again', async (how) => {
  const { island, start, shop, soon, pass, pause, values, loseMajority } = await badDay()
  const send = jest.fn(() => pause(100))
  const { citizen } = start(RECIPE, { send })
  await soon(shop.putAll(mails(['one'])))
  await island.until(() => send.mock.calls.length === 1)
  if (how === 'finds no majority') await loseMajority()
  else jest.spyOn(citizen, 'transact').mockRejectedValueOnce(new ParliamentError('OVERLOADED', 'too many calls'))
  await pass(20_000)
  expect([send.mock.calls.length, await values('mail/')]).toEqual([1, []])
})

test('a mail that replaces one which is being sent is sent too, and a crash only repeats one', async () => {
  const { island, start, shop, soon, pass, pause, values } = await badDay()
  const send = jest.fn((_mail: string) => pause(100))
  const { citizen } = start(RECIPE, { send })
  for (const [at, mail] of ['old', 'new'].entries()) {
    await soon(shop.putAll(mails([mail])))
    await island.until(() => send.mock.calls.length > at)
  }
  citizen.close()
  start(RECIPE, { send })
  await pass(12_000)
  expect([send.mock.calls.flat(), await values('mail/')]).toEqual([['old', 'new', 'new'], []])
})

test('a leader that has lost its lock leaves its mail to the next one', async () => {
  const { island, start, shop, soon, pass, pause, values } = await badDay()
  const send = jest.fn(() => pause(500))
  start(RECIPE, { send })
  await soon(shop.putAll(mails(['one'])))
  await island.until(() => send.mock.calls.length === 1)
  const { holders } = await soon(shop.lockStatus('mail/leader'))
  await soon(
    Promise.all([shop.acquire('mail/leader'), ...holders.map(({ token }) => shop.freeLock('mail/leader', { token }))]),
  )
  await pass(1_000)
  expect(await values('mail/')).toEqual(['one'])
})

test('with nodemailer at a full quota, no bad mail holds up another, and only refused ones are set aside', async () => {
  const answers = new Map<string, readonly [number, string]>([
    ['unknown', [550, 'No such user']],
    ['malformed', [501, 'Bad address']],
    ['busy', [450, 'Try later']],
    ['blocked', [550, 'Not allowed']],
    ['strict', [553, 'Sender address rejected']],
  ])
  const judge = ({ address }: { address: string }, _: unknown, done: (error?: Error) => void) => {
    const [responseCode, text] = answers.get(address.replace(/@.*/, '')) ?? []
    done(text === undefined ? undefined : Object.assign(new Error(text), { responseCode }))
  }
  const arrived: string[] = []
  const server = new SMTPServer({
    disabledCommands: ['AUTH', 'STARTTLS'],
    disableReverseLookup: true,
    onMailFrom: judge,
    onRcptTo: judge,
    onData(stream, { envelope }, done) {
      arrived.push(...envelope.rcptTo.map(({ address }) => address.replace(/@.*/, '')))
      stream.on('end', () => done()).resume()
    },
  })
  const listening = server.listen(0, '127.0.0.1')
  await once(listening, 'listening')
  try {
    const transport = createTransport({ host: '127.0.0.1', port: (listening.address() as AddressInfo).port })
    const { start, connect, shop, soon, pass, values } = await badDay(RightsIsland.with({}), { secret: SECRET })
    let sending: Promise<unknown> = Promise.resolve()
    const send = (text: string) => {
      sending = transport.sendMail(JSON.parse(text))
      return sending
    }
    /** Virtual time stands still while a real mail is on its way. */
    const work = async (ms: number) => {
      for (let left = ms; left > 0; left -= 20) await pass(20).then(() => sending.catch(() => {}))
    }
    const mail = (to: string, from = 'shop') =>
      JSON.stringify({ from: `${from}@shop.test`, to: to.includes('@') ? to : `${to}@home.test`, text: 'Hello' })
    const refused = [mail('ada@'), mail('unknown'), mail('malformed')]
    const kept = ['no JSON', mail('busy'), mail('eve', 'blocked'), mail('strict')]
    await soon(shop.putAll(mails([...refused, ...kept, mail('bob')])))
    await soon(shop.limitPrefix('mail/', 1))
    const { secret } = await soon(shop.accounts.add('mail', { write: ['mail/'] }))
    const { citizen, stop } = start(RECIPE, { send }, connect({ secret }))
    await work(3_000)
    expect([arrived, await values('mail/failed/'), await values('mail/unsent/')]).toEqual([['bob'], refused, kept])

    answers.clear()
    await soon(run(blockOf('TASKS', 'An outbox', 1), { citizen }))
    await work(35_000)
    await stop()
    expect(arrived.sort()).toEqual(['bob', 'busy', 'eve', 'malformed', 'strict', 'unknown'])
    expect(await values('mail/')).toEqual([mail('ada@'), 'no JSON'])
  } finally {
    await new Promise<void>((done) => server.close(() => done()))
  }
})
