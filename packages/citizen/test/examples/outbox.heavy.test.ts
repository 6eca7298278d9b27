import { randomUUID } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { createTransport } from 'nodemailer'
import { SMTPServer } from 'smtp-server'
import { sendAgain } from '../../../../examples/outbox/outbox.js'
import { badDay, calmDay } from '../../../../testing/citizen/bad-day.js'
import { blockOf, moduleOf } from '../../../../testing/citizen/manual.js'
import { RightsIsland, SECRET } from '../../../../testing/citizen/rights-island.js'
import { ParliamentError } from '../../src/index.js'

/** examples/outbox, as TASKS starts it. */

const RECIPE = moduleOf('outbox/outbox') + blockOf('TASKS', 'An outbox')
const mails = (texts: readonly string[]) => texts.map((text, i) => [`mail/unsent/${i}`, JSON.stringify(text)] as const)
/** A transport of plain texts. */
const sending = (send: (mail: string) => unknown, verify = () => {}) => ({
  transport: { sendMail: async (mail: string) => (await send(mail)) ?? { rejected: [] }, verify: async () => verify() },
})
const MANY = Array.from({ length: 200 }, (_, i) => `${100 + i}`)

test('each mail is sent once after a long outage, a lost majority, a history that has moved on and two deploys', async () => {
  const { island, start, shop, soon, pass, pause, values, loseMajority, moveHistoryOn } = await badDay()
  const sent: string[] = []
  let isUp = false
  const verify = () => {
    if (!isUp) throw new Error('connect ECONNREFUSED')
  }
  const send = async (mail: string) => {
    verify()
    sent.push(mail)
    await pause(10)
  }
  const first = start(RECIPE, sending(send, verify))
  await pass(200)
  await soon(shop.putAll(mails(MANY)))
  await pass(40_000)
  await loseMajority()
  await moveHistoryOn()
  await first.stop()
  isUp = true
  const second = start(RECIPE, sending(send))
  await island.until(() => sent.length === 50, 30_000)
  const third = start(RECIPE, sending(send))
  await second.stop()
  await island.until(() => sent.length === MANY.length)
  await third.stop()
  expect([sent.sort(), await values('mail/')]).toEqual([MANY, []])
})

test.each(['is refused', 'finds no majority'])('a delete that %s is repeated without sending again', async (how) => {
  const { island, start, shop, soon, pass, pause, values, loseMajority } = await badDay()
  const send = jest.fn(() => pause(100))
  const { citizen } = start(RECIPE, sending(send))
  await soon(shop.putAll(mails(['one'])))
  await island.until(() => send.mock.calls.length === 1)
  if (how === 'finds no majority') await loseMajority()
  else jest.spyOn(citizen, 'transact').mockRejectedValueOnce(new ParliamentError('OVERLOADED', 'too many calls'))
  await pass(20_000)
  expect([send.mock.calls.length, await values('mail/')]).toEqual([1, []])
})

test('toMessage may be asynchronous, and sendMail need return nothing', async () => {
  const { start, shop, soon, pass, values } = await calmDay()
  const sendMail = jest.fn(async (_message: unknown) => {})
  const toMessage = async (value: string) => `to ${value}`
  const code = 'await runOutbox(citizen, { transport, toMessage, signal: shutdown })'
  await soon(shop.putAll(mails(['one'])))
  start(moduleOf('outbox/outbox') + code, { transport: { sendMail, verify() {} }, toMessage })
  await pass(40_000)
  expect([sendMail.mock.calls, await values('mail/')]).toEqual([[['to "one"']], []])
})

test('sendAgain overwrites no newer mail that waits under the same key', async () => {
  const { shop, soon, values } = await calmDay()
  await soon(shop.putAll([...mails(['new']), ['mail/failed/0', '"old"']]))
  await soon(sendAgain(shop))
  expect([await values('mail/unsent/'), await values('mail/failed/')]).toEqual([['"new"'], ['"old"']])
})

test('a mail that replaces one which is being sent is sent too, and a crash only repeats one', async () => {
  const { island, start, shop, soon, pass, pause, values } = await badDay()
  const send = jest.fn((_mail: string) => pause(100))
  const { citizen } = start(RECIPE, sending(send))
  for (const [at, mail] of ['old', 'new'].entries()) {
    await soon(shop.putAll(mails([mail])))
    await island.until(() => send.mock.calls.length > at)
  }
  citizen.close()
  start(RECIPE, sending(send))
  await pass(12_000)
  expect([send.mock.calls.flat(), await values('mail/')]).toEqual([['old', 'new', 'new'], []])
})

