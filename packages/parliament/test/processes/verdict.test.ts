import { execFileSync } from 'node:child_process'
import { cpSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readUrl } from '@paxon/wire'
import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'

/** What the commands tell an operator under `serve`. */

jest.setTimeout(TEST_MS)

const clusters: Cluster[] = []
afterEach(() => Promise.all(clusters.splice(0).map((cluster) => cluster.remove())))

function clusterOf(...options: ConstructorParameters<typeof Cluster>): Cluster {
  const cluster = new Cluster(...options)
  clusters.push(cluster)
  return cluster
}

const printed = (words: readonly string[], input = '') =>
  execFileSync(process.execPath, [PROGRAM, ...words], { encoding: 'utf8', input })

test('the folder of an earlier trial is named by found, health and status, until the founders have seats', async () => {
  const [trial, cluster] = [clusterOf({ count: 1 }), clusterOf()]
  await trial.start()
  await trial.stop()
  await cluster.init()
  renameSync(trial.diskOf('alpha'), cluster.diskOf('alpha'))
  for (const name of ['alpha', 'beta', 'gamma']) cluster.startPriest(name)
  await cluster.president()
  const error = { code: 'USAGE', message: expect.stringContaining('roll add beta gamma') }
  expect(await cluster.run('found', '--deadline', '10m')).toMatchObject({ code: 2, said: [{ error }] })
  const problems = ['beta', 'gamma'].map((priest) => ({ problem: 'no seat', priest }))
  expect(await cluster.run('health', '--deadline', '15s')).toMatchObject({ code: 7, said: [{ problems }] })
  expect(printed(['status', ...cluster.target])).toMatch(/beta.*#a-founder-has-no-seat/)
  await cluster.json('roll', 'add', 'beta', 'gamma')
  expect(await cluster.json('health', '--wait', '1m')).toMatchObject({ health: 'healthy', seats: 3 })
})

test('a rights file that misses a machine is told to the operator and the team, and url follows the roll', async () => {
  const cluster = clusterOf()
  await cluster.init()
  const inCharter = (file: string) => join(cluster.charter, file)
  const [missed, secretFile] = [inCharter('missed.json'), inCharter('billing.secret')]
  writeFileSync(missed, '{}')
  writeFileSync(secretFile, 'open sesame for billing')
  const billing = { secretFiles: ['billing.secret'], write: ['billing/'] }
  writeFileSync(inCharter('rights.json'), JSON.stringify({ billing }))
  for (const name of ['alpha', 'beta']) cluster.startPriest(name)
  cluster.startPriest('gamma', { flags: ['--rights', missed] })
  await cluster.found()
  const health = (...flags: string[]) => cluster.run('health', '--deadline', '15s', ...flags)
  expect(await health()).toMatchObject({ code: 7, said: [{ problems: [{ problem: 'rights' }] }] })
  const problems = [{ priest: 'gamma', text: expect.stringContaining('secret') }]
  expect(await health('--secret-file', secretFile)).toMatchObject({ code: 7, said: [{ problems }] })
  expect(printed(['status', ...cluster.target, '--secret-file', secretFile])).toMatch(/entry billing .*"billing\/"/)
  cpSync(inCharter('rights.json'), missed)
  expect(await cluster.json('health', '--wait', '1m')).toMatchObject({ health: 'healthy' })

  expect(printed(['roll', 'remove', 'gamma', ...cluster.target])).toContain('url --present')
  const { at } = readUrl(printed(['url', '--present', ...cluster.target]))
  expect(at).toEqual(['alpha', 'beta'].map((name) => cluster.urlOf(name)))
})

test('--wait waits for a priest, but not for a full store or a small heap', async () => {
  const runner = ['env', 'NODE_OPTIONS=--max-old-space-size=128 --max-semi-space-size=64']
  const cluster = clusterOf({ hosts: [{}, {}, { runner }] })
  await cluster.start()
  expect(await cluster.json('health', '--wait', '1m')).toMatchObject({ problems: [{ problem: 'memory' }] })
  await cluster.stopPriest('gamma')
  expect(await cluster.run('health', '--wait', '1s', '--deadline', '15s')).toMatchObject({ code: 7 })
  const citizen = cluster.citizen()
  await citizen.putAll(['a', 'b'].map((key) => [key, 'v'.repeat(600_000)] as const))
  await citizen.limitMemory(2 ** 20)
  const waiting = cluster.spawn('health', '--wait', '1m', ...cluster.target)
  await eventually('it says what it waits for', () => /waiting.*gamma/.exec(`${waiting}`))
  cluster.startPriest('gamma')
  expect(await waiting.end()).toBe(0)
  expect(waiting.said).toMatchObject([{ code: 'REFUSED_BY_LAW', present: 3, problems: [{ problem: 'store' }] }])
})

test('the only priest has a damaged ledger, and health and its log name the cure', async () => {
  const cluster = clusterOf({ count: 1 })
  await cluster.start()
  const citizen = cluster.citizen()
  for (const value of ['first', 'to be damaged', 'third', 'fourth']) await citizen.put('key', value)
  await cluster.stop()
  const ledger = join(cluster.folderOf('alpha'), 'ledger')
  for (const file of readdirSync(ledger, { withFileTypes: true }).filter((entry) => entry.isFile())) {
    const path = join(ledger, file.name)
    writeFileSync(path, readFileSync(path, 'latin1').replaceAll('to be damaged', 'is damaged no'), 'latin1')
  }
  const priest = cluster.startPriest('alpha')
  await priest.says(({ msg }) => String(msg).includes('parliament refound'))
  const problems = [{ problem: 'lost', text: expect.stringContaining('parliament refound') }, { problem: 'no vote' }]
  expect(await cluster.run('health')).toMatchObject({ code: 1, said: [{ problems }] })
  await cluster.stop()
  const words = ['refound', cluster.folderOf('alpha'), '--dir', join(cluster.folder, 'restored'), '--compose']
  expect(printed([...words, ...cluster.target])).toMatch(/COMPOSE.md#put-it-in-place.\n$/)
})

test('logs reads the lines of Compose and kubectl with their prefixes, and leaves other lines whole', () => {
  const line = '{"level":30,"time":1,"msg":"a | b"}'
  const prefixes = [
    'priest-1  | ',
    '\u001b[36mpriest-1 | \u001b[0m2026-01-02T03:04:05.6Z ',
    '[pod/parliament-0/priest] ',
  ]
  const input = [...prefixes.map((prefix) => prefix + line), 'backup-1  | done'].join('\n')
  expect(printed(['logs', '-', '--json'], input)).toBe(`${`${line}\n`.repeat(3)}{"msg":"backup-1  | done"}\n`)
})
