import { once } from 'node:events'
import { copyFileSync, readdirSync, writeFileSync } from 'node:fs'
import { type CloseReason, type DoorName, WebSocketNetwork } from '@paxon/messenger'
import { Priest } from '@paxon/priest'
import { birthOf, nameOf } from '@paxon/synod'
import {
  type CitizenRequest,
  CLOSE,
  encodeFrame,
  encodeGodMessage,
  encodeHello,
  encodeRequests,
  type FrameParts,
  type PeerHello,
} from '@paxon/wire'
import { soon } from '../../../../testing/eventually.js'
import type { Ended, Process } from '../../../../testing/processes/process.js'
import { openMutePriest } from './mute-priest.ts'
import { Terminal } from './terminal.ts'

/**
 * The error codes and close codes of docs/reference/ERRORS.md, as commands and sockets get them from a god and two
 * priests.
 */

const terminal = Terminal.forEachTest()

/** Refuses decrees that contain "never". Its answers to inquiries are not those of the key-value law. */
const HEADSTRONG = `export default class {
  name = 'headstrong'; version = 1
  apply(decree, number) {
    return Buffer.from(JSON.stringify(Buffer.from(decree).includes('never') ? { refused: 'it says never' } : { version: number }))
  }
  query() { return Buffer.from('quite another answer') }
  snapshot() { return new Uint8Array() } restore() {}
}`

async function start(name: string, ...flags: readonly string[]): Promise<{ run: Process; url: string }> {
  const run = terminal.start(['priest', '--name', name, '--listen', '127.0.0.1:0', '--law', 'law.mjs', ...flags])
  const { citizens } = JSON.parse(await run.line('"event":"listening"')) as { citizens: string }
  return { run, url: citizens }
}

/** Exit code, and what it says with --json. */
const said = ({ code, stdout }: Ended) => ({ exit: code, ...(JSON.parse(stdout) as { error?: object }).error })
const failure = (exit: number, code: string, outcome: string, message = /./) => ({
  exit,
  code,
  outcome,
  message: expect.stringMatching(message),
})

const hello = (change: Partial<Extract<CitizenRequest, { type: 'hello' }>> = {}): FrameParts =>
  encodeRequests([{ type: 'hello', versions: [5, 5], parliament: null, seen: 0, ...change }])

/** Connects, and sends these frames. @returns why the other side closed the connection */
async function closed(url: string, door: DoorName, ...frames: readonly FrameParts[]): Promise<CloseReason> {
  return await soon(`the end at the door ${door} of ${url}`, (await visit(url, door, ...frames)).end)
}

interface Visit {
  readonly end: Promise<CloseReason>
  /** Settles with the first frame from the other side. */
  readonly answered: Promise<void>
}

function visit(url: string, door: DoorName, ...frames: readonly FrameParts[]): Promise<Visit> {
  const dial = { url, door, timeoutMs: 5_000, maxFrameBytes: 1024 * 1024 }
  const visit = new Promise<Visit>((resolve, reject) => {
    new WebSocketNetwork().dial(dial, (connection, failed) => {
      if (connection === null) return reject(new Error(failed?.message))
      const answered = new Promise<void>((heard) => {
        connection.onFrame = () => heard()
      })
      const end = new Promise<CloseReason>((ended) => {
        connection.onClose = ended
      })
      for (const frame of frames) connection.send(frame)
      resolve({ end, answered })
    })
  })
  return soon(`the door ${door} of ${url}`, visit)
}

