import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { join } from 'node:path'
import { CLOSE } from '@paxon/wire'
import { soon } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { runningCommand } from '../../src/running-command.ts'
import { parliament } from '../in-process.ts'
import { openMutePriest } from './mute-priest.ts'

const island = new Cluster({ mode: 'up' })
afterAll(() => island.remove())

const failure = (code: string, outcome: string) => ({ error: { code, message: expect.stringMatching(/./), outcome } })

/** A port that another process has. */
async function takePort(): Promise<{ server: Server; port: number }> {
  const server = createServer()
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const address = server.address()
  if (address === null || typeof address === 'string') throw new Error('no port')
  return { server, port: address.port }
}

test('if no priest can be reached, certainly nothing was done', async () => {
  const { server, port } = await takePort()
  await new Promise((resolve) => server.close(resolve))
  const at = ['--at', `ws://127.0.0.1:${port}`]
  const unreachable = { code: 1, said: [failure('UNREACHABLE', 'none')] }
  expect(await run('decree', 'put', 'x', '1', ...at, '--deadline', '500ms')).toEqual(unreachable)
  expect(await run('inquire', 'x', ...at, '--deadline', '500ms')).toEqual(unreachable)
  expect(await run('status', ...at)).toMatchObject({ code: 1, said: [{ present: false, pid: null }] })
})

test('a decree that a priest accepted and never answered may have passed: exit code 3', async () => {
  const { url, close, heard } = await openMutePriest()
  try {
    const closed = once(heard, 'closed')
    const decree = await run('decree', 'put', 'x', '1', '--at', url, '--deadline', '1s')
    expect(decree).toEqual({ code: 3, said: [failure('OUTCOME_UNKNOWN', 'unknown')] })
    expect(await soon('its goodbye', closed)).toMatchObject([{ code: CLOSE.GOING }])
    const inquiry = await run('inquire', 'x', '--at', url, '--deadline', '1s')
    expect(inquiry).toMatchObject({ code: 1, said: [{ error: { outcome: 'none' } }] })
  } finally {
    await close()
  }
})

test('if a port is taken, nothing is started', async () => {
  const { server, port } = await takePort()
  try {
    const gods = await run('up', '--dir', island.dir, '--port', String(port))
    expect(gods).toEqual({ code: 2, said: [failure('USAGE', 'none')] })
    const alphas = await run('up', '--dir', island.dir, '--port', String(port - 1))
    expect(alphas).toEqual({ code: 2, said: [failure('USAGE', 'none')] })
    expect(existsSync(join(island.dir, 'island.json'))).toBe(false)
    const priests = await run('priest', '--name', 'alpha', '--dir', island.dir, '--listen', `127.0.0.1:${port}`)
    expect(priests.code).toBe(2)
    expect(priests.said.at(-1)).toEqual(failure('USAGE', 'none'))
  } finally {
    await new Promise((resolve) => server.close(resolve))
  }
})

test('without a majority a decree fails. It is not known whether it may still pass if the president had it already', async () => {
  await island.start()
  const president = await island.president()
  const others = island.names.filter((name) => name !== president)
  const citizen = island.citizen(president)
  try {
    await citizen.put('x', '1')
    for (const name of others) await island.signal(name, 'SIGSTOP')
    const late = citizen.put('x', '2', { deadlineMs: 2_000 })
    await expect(late).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' })

    await island.becomes(president, 'presides no more', (status) => status.president === null)
    const at = ['--at', island.urlOf(president), '--deadline', '3s']
    const after = await run('decree', 'put', 'x', '3', ...at)
    expect(after).toEqual({ code: 1, said: [failure('NO_PRESIDENT', 'none')] })
    expect(await run('inquire', 'x', ...at)).toEqual({ code: 1, said: [failure('NO_PRESIDENT', 'none')] })
    const { code, stderr } = await parliament(`put x 3 --at ${island.urlOf(president)} --deadline 1s`)
    expect([code, stderr]).toEqual([6, expect.stringMatching(/No answer.* 1 of 3 present, a majority needs 2/)])
    await parliament(`put x 3 --at ${island.urlOf(president)} --deadline 1s --json`)
    expect(runningCommand.attendance).toBeNull()

    const status = await run('status', '--dir', island.dir)
    expect(status.code).toBe(0)
    const reached = status.said.map(({ name, present }) => [name, present])
    expect(reached).toEqual(island.priests.map(({ name }) => [name, name === president]))

    island.thaw()
    expect(await island.run('decree', 'put', 'x', '4')).toMatchObject({ code: 0 })
    expect(await run('inquire', 'x', '--dir', island.dir)).toMatchObject({ code: 0, said: [{ value: '4' }] })
  } finally {
    citizen.close()
  }
})

test('while a majority is absent a decree fails, and it passes once `parliament present` has brought one back', async () => {
  const president = await island.president()
  const [one = '', other = ''] = island.names.filter((name) => name !== president)
  const god = ['--dir', island.dir]
  for (const name of [one, other]) expect(await run('absent', name, ...god)).toMatchObject({ code: 0 })
  const failed = await run('decree', 'put', 'x', '5', '--at', island.urlOf(president), '--deadline', '2s')
  expect(failed.code).not.toBe(0)
  expect(await run('present', one, ...god)).toMatchObject({ code: 0 })
  expect(await island.run('decree', 'put', 'x', '6')).toMatchObject({ code: 0 })
  expect(await run('present', other, ...god)).toMatchObject({ code: 0 })

  // A priest that hangs may still become absent later.
  await island.signal(other, 'SIGSTOP')
  const unknown = { code: 3, said: [failure('OUTCOME_UNKNOWN', 'unknown')] }
  expect(await run('absent', other, ...god)).toEqual(unknown)
  island.thaw()
  expect(await run('present', other, ...god)).toMatchObject({ code: 0 })
})