test('a leader that has lost its lock leaves its mail to the next one', async () => {
  const { island, start, shop, soon, pass, pause, values } = await badDay()
  const send = jest.fn(() => pause(500))
  start(RECIPE, sending(send))
  await soon(shop.putAll(mails(['one'])))
  await island.until(() => send.mock.calls.length === 1)
  const { holders } = await soon(shop.lockStatus('mail/leader'))
  await soon(
    Promise.all([shop.acquire('mail/leader'), ...holders.map(({ token }) => shop.freeLock('mail/leader', { token }))]),
  )
  await pass(1_000)
  expect(await values('mail/')).toEqual(['"one"'])
})

test('while the login is refused, the pause doubles up to a minute and no mail is blamed', async () => {
  const { island, start, shop, soon, pause, values } = await calmDay()
  const [sent, pauses] = [[] as string[], [] as number[]]
  let refusalsLeft = 2 * 14
  const logIn = () => {
    if (refusalsLeft-- > 0) throw Object.assign(new Error('Too many logins'), { code: 'EAUTH', responseCode: 454 })
  }
  const send = (mail: string) => {
    logIn()
    sent.push(mail)
  }
  const hurried = (ms: number) => pause(10).then(() => pauses.push(ms / 1_000))
  await soon(shop.putAll(mails(['one', 'two'])))
  start(RECIPE, { ...sending(send, logIn), pause: hurried })
  await island.until(() => sent.length === 2)
  // After each round over the two mails comes the usual second.
  expect(pauses.slice(0, 12)).toEqual([1, 2, 1, 4, 8, 1, 16, 32, 1, 60, 60, 1])

  refusalsLeft = 2
  await soon(shop.putAll(mails(['three'])))
  pauses.length = 0
  await island.until(() => sent.length === 3)
  expect(Math.max(...pauses)).toBe(1)
  await soon(pause(100))
  expect([sent, await values('mail/')]).toEqual([['one', 'two', 'three'], []])
})

test('a shutdown does not wait for the end of a pause', async () => {
  const { island, start, shop, soon } = await calmDay()
  const refuse = jest.fn(() => {
    throw new Error('connect ECONNREFUSED')
  })
  await soon(shop.putAll(mails(MANY)))
  const { stop } = start(RECIPE, sending(refuse, refuse))
  await island.until(() => refuse.mock.calls.length === 6)
  const stoppedAt = island.clock.now()
  await stop()
  expect(island.clock.now() - stoppedAt).toBeLessThan(500)
})

test('a mail that times out at a working server rests longer each time, and is set aside after five', async () => {
  const { start, shop, soon, pass, values } = await calmDay()
  const triedAt: number[] = []
  let seconds = 0
  const send = (mail: string) => {
    if (mail !== 'slow') return
    triedAt.push(seconds)
    throw Object.assign(new Error('Timeout'), { code: 'ETIMEDOUT' })
  }
  await soon(shop.putAll(mails(['slow', 'quick'])))
  start(RECIPE, { ...sending(send), performance: { now: () => 1_000 * seconds } })
  for (seconds of [0, 29, 30, 149, 150, 629, 630, 2_549]) await pass(1_500)
  expect(await values('mail/unsent/')).toEqual(['"slow"'])
  for (seconds of [2_550, 100_000]) await pass(1_500)
  expect(triedAt).toEqual([0, 30, 150, 630, 2_550])
  expect([await values('mail/unsent/'), await values('mail/failed/')]).toEqual([[], ['"slow"']])
})

test('a mail that has reached some recipients is not sent again if setting it aside fails at first', async () => {
  const { start, connect, shop, soon, pass, values } = await calmDay()
  const [citizen, send] = [connect(), jest.fn(() => ({ rejected: ['bob@home.test'] }))]
  jest.spyOn(citizen, 'transact').mockRejectedValueOnce(new ParliamentError('OVERLOADED', 'too many calls'))
  await soon(shop.putAll(mails(['one'])))
  start(RECIPE, sending(send), citizen)
  await pass(3_000)
  expect([send.mock.calls.length, await values('mail/failed/')]).toEqual([1, ['"one"']])
})

test('a backlog of several pages and of another format is sent', async () => {
  const { island, start, connect, shop, soon } = await calmDay()
  const [citizen, send] = [connect(), jest.fn((_mail: string) => {})]
  const page = citizen.page.bind(citizen)
  jest.spyOn(citizen, 'page').mockImplementation((range) => page(range, { limit: 2 }))
  await soon(shop.putAll(['a', 'b', 'c', 'd', 'e'].map((text) => [`mail/unsent/${text}`, text] as const)))
  start(RECIPE.replace('{ transport, signal: shutdown', '$&, toMessage: String'), sending(send), citizen)
  await island.until(() => send.mock.calls.length === 5, 900)
  expect(send.mock.calls.join('')).toBe('abcde')
})

