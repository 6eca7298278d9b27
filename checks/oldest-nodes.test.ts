import { join } from 'node:path'
import { isOnPath } from '../testing/processes/machine.js'
import { type Parliament, startParliament } from './packed/parliament.ts'
import { Sandbox } from './packed/sandbox.ts'

/** Uses the installed package on the oldest version of Node that package.json allows, and on the oldest Bun. */
const VERSIONS = ['26.6']

jest.setTimeout(300_000)

const sandbox = new Sandbox()
const folder = sandbox.folder('project')
const nodeOf = (version: string) => join(sandbox.root, `node-${version}`, 'bin/node')
const PAXON = join(folder, 'node_modules/.bin/paxon')
const USE = `Citizen.connect(process.argv[2]).then(async (citizen) => {
  await citizen.put('version', process.version)
  console.log(typeof Priest)
  citizen.close()
})`

beforeAll(async () => {
  if (!isOnPath('micromamba')) throw new Error('These tests need micromamba, which installs the versions of Node.')
  for (const version of VERSIONS) {
    const prefix = join(sandbox.root, `node-${version}`)
    await sandbox.run(
      folder,
      'micromamba',
      'create',
      '-y',
      '-q',
      '-p',
      prefix,
      '-c',
      'conda-forge',
      `nodejs=${version}`,
    )
  }
  await sandbox.install(folder, await sandbox.pack())
  sandbox.write(folder, {
    'use.mjs': `import { Citizen, Priest } from 'paxon'\n${USE}`,
    'use.cjs': `const { Citizen, Priest } = require('paxon')\n${USE}`,
  })
})
afterAll(() => sandbox.remove())

describe.each(VERSIONS)('on Node %s', (version) => {
  const run = async (...words: string[]) => (await sandbox.run(folder, nodeOf(version), ...words)).stdout
  let parliament: Parliament
  beforeAll(async () => {
    parliament = await startParliament(sandbox, folder, join(folder, `island-${version}`), [nodeOf(version), PAXON])
  })
  afterAll(() => parliament?.end())

  test('paxon can be imported and required, and its commands run', async () => {
    for (const file of ['use.mjs', 'use.cjs']) expect(await run(file, parliament.url)).toBe('function\n')
    expect(await run(PAXON, 'get', 'version', '--at', parliament.url)).toContain(`v${version}.`)
  })
})

/** Calls follow each other, overlap and nest, within a context of the program's own. */
const ORDERS = `import { AsyncLocalStorage } from 'node:async_hooks'
import { Citizen } from 'paxon/client'
const [citizen, request] = [await Citizen.connect(process.argv[2]), new AsyncLocalStorage()]
const add = (key, by, inner) => citizen.atomically(async (tx) => {
  const { value } = await (by ?? tx).get(key)
  await new Promise((done) => setTimeout(done, 1))
  await inner?.()
  tx.put(key, String(Number(value) + 1))
})
for (let i = 0; i < 20; i++) await add('orders')
const context = await request.run('kept', async () => {
  await Promise.all([add('orders'), add('orders', citizen), add('orders', citizen)])
  await add('orders', null, () => add('inner'))
  return request.getStore()
})
console.log((await citizen.get('orders')).value, context)
citizen.close()`

test('atomically runs on Bun 1.3.14, which PLATFORMS names', async () => {
  const tools = sandbox.folder('bun')
  await sandbox.install(tools, 'bun@1.3.14')
  sandbox.write(folder, { 'orders.mjs': ORDERS })
  const parliament = await startParliament(sandbox, folder, join(folder, 'island-bun'), [process.execPath, PAXON])
  try {
    // A crash is not to be reported to Bun's makers.
    const bun = ['BUN_ENABLE_CRASH_REPORTING=0', 'DO_NOT_TRACK=1', join(tools, 'node_modules/.bin/bun'), '--no-install']
    expect((await sandbox.run(folder, 'env', ...bun, 'orders.mjs', parliament.url)).stdout).toBe('24 kept\n')
  } finally {
    await parliament.end()
  }
})

test('three seeds have the same traces on each version of Node', async () => {
  const nodes = [process.execPath, ...VERSIONS.map(nodeOf)]
  const args = [PAXON, 'simulate', '--seed', '1', '--seeds', '3', '--jobs', '1', '--verbose']
  const runs = await Promise.all(nodes.map((node) => sandbox.run(folder, node, ...args)))
  const traces = runs.map(({ stderr }) => stderr.match(/trace [0-9a-f]{16}$/gm))
  expect(traces[0]).toHaveLength(3)
  expect(traces).toEqual(nodes.map(() => traces[0]))
})
