import { cpSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { ledgerIn, run } from '../../../../testing/processes/command-server.ts'
import { leftovers, NOTHING } from './leftovers.ts'
import { Terminal } from './terminal.ts'

/** Folders of priests that were deleted, or replaced by others. */

const terminal = Terminal.forEachTest()

const up = (dir: string, ...flags: readonly string[]) => [
  ...['up', '--dir', dir, '--port', '0', '--json', '--log-level', 'silent'],
  ...flags,
]

/** Runs an island while `meanwhile` runs. @returns the id of its parliament */
async function raised(dir: string, meanwhile: () => Promise<unknown>, ...flags: readonly string[]): Promise<string> {
  const island = terminal.start(up(dir, ...flags))
  const { parliament } = JSON.parse(await island.line('ready')) as { parliament: string }
  await meanwhile()
  island.kill('SIGTERM')
  expect((await island.ended).code).toBe(0)
  return parliament
}

test("if a priest's folder belongs to another parliament, `up` says which, and starts nobody", async () => {
  const theirs = await raised('away', async () => {}, '--priests', '1')
  const ours = await raised('island', () => terminal.json(['decree', 'put', 'x', '3', '--dir', 'island']))
  const alpha = terminal.path('island', 'alpha')
  rmSync(alpha, { recursive: true })
  cpSync(terminal.path('away', 'alpha'), alpha, { recursive: true })

  const record = readFileSync(terminal.path('island', 'island.json'), 'utf8')
  const { code, stdout } = await terminal.run(up('island'))
  expect(code).toBe(2)
  expect(JSON.parse(stdout)).toEqual({
    error: {
      code: 'USAGE',
      message: expect.stringMatching(new RegExp(`${theirs}.* alpha.*${ours}.* beta, gamma, island\\.json`)),
      outcome: 'none',
    },
  })
  expect(await leftovers(terminal.folder)).toEqual(NOTHING)
  expect(readFileSync(terminal.path('island', 'island.json'), 'utf8')).toBe(record)

  // Without its folder alpha learns from the others.
  rmSync(alpha, { recursive: true })
  const again = await raised('island', async () =>
    expect(await terminal.json(['inquire', 'x', '--dir', 'island'])).toMatchObject([{ value: '3' }]),
  )
  expect(again).toBe(ours)
})

// That this takes less than 10 s is tested in packages/priest (readmission.test.ts), with a clock that no other process
// can delay.
test('a priest whose folder was deleted does not vote until a decree gives its seat to the new ledger; then its vote is enough', async () => {
  const island = new Cluster({ mode: 'up' })
  try {
    const { god } = await island.start('--no-restart', '--messagebook')
    expect(await island.run('decree', 'put', 'x', '1')).toMatchObject({ code: 0 })
    const before = (await ledgerIn(island.folderOf('beta'))).head

    await island.signal('beta', 'SIGKILL')
    await island.up.logs(({ event, priest }) => event === 'priest ended' && priest === 'beta')
    rmSync(join(island.dir, 'beta'), { recursive: true })
    const beta = island.startPriest('beta', { flags: ['--god', god, '--messagebook'] })
    expect(await beta.says('learner')).toMatchObject({
      why: expect.stringMatching(/./),
    })
    const { from } = await beta.says('readmitted')
    const events = beta.said.map(({ event }) => event)
    expect(events.indexOf('learner')).toBeLessThan(events.indexOf('readmitted'))
    expect(events.slice(0, events.indexOf('readmitted'))).not.toContain('stood')
    await island.becomes('beta', 'counts', ({ role, passed }) => role === 'legislator' && passed >= Number(from) - 1)

    const { head, decrees } = await ledgerIn(island.folderOf('beta'))
    expect(head).toMatchObject({ name: 'beta', parliament: before.parliament, incarnation: 2 })
    expect(head.birth).not.toBe(before.birth)
    // It has not voted for anything that passed before it was back.
    expect(decrees[0]).toMatchObject({ decree: 1, ballot: null })

    const president = await island.president()
    const other = ['alpha', 'gamma'].find((name) => name !== president) ?? 'alpha'
    await island.signal(other, 'SIGKILL')
    expect(await island.run('decree', 'put', 'x', '2')).toMatchObject({ code: 0 })

    // The last decree has a majority only with the vote of the new ledger.
    const { code, said } = await run('audit', island.dir, '--trace')
    expect([code, said]).toMatchObject([0, [{ ok: true, violations: [] }]])
  } finally {
    await island.remove()
  }
})
