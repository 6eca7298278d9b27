import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROUTES } from '../packages/http/src/routes.ts'
import { HttpIsland, SECRET } from '../testing/http/http-island.ts'
import { Sandbox } from './packed/sandbox.ts'

/** The generator needs the API of TypeScript 5, so it is installed outside of the clone, as a user would have it. */
const TOOLS = ['openapi-typescript@7.13.0', 'openapi-fetch@0.17.0', 'typescript@5.9.3']

jest.setTimeout(300_000)

const sandbox = new Sandbox()
let island: HttpIsland
beforeAll(async () => {
  island = await HttpIsland.start({ secret: SECRET })
})
afterAll(async () => {
  sandbox.remove()
  await island.stop()
})

test('a client that is generated from the OpenAPI description makes each call', async () => {
  const folder = sandbox.folder('generated')
  await sandbox.install(folder, '--prefer-offline', ...TOOLS)
  const typeRoots = [join(__dirname, '../node_modules/@types')]
  const compilerOptions = {
    strict: true,
    module: 'nodenext',
    lib: ['es2023', 'dom', 'dom.asynciterable'],
    types: ['node'],
    typeRoots,
    skipLibCheck: true,
  }
  sandbox.write(folder, {
    'openapi.json': await (await fetch(`${island.url}/v1/openapi.json`)).text(),
    'client.mts': readFileSync(join(__dirname, 'packed/generated-client.mts'), 'utf8'),
    'tsconfig.json': JSON.stringify({ compilerOptions }),
  })
  const tool = (name: string) => join(folder, 'node_modules/.bin', name)
  await sandbox.run(folder, tool('openapi-typescript'), 'openapi.json', '-o', 'paxon.d.ts')
  await sandbox.run(folder, tool('tsc'))
  const { stdout } = await sandbox.run(folder, 'node', 'client.mjs', island.url, String(island.token))
  expect(new Set(stdout.trim().split('\n'))).toEqual(new Set(ROUTES.map(({ method, path }) => `${method} ${path}`)))
})