test('codes and close codes as commands and sockets meet them', async () => {
  writeFileSync(terminal.path('law.mjs'), HEADSTRONG)
  const god = terminal.start(['god', '--found', 'alpha,beta', '--listen', '127.0.0.1:0', '--json'])
  const { god: godUrl } = JSON.parse(await god.line('listening')) as { god: string }
  const alpha = await start('alpha', '--god', godUrl)
  const at = ['--at', alpha.url]
  const decree = async (key: string, ...flags: readonly string[]) =>
    said(await terminal.run(['decree', 'put', key, '1', ...at, ...flags, '--json']))

  expect(await decree('x', '--deadline', '1s')).toEqual(failure(1, 'UNFOUNDED', 'none'))

  // Two connections that claim to be beta, then beta itself.
  const likeBeta = (digit: string) =>
    encodeGodMessage({
      type: 'hello',
      versions: [1, 1],
      name: nameOf('beta'),
      incarnation: 1,
      birth: birthOf(digit.repeat(16)),
      empty: true,
      founding: null,
      seated: false,
      voted: null,
      law: { name: 'headstrong', version: 1 },
      address: { peer: 'ws://127.0.0.1:9', citizens: 'ws://127.0.0.1:9' },
      pid: 1,
    })
  const first = await visit(godUrl, 'god', likeBeta('1'))
  await first.answered
  const second = await visit(godUrl, 'god', likeBeta('2'))
  expect(await first.end).toEqual({ code: CLOSE.REPLACED, reason: expect.stringContaining('beta') })
  const beta = await start('beta', '--god', godUrl)
  expect((await second.end).code).toBe(CLOSE.REPLACED)
  await god.line('founded')

  expect(await decree('never')).toEqual(failure(1, 'REFUSED_BY_LAW', 'none', /it says never/))
  expect(await decree('k'.repeat(1_025))).toEqual(failure(1, 'TOO_LARGE', 'none', /1024/))
  const inquiry = said(await terminal.run(['inquire', 'x', ...at, '--json']))
  expect(inquiry).toEqual(failure(1, 'BAD_REQUEST', 'none', /key-value/))

  const noise = [new Uint8Array([7, 7, 7])]
  const late = closed(alpha.url, 'citizen')
  const crowd = await Promise.all(Array.from({ length: 33 }, () => visit(alpha.url, 'peer')))
  expect(await Promise.race(crowd.map(({ end }) => end))).toEqual({
    code: CLOSE.OVERLOADED,
    reason: expect.stringContaining('32'),
  })
  expect((await closed(alpha.url, 'citizen', noise)).code).toBe(CLOSE.BAD_FRAME)
  expect((await closed(alpha.url, 'citizen', encodeRequests([{ type: 'status', id: 1 }]))).reason).toMatch(/hello/)
  expect((await closed(godUrl, 'god', noise)).code).toBe(CLOSE.BAD_FRAME)
  expect(await closed(alpha.url, 'citizen', hello({ versions: [7, 9] }))).toEqual({
    code: CLOSE.VERSION,
    reason: expect.stringContaining('upgrade the priest'),
  })
  expect(await closed(alpha.url, 'citizen', hello({ parliament: 'f'.repeat(32) }))).toEqual({
    code: CLOSE.WRONG_PARLIAMENT,
    reason: expect.stringMatching(/alpha .*[0-9a-f]{32}/),
  })
  expect(await late).toEqual({ code: CLOSE.LATE, reason: expect.stringContaining('3000') })
  // The 33 silent connections at the other door end in the same way, except for the one that was too many.
  const ends = await Promise.all(crowd.map(({ end }) => end))
  expect(ends.filter(({ code }) => code === CLOSE.LATE)).toHaveLength(32)

  const inside = await visit(beta.url, 'citizen', hello())
  await inside.answered
  await terminal.json(['absent', 'beta', '--god', godUrl])
  expect(await inside.end).toEqual({ code: CLOSE.ABSENT, reason: expect.stringContaining('beta') })
  expect((await closed(beta.url, 'citizen', hello())).code).toBe(CLOSE.ABSENT)

  const unmet = said(await terminal.run(['absent', 'gamma', '--god', godUrl, '--json']))
  expect(unmet).toEqual(failure(1, 'BAD_REQUEST', 'none', /gamma/))

  const last = await visit(alpha.url, 'citizen', hello())
  await last.answered
  expect(await terminal.run(['down', '--god', godUrl])).toMatchObject({ code: 0 })
  expect((await last.end).code).toBe(CLOSE.GOING)
  for (const run of [god, alpha.run, beta.run]) expect((await run.ended).code).toBe(0)
  expect((await god.ended).stderr).toMatch(/"state":"waiting".*beta/)
})

