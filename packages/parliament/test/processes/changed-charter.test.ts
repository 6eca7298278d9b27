import { execFileSync } from 'node:child_process'
import { copyFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { eventually } from '../../../../testing/eventually.js'
import { type Command, run } from '../../../../testing/processes/command.js'
import { Island } from '../../../../testing/processes/island.js'
import { freePorts } from '../../../../testing/processes/machine.js'

// One priest of `serve`, whose charter is changed while it runs.

let island: Island
let priest: Command
let host = ''
const file = (path = '') => join(dirname(island.dir), path)
const start = (...words: string[]) => island.start(...words, '--charter', file('charter'))
const ask = (...words: string[]) => run(...words, '--charter', file('charter'))

beforeAll(async () => {
  island = new Island()
  host = `127.0.0.1:${await freePorts(1)}`
  await ask('init', host)
  priest = start('serve', '--host', host, '--dir', file('data'))
  expect(await start('found').ended).toBe(0)
})
afterAll(() => island.remove())

test('git takes nothing of a charter, a priest, backups or a restore', async () => {
  const backup = start('backup', '--to', file('backups'), '--keep', '1')
  const written = await backup.line('logged', (line) => 'file' in line)
  expect(await ask('restore', String(written.file), '--dir', file('restored'))).toMatchObject({ code: 0 })
  expect(execFileSync('sh', ['-ec', 'git init -q; git add --dry-run .'], { cwd: file(), encoding: 'utf8' })).toBe('')
})

test('running commands follow a change of the secret', async () => {
  async function change(edit: () => void) {
    const before = new Set(priest.said)
    edit()
    await priest.line('said', (line) => line.event === 'files changed' && !before.has(line))
  }
  const [watch, status] = [start('watch', 'colour'), start('status', '--watch')]
  for (const command of [watch, status]) await command.line('said', () => true)
  await change(() => copyFileSync(file('charter/secret'), file('charter/accepted-old')))
  await change(() => writeFileSync(file('charter/accepted-new'), 'the secret of next year'))
  await change(() => copyFileSync(file('charter/accepted-new'), file('charter/secret')))
  // The watch is always connected, and `status` counts its own connection.
  const earlier = status.said.length
  await status.line('said', (line) => status.said.indexOf(line) > earlier && line.onOtherSecrets === 0)
  await change(() => rmSync(file('charter/accepted-old')))
  await ask('put', 'colour', 'ultramarine')
  await watch.line('said', (line) => JSON.stringify(line).includes('ultramarine'))
  for (const command of [watch, status]) command.kill('SIGTERM')
})

test.each(['ca.key', 'config.json'])(
  'a priest is not healthy while it could not start for want of %s',
  async (name) => {
    const shows = (count: number) =>
      eventually(`paxon_files_unusable ${count}`, async () => {
        const metrics = await (await fetch(`http://${host}/metrics`)).text()
        return metrics.includes(`\npaxon_files_unusable ${count}`) || null
      })
    const url = String((await ask('url')).said[0]?.url)
    renameSync(file(`charter/${name}`), file('away'))
    await shows(1)
    expect(await run('health', '--url', url, '--deadline', '20s')).toMatchObject({
      code: 7,
      said: [{ problems: [{ problem: 'files', priest: 'alpha' }] }],
    })
    renameSync(file('away'), file(`charter/${name}`))
    await shows(0)
  },
)
