import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { replacedStop, stoppedFile } from '@paxon/priest'
import { nameOf } from '@paxon/synod'
import { eventually } from '../../../../testing/eventually.js'
import type { Process } from '../../../../testing/processes/process.js'
import { Terminal } from './terminal.ts'

const terminal = Terminal.forEachTest()

/** God, who founds a parliament of one priest. */
async function startGod(): Promise<{ run: Process; url: string }> {
  const run = terminal.start(['god', '--found', 'alpha', '--listen', '127.0.0.1:0', '--json'])
  const { god: url } = JSON.parse(await run.line('listening')) as { god: string }
  return { run, url }
}

/** Starts a priest, and waits until it listens. */
async function priest(flags: readonly string[]): Promise<{ run: Process; at: string[] }> {
  const run = terminal.start(callOf(flags))
  const { citizens } = JSON.parse(await run.line('"event":"listening"')) as { citizens: string }
  return { run, at: ['--at', citizens] }
}

const callOf = (flags: readonly string[]): string[] => [
  'priest',
  '--name',
  'alpha',
  '--dir',
  'd',
  '--listen',
  '127.0.0.1:0',
  ...flags,
]

const note = () => JSON.parse(readFileSync(terminal.path('d/alpha/STOPPED.json'), 'utf8'))

/**
 * Each start ends at once with the same code, and says what to do. With --resume the priest runs, and the note is gone.
 */
async function resumed(exit: number, flags: readonly string[]): Promise<{ run: Process; at: string[] }> {
  const { why } = note()
  for (let start = 1; start <= 2; start++) {
    const { code, stdout } = await terminal.run(callOf(flags))
    expect(code).toBe(exit)
    const last = JSON.parse(stdout.trim().split('\n').at(-1) ?? '')
    expect(last).toMatchObject({ event: 'ended', priest: 'alpha', exit })
    expect(last.msg).toContain(why)
    expect(last.msg).toContain('--resume')
  }
  const resumes = await priest([...flags, '--resume'])
  expect(existsSync(terminal.path('d/alpha/STOPPED.json'))).toBe(false)
  return resumes
}

test('a failed write to the ledger ends a priest with 74; what was acknowledged is there after --resume', async () => {
  const god = await startGod()
  const flags = ['--god', god.url]
  const { run, at } = await priest(flags)
  await god.run.line('founded')
  await terminal.json(['decree', 'put', 'x', 'kept', ...at])
  // From now on a file of the priest cannot grow beyond 4 KiB (EFBIG). That is enough for STOPPED.json.
  execFileSync('prlimit', ['--pid', String(run.pid), '--fsize=4096'])
  const last = await terminal.run(['decree', 'put', 'x', 'lost', ...at, '--deadline', '2s', '--json'])
  // The decree was proposed, and its client cannot know that the vote for it has reached no disk.
  expect(last.code).toBe(3)
  expect(JSON.parse(last.stdout)).toMatchObject({ error: { outcome: 'unknown' } })
  const { code, stdout } = await run.ended
  expect(code).toBe(74)
  expect(stdout).toMatch(/"event":"ended","exit":74,.*EFBIG/)
  expect(note()).toEqual({ exit: 74, why: expect.stringContaining('EFBIG') })

  const back = await resumed(74, flags)
  expect(await terminal.json(['inquire', 'x', ...back.at])).toMatchObject([{ value: 'kept' }])
  await terminal.json(['decree', 'put', 'x', 'again', ...back.at])
})

