import { statSync } from 'node:fs'
import { Citizen, type ListedLock } from '@paxon/citizen'
import { leaseBody, lockBody } from '@paxon/law'
import { eventually, soon } from '../../../../testing/eventually.js'
import { isAlive } from '../../../../testing/processes/machine.js'
import type { Process } from '../../../../testing/processes/process.js'
import { Terminal } from './terminal.ts'

/** `parliament lock` and `decree transact`. */

const terminal = new Terminal()
let at: readonly string[]
let priest: number
beforeAll(async () => {
  const { url, pid } = await terminal.raiseOnePriest()
  at = ['--at', url]
  priest = pid
})
afterAll(() => terminal.clear())

/** Runs a script of `sh` under a lock. */
const hold = (name: string, script: string, ...flags: readonly string[]): Process =>
  terminal.start(['lock', name, ...at, ...flags, '--', 'sh', '-c', script])

const end = ({ ended }: Process) => soon('the end of a command', ended)

async function show(name: string): Promise<{ holders: { token: number; value: string }[]; waiting: string[] }> {
  const [status] = await terminal.json(['lock', name, '--show', ...at])
  return status as unknown as Awaited<ReturnType<typeof show>>
}

test('the command gets the token, its exit code is passed on, and the lock is free afterwards', async () => {
  const first = await end(hold('a', 'echo "$PARLIAMENT_TOKEN"; exit 7'))
  expect(first).toMatchObject({ code: 7, stderr: '' })
  const second = await end(hold('a', 'echo "$PARLIAMENT_TOKEN"; kill -9 $$'))
  expect(second.code).toBe(128 + 9)
  expect(Number(second.stdout)).toBeGreaterThan(Number(first.stdout))
  expect(await show('a')).toMatchObject({ holders: [], waiting: [] })
  expect((await end(terminal.start(['lock', 'a', ...at, '--', 'no-such-command']))).code).toBe(127)
  expect((await terminal.run(['lock', 'a', ...at])).code).toBe(2)
})

test('others wait for their turn, or give up with exit code 5; --show names them', async () => {
  const holder = hold('b', 'echo begin; while :; do sleep 0.1; done', '--value', 'ada')
  await holder.line('begin')
  expect(await end(hold('b', 'echo never', '--wait', '0s'))).toMatchObject({ code: 5, stdout: '' })
  const next = hold('b', 'echo "next"', '--value', 'bob')
  await eventually('bob waits', async () => ((await show('b')).waiting.includes('bob') ? true : null))
  expect((await show('b')).holders).toMatchObject([{ value: 'ada' }])
  // Whoever is told to end while it waits leaves the queue.
  next.kill('SIGTERM')
  expect((await end(next)).code).toBe(1)
  await eventually('nobody waits', async () => ((await show('b')).waiting.length === 0 ? true : null))
  holder.kill('SIGKILL')
})

test('--permits lets so many commands run together, and cannot be combined with --shared', async () => {
  const holders = [1, 2].map(() => hold('pool', 'echo begin; exec sleep 60', '--permits', '2'))
  for (const holder of holders) await holder.line('begin')
  expect(await end(hold('pool', 'echo never', '--permits', '2', '--wait', '0s'))).toMatchObject({ code: 5, stdout: '' })
  expect(await end(hold('pool', 'echo never', '--permits', '2', '--shared'))).toMatchObject({ code: 2, stdout: '' })
  for (const holder of holders) holder.kill('SIGTERM')
  await Promise.all(holders.map(end))
})

test('--show says when more may wait than it names', async () => {
  const citizen = await Citizen.connect({ at: at.filter((word) => word !== '--at') })
  const queueUp = async () => {
    const { decree: lease } = await citizen.propose(leaseBody(600_000))
    await citizen.propose(lockBody('crowded', { lease, permits: 1, value: 'ada', wait: true }))
  }
  await Promise.all(Array.from({ length: 502 }, queueUp)).finally(() => citizen.close())
  expect(await show('crowded')).toMatchObject({ moreMayWait: true, waitingCount: 501 })
  const lines = (await terminal.run(['lock', 'crowded', '--show', ...at])).stdout.trim().split('\n')
  expect(lines.slice(1 + 500)).toEqual([expect.stringMatching(/more.*500/)])
})

