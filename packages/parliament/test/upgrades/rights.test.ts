import { writeFileSync } from 'node:fs'
import { outcomesOf, RIGHTS, tried } from '../processes/limited-rights.js'
import { Terminal } from '../processes/terminal.js'

const terminal = Terminal.forEachTest()
const BILLING = 'open-sesame-for-billing'

test('the libraries of the first two releases have limited rights at each priest, and get codes that they know', async () => {
  const files = { secret: 'open-sesame-for-all', 'billing.secret': BILLING, 'rights.json': JSON.stringify(RIGHTS) }
  for (const [name, text] of Object.entries(files)) writeFileSync(terminal.path(name), text)
  const flags = ['--secret-file', terminal.path('secret'), '--rights', terminal.path('rights.json')]
  const { priests } = await terminal.cluster.start('--priests', '2', ...flags)
  const older = outcomesOf('BAD_REQUEST', 'REFUSED_BY_LAW')
  for (const { url } of priests) {
    const first = await tried('2527c30', BILLING, url)
    expect(Object.keys(first)).toEqual(expect.arrayContaining(['put', 'propose', 'get local', 'status']))
    expect(older).toMatchObject(first)
    expect(await tried('1718b970', BILLING, url)).toEqual(older)
  }
})