test('an island whose priests were replaced names the way out, and starts with up --lift', async () => {
  const [up, id] = [['up', '--dir', 'd', '--priests', '1', '--port', '0'], 'a'.repeat(32)]
  const runUp = async (flags: string[], words: string[]) => {
    const run = terminal.start([...up, ...flags])
    await run.line('is ready')
    const [answer] = await terminal.json([...words, '--dir', 'd'])
    await terminal.json(['down', '--dir', 'd'])
    await run.ended
    return answer
  }
  await runUp([], ['put', 'x', 'kept'])
  stoppedFile(terminal.path('d/alpha')).leave(replacedStop(nameOf('alpha'), 'b'.repeat(32), id, 'ws://127.0.0.1:1'))
  const { code, stderr } = await terminal.start(up).ended
  expect([code, stderr]).toEqual([2, expect.stringContaining('--lift')])
  expect(stderr).not.toContain('--resume')
  expect(readFileSync(terminal.path('d/alpha/log.jsonl'), 'utf8')).toContain(`--lift ${id}`)
  expect(await runUp(['--lift', id], ['get', 'x'])).toMatchObject({ value: 'kept' })
})

test('a page that cannot be read ends a priest with 74, and so does each start until --resume', async () => {
  const page = terminal.path('d/alpha/ledger/00000001.page')
  mkdirSync(page, { recursive: true })
  const { code, stdout } = await terminal.run(callOf([]))
  expect(code).toBe(74)
  expect(stdout).toMatch(/"event":"stopped","exit":74,.*EISDIR/)
  expect(note()).toEqual({ exit: 74, why: expect.stringContaining('EISDIR') })
  rmSync(page, { recursive: true })
  await resumed(74, [])
})

test('an unexpected error of the process ends a priest with 70, and so does each start until --resume', async () => {
  const law = BRITTLE.replace('{', "{ constructor() { setTimeout(() => { throw new Error('bang') }, 300) }")
  writeFileSync(terminal.path('brittle.mjs'), law)
  const flags = ['--law', 'brittle.mjs']
  const { code, stdout } = await terminal.run(callOf(flags))
  expect(code).toBe(70)
  expect(stdout).toMatch(/"event":"broken",.*bang/)
  expect(note()).toEqual({ exit: 70, why: expect.stringContaining('bang') })
  writeFileSync(terminal.path('brittle.mjs'), BRITTLE)
  await resumed(70, flags)
})

test('an unexpected error for want of a file descriptor leaves no note', async () => {
  const error = "Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' })"
  const law = BRITTLE.replace('{', `{ constructor() { setTimeout(() => { throw ${error} }, 300) }`)
  writeFileSync(terminal.path('brittle.mjs'), law)
  const { code } = await terminal.run(callOf(['--law', 'brittle.mjs']))
  expect(code).toBe(70)
  expect(existsSync(terminal.path('d/alpha/STOPPED.json'))).toBe(false)
})

/** Throws at decrees and questions that contain "break", and at questions that are not JSON. */
const BRITTLE = `export default class {
  name = 'brittle'; version = 1
  apply(decree, number) {
    if (Buffer.from(decree).includes('break')) throw new Error('two and two is five')
    return Buffer.from(JSON.stringify({ version: number }))
  }
  query(question) {
    if (JSON.parse(Buffer.from(question)).key === 'break') throw new Error('no such olive')
    return Buffer.from('{"value":null,"version":null}')
  }
  snapshot() { return new Uint8Array() } restore() {}
}`

test('a law that throws ends a priest with 70, and so does each start until --resume', async () => {
  writeFileSync(terminal.path('brittle.mjs'), BRITTLE)
  const god = await startGod()
  const flags = ['--god', god.url, '--law', 'brittle.mjs']
  const { run, at } = await priest(flags)
  await god.run.line('founded')
  await terminal.json(['decree', 'put', 'x', '3', ...at])
  const asking = terminal.start(['decree', 'put', 'x', 'break', ...at, '--json'])
  const { code, stdout } = await run.ended
  // The citizen would go on looking for a priest.
  asking.kill('SIGINT')
  const asked = await asking.ended
  expect(asked.code).toBe(3)
  expect(JSON.parse(asked.stdout)).toMatchObject({ error: { outcome: 'unknown' } })
  expect(code).toBe(70)
  expect(stdout).toMatch(/"event":"ended","exit":70,.*two and two is five/)
  expect(note()).toEqual({ exit: 70, why: expect.stringContaining('two and two is five') })
  // The decree has passed, so the priest needs a law that can carry it out.
  writeFileSync(terminal.path('brittle.mjs'), BRITTLE.replaceAll('break', 'anything else'))
  const back = await resumed(70, flags)
  await terminal.json(['decree', 'put', 'x', '4', ...back.at])
})