test('readers run together; locks lists them, and unlock takes the lock from one of them or from all', async () => {
  const citizen = await Citizen.connect({ at: at.filter((word) => word !== '--at') })
  const writer = await citizen.acquire('shelf/a')
  const read = (who: string) => hold('shelf/a', 'echo begin; exec sleep 60', '--shared', '--ttl', '10s', '--value', who)
  const readers = [read('ada'), read('bob\tby')]
  await eventually('both wait', async () => (await citizen.lockStatus('shelf/a')).waitingCount === 2 || null)
  await writer.release().finally(() => citizen.close())
  for (const reader of readers) await reader.line('begin')
  const listed = (await terminal.json(['locks', 'shelf/', ...at])) as unknown as ListedLock[]
  expect(listed).toMatchObject([{ name: 'shelf/a', holders: [{ mode: 'shared' }, { mode: 'shared' }], waiting: [] }])
  const lines = (await terminal.run(['locks', 'shelf/', ...at])).stdout.trim().split('\n')
  expect(lines.map((line) => line.split('\t').length)).toEqual([6, 6])

  const { token, lease } = listed[0]?.holders[0] ?? {}
  const unlock = (...flags: readonly string[]) => terminal.run(['unlock', 'shelf/a', ...at, ...flags])
  expect((await unlock()).code).toBe(2)
  expect(await unlock('--token', `${token}`)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/--lease.*--all/),
  })
  expect((await unlock('--token', `${token}`, '--lease', `${lease}`)).code).toBe(0)
  expect((await unlock('--token', `${token}`, '--lease', `${lease}`)).code).toBe(5)
  expect(JSON.parse((await unlock('--token', `${token}`, '--all', '--json')).stdout)).toMatchObject({ freed: 1 })
  for (const reader of readers) expect((await end(reader)).code).toBe(3)
})

test('a signal is passed on to the command, and the lock is given back when it has ended', async () => {
  const holder = hold('c', 'trap "echo told; exit 9" TERM; echo begin; while :; do sleep 0.1; done')
  await holder.line('begin')
  holder.kill('SIGTERM')
  expect(await end(holder)).toMatchObject({ code: 9, stdout: 'begin\ntold\n' })
  expect((await show('c')).holders).toEqual([])
})

/** Ignores SIGTERM, also in a process that it has started. */
const STUBBORN =
  'trap "echo told" TERM; sh -c \'trap "" TERM; while :; do : > alive; sleep 0.1; done\' & echo "pids $$ $!"; while :; do sleep 0.1; done'
const pidsIn = (line: string): number[] => line.split(' ').slice(1).map(Number)

test('when the lock is in danger, the whole group gets SIGTERM, and SIGKILL before the lock can be lost', async () => {
  const holder = hold('d', STUBBORN, '--ttl', '6s')
  const pids = pidsIn(await holder.line('pids'))
  process.kill(priest, 'SIGSTOP')
  const stoppedAt = Date.now()
  try {
    await holder.line('told')
    await eventually('all are killed', () => (pids.some(isAlive) ? null : true))
    // Some systems keep a dead process on their list for seconds, so what it did last counts.
    expect(statSync(terminal.path('alive')).mtimeMs - stoppedAt).toBeLessThan(6_000)
  } finally {
    process.kill(priest, 'SIGCONT')
  }
  expect((await end(holder)).code).toBe(3)
})

test('when the command line itself is killed, its command does not go on', async () => {
  const holder = hold('e', STUBBORN, '--ttl', '2s')
  const pids = pidsIn(await holder.line('pids'))
  holder.kill('SIGKILL')
  await holder.line('told')
  await eventually('all are killed', () => (pids.some(isAlive) ? null : true))
})

test('decree transact reads a transaction from stdin, and ends with 1 if a condition did not hold', async () => {
  const transact = (input: string) => terminal.run(['decree', 'transact', ...at], { input })
  const input = '{"if":[{"key":"x","is":null}],"then":[{"put":"x","value":"4"}],"else":[{"get":"x"}]}'
  const first = await transact(input)
  const { decree, result } = JSON.parse(first.stdout)
  expect({ code: first.code, result }).toEqual({ code: 0, result: { ok: true, results: [{ version: decree }] } })
  const second = await transact(input)
  expect(second.code).toBe(1)
  expect(JSON.parse(second.stdout).result).toEqual({ ok: false, results: [{ value: '4', version: decree }] })
  const ifRange = (count: number, newest: number) =>
    transact(JSON.stringify({ ifRanges: [{ prefix: 'x', count, newest }], then: [] }))
  expect([await ifRange(1, decree), await ifRange(0, 0)]).toMatchObject([{ code: 0 }, { code: 1 }])
  expect(await transact('{"then":')).toMatchObject({ code: 2, stdout: '' })
  // Editors and PowerShell write a byte order mark.
  expect(await transact('\uFEFF{"then":[{"get":"x"}]}')).toMatchObject({ code: 0 })
  expect(await transact('{"then":[{"put":"x"}]}')).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/value/),
  })
})
