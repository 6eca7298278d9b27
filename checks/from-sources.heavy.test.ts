import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Cluster } from '../testing/processes/cluster.js'

/** A clone after `npm ci --ignore-scripts`: it has the sources and the packages of others, and nothing is built. */

jest.setTimeout(120_000)

const ROOT = join(__dirname, '..')
const clone = mkdtempSync(join(tmpdir(), 'unbuilt-'))
const command = [process.execPath, join(clone, 'packages/parliament/src/parliament.ts')]

beforeAll(() => {
  const copy = (path: string) =>
    cpSync(join(ROOT, path), join(clone, path), { recursive: true, verbatimSymlinks: true })
  mkdirSync(join(clone, 'node_modules'))
  for (const name of readdirSync(join(ROOT, 'node_modules')))
    if (name !== '@paxon') symlinkSync(join(ROOT, 'node_modules', name), join(clone, 'node_modules', name))
  for (const path of ['package.json', 'examples/own-law', 'node_modules/@paxon']) copy(path)
  for (const name of readdirSync(join(ROOT, 'node_modules/@paxon')))
    for (const part of ['package.json', 'src']) copy(join('packages', name, part))
})
afterAll(() => rmSync(clone, { recursive: true }))

test('up runs a law that imports paxon, and says that the console needs a build', async () => {
  const cluster = new Cluster({ mode: 'up', command })
  try {
    const ready = await cluster.start('--law', join(clone, 'examples/own-law/bank.js'))
    expect([ready.priests.length, ready.chamber]).toEqual([3, undefined])
    expect(cluster.up.stderr).toMatch(/console.*npm run build/)
    const { commands } = cluster.citizen().law()
    await commands.deposit('ada', 100)
    expect(await commands.transfer('ada', 'bob', 30)).toBe(70)
    await expect(commands.transfer('bob', 'ada', 31)).rejects.toMatchObject({ code: 'REFUSED_BY_LAW' })
  } finally {
    await cluster.remove()
  }
})