test('a question at which the law throws stops no priest: `up` becomes ready, and the citizen gets the error of the law', async () => {
  writeFileSync(terminal.path('brittle.mjs'), BRITTLE)
  const up = terminal.start(['up', '--priests', '1', '--port', '0', '--law', 'brittle.mjs', '--json'])
  await up.line('ready')
  for (const level of ['linearizable', 'decree']) {
    const { code, stdout } = await terminal.run(['inquire', 'break', '--level', level, '--json'])
    expect(code).toBe(1)
    const message = expect.stringMatching(/brittle.*no such olive/)
    expect(JSON.parse(stdout)).toEqual({ error: { code: 'REFUSED_BY_LAW', message, outcome: 'none' } })
  }
  await terminal.json(['decree', 'put', 'x', '3'])
  expect(await terminal.run(['down'])).toMatchObject({ code: 0 })
  expect((await up.ended).code).toBe(0)
})

const FICKLE = `export default class {
  name = 'fickle'; version = 1
  apply() { return Buffer.from(JSON.stringify({ version: 1 + Math.floor(Math.random() * 1e9) })) }
  query() { return Buffer.from('{"value":null,"version":null}') }
  snapshot() { return new Uint8Array() } restore() {}
}`

test('a law that uses chance is found out after a decree: LAW_NOT_DETERMINISTIC', async () => {
  writeFileSync(terminal.path('fickle.mjs'), FICKLE)
  const up = terminal.start(['up', '--port', '0', '--law', 'fickle.mjs', '--json'])
  await up.line('ready')
  await terminal.json(['decree', 'put', 'x', '3'])
  const ends = ['--deadline', '1s', '--json']
  const refused = await eventually('LAW_NOT_DETERMINISTIC', async () => {
    const ended = await terminal.run(['decree', 'put', 'x', '4', ...ends])
    return ended.stdout.includes('LAW_NOT_DETERMINISTIC') ? ended : null
  })
  const { error } = JSON.parse(refused.stdout)
  expect(error).toMatchObject({ message: expect.stringContaining('fickle') })
  expect(refused.code).toBe(error.outcome === 'none' ? 1 : 3)
  const inquiry = await terminal.run(['inquire', 'x', ...ends])
  expect(inquiry.code).toBe(1)
  expect(JSON.parse(inquiry.stdout)).toMatchObject({ error: { code: 'LAW_NOT_DETERMINISTIC', outcome: 'none' } })
  expect(await terminal.run(['down'])).toMatchObject({ code: 0 })
  expect((await up.ended).code).toBe(0)
})

test('`up` ends if too many priests have stopped because of errors, and names the command that brings them back', async () => {
  const up = ['up', '--port', '0', '--priests', '1', '--json']
  const first = terminal.start(up)
  await first.line('ready')
  first.kill('SIGTERM')
  await first.ended
  writeFileSync(terminal.path('island/alpha/STOPPED.json'), JSON.stringify({ exit: 74, why: 'ENOSPC' }))
  const { code, stdout } = await terminal.run(up)
  expect(code).toBe(2)
  const { error } = JSON.parse(stdout)
  expect(error).toMatchObject({ code: 'USAGE', message: expect.stringContaining('alpha') })
  const [, words = ''] = /"parliament (priest .* --resume)"/.exec(error.message) ?? []
  await terminal.start(words.split(' ')).line('"event":"entered"')
  await terminal.start(up).line('ready')
  expect(await terminal.run(['down'])).toMatchObject({ code: 0 })
})
