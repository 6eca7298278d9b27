import { statSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '../../../testing/folder.ts'
import { readCharter } from '../src/charter/charter.ts'
import { writeCharter } from '../src/charter/write-charter.ts'
import { run } from '../src/index.ts'

let charter = ''
beforeEach(async () => {
  charter = join(temporaryFolder(), 'charter')
  await writeCharter({ charter, hosts: ['a.example.org', 'b.example.org', 'c.example.org'] })
  for (const stream of [process.stdout, process.stderr]) jest.spyOn(stream, 'write').mockReturnValue(true)
})
afterEach(() => jest.restoreAllMocks())

test('founders changes the priests of a charter, and nothing else', async () => {
  const before = readCharter(charter)
  const { mode } = statSync(before.files.config)
  expect(await run(['founders', 'delta=d.example.org', '--charter', charter])).toBe(0)
  const delta = { name: 'delta', host: 'd.example.org', port: 4701, url: 'wss://d.example.org:4701' }
  expect(readCharter(charter)).toEqual({ ...before, founders: [delta] })
  expect(statSync(before.files.config).mode).toBe(mode)
})

test.each([[['d.example.org']], [['delta=d.example.org', 'delta=e.example.org']], [['delta=0.0.0.0']]])(
  'founders refuses %j, and leaves the charter as it is',
  async (hosts) => {
    const before = readCharter(charter)
    expect(await run(['founders', ...hosts, '--charter', charter])).toBe(2)
    expect(readCharter(charter)).toEqual(before)
  },
)
