import { execFileSync } from 'node:child_process'
import { copyFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run, runShort } from '../../../../testing/processes/command-server.ts'
import type { Process } from '../../../../testing/processes/process.js'
import { copyCharter } from './charter-steps.ts'

// One priest of `serve`, whose charter is changed while it runs.

const cluster = new Cluster({ count: 1 })
let priest: Process
let host = ''
const file = (path = '') => join(cluster.dir, path)
const start = (...words: string[]) => cluster.spawn(...words, ...cluster.target)
const ask = (...words: string[]) => run(...words, ...cluster.target)

beforeAll(async () => {
  await cluster.start()
  priest = cluster.processOf('alpha')
  host = new URL(cluster.urlOf('alpha')).host
})
afterAll(() => cluster.remove())

test('git takes nothing of a charter, a priest, backups or a restore', async () => {
  const backup = start('backup', '--to', file('backups'), '--keep', '1')
  const written = await backup.logs((line) => 'file' in line)
  expect(await ask('restore', String(written.file), '--dir', file('restored'))).toMatchObject({ code: 0 })
  // The cluster writes that log itself.
  expect(
    execFileSync('sh', ['-ec', 'git init -q; git add --dry-run . :!alpha.log'], { cwd: file(), encoding: 'utf8' }),
  ).toBe('')
})

test('a command is not taken for "charter" because its first flag names that folder', async () => {
  await runShort({ args: ['--charter', 'charter', 'increment', 'count'], cwd: file() })
  expect(JSON.stringify((await ask('clients', '--all')).said)).toContain('parliament increment')
})

test('under Compose, authority and charter print steps without the path that the folder has in the container', async () => {
  copyCharter(file('charter'), file('edited'))
  const printedBy = async (command: string) =>
    (await runShort({ args: [command, '--charter', file('edited'), '--compose'], cwd: file() })).stdout
  expect(await printedBy('authority')).toMatch(/cat edited\/ca\.crt\.new >> edited\/ca\.crt\n.*"docker compose run/)
  expect(await printedBy('charter')).toMatch(/ >> edited\/ca\.crt\nchown -R 1000 edited\n/)
})

test('running commands follow a change of the secret', async () => {
  async function change(edit: () => void) {
    const before = new Set(priest.said)
    edit()
    await priest.says((line) => line.event === 'files changed' && !before.has(line))
  }
  const [watch, status] = [start('watch', 'colour'), start('status', '--watch')]
  for (const command of [watch, status]) await command.says(() => true)
  await change(() => copyFileSync(file('charter/secret'), file('charter/accepted-old')))
  await change(() => writeFileSync(file('charter/accepted-new'), 'the secret of next year'))
  await change(() => copyFileSync(file('charter/accepted-new'), file('charter/secret')))
  // The watch is always connected, and `status` counts its own connection.
  const earlier = status.said.length
  await status.says((line) => status.said.indexOf(line) > earlier && line.onOtherSecrets === 0)
  await change(() => rmSync(file('charter/accepted-old')))
  await ask('put', 'colour', 'ultramarine')
  await watch.says((line) => JSON.stringify(line).includes('ultramarine'))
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