describe('with nodemailer', () => {
  const answers = new Map<string, readonly [number, string]>()
  const nameIn = ({ address }: { address: string }) => address.replace(/@.*/, '')
  const judge = (address: { address: string }, _: unknown, done: (error?: Error) => void) => {
    const [responseCode, text] = answers.get(nameIn(address)) ?? []
    done(text === undefined ? undefined : Object.assign(new Error(text), { responseCode }))
  }
  const arrived: string[] = []
  const server = new SMTPServer({
    disabledCommands: ['AUTH', 'STARTTLS'],
    disableReverseLookup: true,
    onMailFrom: judge,
    onRcptTo: judge,
    onData(stream, { envelope }, done) {
      arrived.push(...envelope.rcptTo.map(nameIn))
      stream.on('end', () => done()).resume()
    },
  })
  let port: number
  beforeAll(async () => {
    const listening = server.listen(0, '127.0.0.1')
    await once(listening, 'listening')
    port = (listening.address() as AddressInfo).port
  })
  beforeEach(() => {
    arrived.length = 0
  })
  afterAll(() => new Promise<void>((done) => server.close(() => done())))

  let underWay: Promise<unknown> = Promise.resolve()
  function watchedTransport(options: { host: string; port: number }) {
    const transport = createTransport(options)
    return {
      sendMail: (mail: object) => (underWay = transport.sendMail(mail)),
      verify: () => (underWay = transport.verify()),
    }
  }
  /** Virtual time stands still while the real server is being asked. */
  async function work(pass: (ms: number) => Promise<void>, ms: number) {
    for (let left = ms; left > 0; left -= 20) await pass(20).then(() => underWay.catch(() => {}))
  }

  test('at a full quota, no bad mail holds up another, and only refused ones are set aside at once', async () => {
    answers
      .set('unknown', [550, 'No such user'])
      .set('malformed', [501, 'Bad address'])
      .set('busy', [450, 'Try later'])
      .set('blocked', [550, 'Not allowed'])
      .set('strict', [553, 'Sender address rejected'])
    const { start, connect, shop, soon, pass, values } = await badDay(RightsIsland.with({}), { secret: SECRET })
    const mail = (to: string, from = 'shop') =>
      JSON.stringify({ from: `${from}@shop.test`, to: to.includes('@') ? to : `${to}@home.test`, text: 'Hello' })
    const refused = [mail('ada@'), mail('unknown'), mail('malformed'), mail('zoe@home.test, busy@office.test')]
    const kept = ['no JSON', mail('busy'), mail('eve', 'blocked'), mail('strict')]
    await soon(shop.putAll([...refused, ...kept, mail('bob')].map((text, i) => [`mail/unsent/${i}`, text] as const)))
    await soon(shop.limitPrefix('mail/', 1))
    const { secret } = await soon(shop.accounts.add('mail', { write: ['mail/'] }))
    let now = 0
    const names = { transport: watchedTransport({ host: '127.0.0.1', port }), performance: { now: () => now } }
    const { citizen, console, stop } = start(RECIPE, names, connect({ secret }))
    await work(pass, 3_000)
    expect([await values('mail/failed/'), await values('mail/unsent/')]).toEqual([refused, kept])
    expect(arrived.splice(0)).toEqual(['zoe', 'bob'])
    expect(console.error).toHaveBeenCalledWith(expect.stringMatching(/mail\/unsent\/3 .*busy@office\.test/))

    answers.clear()
    await soon(sendAgain(citizen))
    now = 30_000
    await work(pass, 3_000)
    await stop()
    expect(arrived.sort()).toEqual(['busy', 'busy', 'eve', 'malformed', 'strict', 'unknown', 'zoe'])
    expect(await values('mail/')).toEqual([mail('ada@'), 'no JSON'])
  })

  test('main.js sends the mail of its order, and ends at SIGTERM', async () => {
    const { start, connect, soon, pass, values } = await calmDay()
    const process = Object.assign(new EventEmitter(), { argv: [], env: { SMTP_PORT: `${port}` } })
    const names = { Citizen: { connect: () => connect() }, process, randomUUID, createTransport: watchedTransport }
    const { done } = start(`{\n${moduleOf('outbox/outbox')}${moduleOf('outbox/main')} }`, names)
    await work(pass, 1_000)
    process.emit('SIGTERM')
    await soon(done)
    expect([arrived, await values('orders/'), await values('mail/')]).toEqual([['ada'], ['lamp'], []])
  })
})