test('close codes 4001 and 4003 come with what is wrong: a field, a law, a name; the log counts frames that cannot be read', async () => {
  writeFileSync(terminal.path('law.mjs'), HEADSTRONG)
  const { run, url } = await start('alpha')
  const veto = encodeFrame([{ type: 'veto', id: 1 }], [])
  for (let times = 0; times < 3; times++)
    expect(await closed(url, 'citizen', veto)).toEqual({ code: CLOSE.BAD_FRAME, reason: expect.stringMatching(/type/) })

  const law = { name: 'headstrong', version: 1 }
  const peer = (change: Partial<PeerHello>) => {
    const of = {
      name: nameOf('beta'),
      incarnation: 1,
      birth: birthOf('1'.repeat(16)),
      founding: null,
      law,
      alpha: null,
    }
    const life = { start: 1, life: '2'.repeat(16), batch: 0, remembers: [], addresses: {} }
    return closed(url, 'peer', encodeHello({ type: 'hello', versions: [10, 10], ...of, ...life, ...change }))
  }
  expect(await peer({ law: { name: 'meek', version: 2 } })).toEqual({
    code: CLOSE.WRONG_PARLIAMENT,
    reason: expect.stringMatching(/meek 2.*headstrong 1/),
  })
  expect(await peer({ name: nameOf('alpha') })).toEqual({
    code: CLOSE.WRONG_PARLIAMENT,
    reason: expect.stringContaining('alpha'),
  })
  run.kill('SIGTERM')
  const { code, stdout } = await run.ended
  expect(code).toBe(0)
  const lines = stdout.split('\n').filter((line) => line.includes('"event":"fault"'))
  const faults = lines.map((line) => JSON.parse(line) as { code: number; count?: number })
  expect(faults.filter((fault) => fault.code === CLOSE.BAD_FRAME).map(({ count }) => count)).toEqual([undefined, 2])
})

test('UNPROVED: a connection without the secret is closed with the reason', async () => {
  writeFileSync(terminal.path('secret'), 'open-sesame-5b1f')
  writeFileSync(terminal.path('law.mjs'), HEADSTRONG)
  const { run, url } = await start('alpha', '--secret-file', 'secret')
  for (const door of ['peer', 'citizen'] as const)
    expect(await closed(url, door, hello())).toEqual({
      code: CLOSE.UNPROVED,
      reason: expect.stringContaining('--secret-file'),
    })
  run.kill('SIGTERM')
  expect((await run.ended).code).toBe(0)
})

test('ABORTED: Ctrl-C ends a decree that a priest has with exit code 3, and an inquiry with 1', async () => {
  const { url, close, heard } = await openMutePriest()
  try {
    for (const [args, exit, outcome] of [
      [['decree', 'put', 'x', '1'], 3, 'unknown'],
      [['inquire', 'x'], 1, 'none'],
    ] as const) {
      const asked = once(heard, 'asked')
      const run = terminal.start([...args, '--at', url, '--json'])
      await soon('the request', asked)
      run.kill('SIGINT')
      expect(said(await run.ended)).toEqual(failure(exit, 'ABORTED', outcome))
    }
  } finally {
    await close()
  }
})

test('the outcome of a decree is printed even if Ctrl-C comes twice, as through npx', async () => {
  const { url, close, heard } = await openMutePriest()
  const asked = once(heard, 'asked')
  const run = terminal.start(['decree', 'put', 'x', '1', '--at', url, '--json'])
  await soon('the request', asked)
  const again = setInterval(() => run.kill('SIGINT'), 1)
  try {
    expect(said(await run.ended)).toEqual(failure(3, 'ABORTED', 'unknown'))
  } finally {
    clearInterval(again)
    await close()
  }
})

test('WRONG_PARLIAMENT: a folder with pages of two parliaments is exit code 2 for a command, and this code for a program', async () => {
  const pages = (dir: string) =>
    readdirSync(terminal.path(dir, 'alpha', 'ledger')).filter((name) => name.endsWith('.page'))
  const live = async (dir: string, lives: number) => {
    for (let life = 1; life <= lives; life++) {
      const up = terminal.start(['up', '--dir', dir, '--port', '0', '--priests', '1', '--json'])
      await up.line('ready')
      up.kill('SIGTERM')
      expect((await up.ended).code).toBe(0)
    }
  }
  // The first page of each ledger is from before the founding, so a later page is replaced. The third must still follow
  // it.
  await Promise.all([live('d', 3), live('e', 2)])
  const [page = ''] = pages('d')
    .filter((name) => pages('e').includes(name))
    .slice(1)
  copyFileSync(terminal.path('e', 'alpha', 'ledger', page), terminal.path('d', 'alpha', 'ledger', page))
  const words = /d\/alpha.*[0-9a-f]{32}, [0-9a-f]{32}/
  const ended = await terminal.run(['priest', '--name', 'alpha', '--dir', 'd', '--listen', '127.0.0.1:0', '--json'])
  expect(said(ended)).toEqual(failure(2, 'USAGE', 'none', words))
  const priest = new Priest({ name: 'alpha', dir: terminal.path('d'), listen: { host: '127.0.0.1', port: 0 } })
  const isDone = expect(priest.done).rejects.toMatchObject({ code: 'WRONG_PARLIAMENT' })
  await expect(priest.enter()).rejects.toMatchObject({
    code: 'WRONG_PARLIAMENT',
    outcome: 'none',
    message: expect.stringMatching(words),
  })
  await isDone
})
