import { readFileSync } from 'node:fs'
import { eventually } from '../../../../testing/eventually.js'
import { freePorts } from '../../../../testing/processes/machine.js'
import { patternOf, startService, stepsBySection, typeLines } from './page-steps.ts'
import { Terminal } from './terminal.ts'

const terminal = Terminal.forEachTest()

const parliament = (...words: string[]) => terminal.json([...words, '--charter', 'charter'])
const put = (url: string, key: string) => terminal.run(['put', key, 'x', '--url', url, '--json'])
const refusal = (code: string) => ({ stdout: expect.stringContaining(code) })

test('the lines of TEAMS take a service from its account to a quota, a rotation, a flood and its removal', async () => {
  const [host = ''] = (await freePorts(1)).map((port) => `127.0.0.1:${port}`)
  await terminal.json(['init', host])
  await terminal.start(['serve', '--charter', 'charter', '--host', host]).line('"listening"')
  await parliament('found')

  const [setup, ...steps] = [...stepsBySection('TEAMS').values()].flat()
  let url = ''
  /** Each line has a shell of its own, so `$URL` is carried from one to the next. */
  async function next(): Promise<string> {
    const { line = 'exit 99', shown = '' } = steps.shift() ?? {}
    const ended = await typeLines(terminal, ['set -e', `${setup?.line}`, `URL='${url}'`, line, 'printf %s "$URL" >url'])
    expect({ line, ...ended }).toMatchObject({ line, code: 0, stdout: expect.stringMatching(patternOf(shown)) })
    url = readFileSync(terminal.path('url'), 'utf8')
    return ended.stdout
  }

  await next()
  await next()
  expect(await parliament('get', 'billing/plan')).toMatchObject([{ value: 'gold' }])
  expect(await put(url, 'cfg/mode')).toMatchObject(refusal('FORBIDDEN'))

  await next()
  await next()
  await next()

  const first = url
  const worker = await startService(terminal, 'billing/worker.js', first, "await citizen.acquire('billing/job')")
  await next()
  expect(await next()).toContain(`pid ${worker.child.pid} `)
  await worker.stop()
  await eventually('the worker has left', async () =>
    JSON.stringify(await parliament('account')).includes('"clients":[]'),
  )
  await next()
  expect(await put(first, 'billing/a')).toMatchObject(refusal('WRONG_SECRET'))

  const writes = "await Promise.all(Array.from({ length: 100 }, (_, i) => citizen.put('billing/' + i, 'x')))"
  await startService(terminal, 'billing/import.js', url, writes)
  expect(await next()).toMatch(/^.*\n.*billing\/import\.js.*account billing/)
  await next()

  await next()
  expect(await put(url, 'billing/a')).toMatchObject(refusal('WRONG_SECRET'))

  for (let line = 0; line < 5; line++) await next()
  expect(steps).toEqual([])
})
