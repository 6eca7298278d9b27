import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../../../testing/processes/machine.js'
import { typeLines } from './page-steps.ts'
import { Terminal } from './terminal.ts'

const PAGE = readFileSync(join(__dirname, '../../../../docs/operations/BACKUP.md'), 'utf8')
const [, BLOCK = ''] = /^## A staging copy$.*?```sh\n(.*?)```/ms.exec(PAGE) ?? []

const terminal = Terminal.forEachTest()

async function type(...lines: string[]): Promise<string> {
  const { code, stdout, stderr } = await typeLines(terminal, ['set -e', ...lines])
  expect({ code, stderr }).toMatchObject({ code: 0 })
  return stdout
}

const serve = (line: string) => terminal.start([], { shell: line.replace('parliament', 'exec "$0" "$@"') })

test("the page's lines make and refresh a staging copy, while production keeps running", async () => {
  const [real, staged] = await freePorts(2)
  const [init = '', ...lines] = BLOCK.replaceAll('s.example.org', `127.0.0.1:${staged}`).trim().split('\n')
  const start = lines.pop() ?? ''
  await type(`parliament init 127.0.0.1:${real}`, init)
  const production = serve('parliament serve --charter charter --dir real')
  await type('parliament found --charter charter --deadline 1m')
  for (const plan of ['gold', 'silver']) {
    await type(`parliament put plan ${plan} --charter charter`, 'parliament backup --to paxon.backup --charter charter')
    const advice = await type(...lines)
    for (const line of advice.split('\n').filter((each) => /\bstop\b/i.test(each))) expect(line).toContain('staging')
    const staging = serve(start)
    await type('parliament health --wait 1m --charter staging')
    expect(await type('parliament get plan --charter staging')).toBe(plan)
    await type('parliament put plan test --charter staging')
    expect(await type('parliament get plan --charter charter')).toBe(plan)
    expect(await staging.stop()).toBe(0)
  }
  expect(production.hasEnded).toBe(false)
})
