import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Cluster } from '../../../../testing/processes/cluster.js'

const ROOT = join(__dirname, '../../../..')
const PAGE = readFileSync(join(ROOT, 'docs/programs/STATE-MACHINE.md'), 'utf8')
const [FIRST = '', SECOND = ''] = PAGE.match(/^export default defineLaw.*?^\}\)/gms) ?? []

let cluster: Cluster
afterEach(() => cluster.remove())

test("the manual's migration keeps its answers, and resume and restore name the revision", async () => {
  const env = { ...process.env, NODE_PATH: '', PARLIAMENT_LAW: '' }
  cluster = new Cluster({ count: 1, spawn: { env } })
  const at = (name: string) => join(cluster.folder, name)
  // As under a global pnpm.
  env.NODE_PATH = at('global')
  for (const name of ['global', 'backups']) mkdirSync(at(name))
  symlinkSync(ROOT, at('global/paxon'))
  writeFileSync(at('first.mjs'), `import { defineLaw, Refused } from 'paxon'\n${FIRST}`)
  const compiled = SECOND.replace('export default ', "exports.__esModule = true\nexports.default = require('paxon').")
  writeFileSync(at('second.cjs'), compiled)

  env.PARLIAMENT_LAW = at('first.mjs')
  await cluster.start()
  await cluster.citizen().law().commands.deposit?.('ada', 30)
  await cluster.citizen().pauseLaw()
  expect(await cluster.json('law', 'resume')).toMatchObject({ previousRevision: 1, revision: 1 })
  await cluster.citizen().pauseLaw()
  await cluster.stop()
  env.PARLIAMENT_LAW = at('second.cjs')
  cluster.startPriest('alpha')
  await cluster.president()
  expect(await cluster.json('law', 'resume')).toMatchObject({ previousRevision: 1, revision: 2 })
  expect(await cluster.citizen().law().questions.balance?.('ada')).toBe(30)

  await cluster.json('backup', '--to', at('backups/whole.backup'))
  writeFileSync(at('backups/empty.backup'), '')
  expect(await cluster.json('restore', at('backups'), '--dir', at('restored'))).toMatchObject({ revision: 2 })
}, 120_000)
