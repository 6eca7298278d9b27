import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { noEffects } from '@paxon/synod'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import { type Json, Process } from '../../../../testing/processes/process.js'
import { Terminal } from './terminal.ts'

const run = async (...words: readonly string[]): Promise<{ code: number | null; last: Json | undefined }> => {
  const command = new Process([process.execPath, PROGRAM, 'simulate', ...words, '--json'])
  const code = await command.end()
  return { code, last: command.said.at(-1) }
}

describe('parliament simulate', () => {
  test('runs one seed, and prints its summary, which is always the same', async () => {
    const [first, second] = [await run('--seed', '5'), await run('--seed', '5')]
    expect(first).toMatchObject({ code: 0, last: { event: 'simulated', seed: 5, ending: 'clean', why: null } })
    expect(second).toEqual(first)
  })

  test('runs several seeds in worker processes, and prints a summary of them', async () => {
    const { code, last } = await run('--seed', '5', '--seeds', '2', '--jobs', '2')
    expect(code).toBe(0)
    expect(last).toMatchObject({ event: 'simulated', seeds: 2, failed: [], undecided: 0 })
  })

  /** The bundle that declares a class. */
  function bundleOf(name: string): string {
    const dist = resolve(__dirname, '../../../../dist')
    const files = readdirSync(dist).flatMap((file) => (file.endsWith('.js') ? [resolve(dist, file)] : []))
    const declares = (file: string) => new RegExp(`\\bvar\\s+${name}\\s*=\\s*class\\b`).test(readFileSync(file, 'utf8'))
    const bundle = files.find(declares)
    if (bundle === undefined) throw new Error(`no bundle declares ${name}`)
    return JSON.stringify(pathToFileURL(bundle).href)
  }

  /** Bugs that are put into the program before it starts, and the exit code that each must cause. */
  test.each([
    [1, 'wrong', 'KeyValueLaw', 'query', () => Buffer.from('{"value":"never written","version":1}')],
    [
      4,
      'no progress',
      'LegislatorCore',
      'step',
      (event: { type: string }, now: number, step: () => unknown, none: () => unknown) =>
        event.type === 'Tick' && now > 300 ? none() : step(),
    ],
    [
      5,
      'crash',
      'LegislatorCore',
      'step',
      (event: { type: string }, _: number, step: () => unknown) => {
        if (event.type === 'Petition') throw new Error('an invariant is broken')
        return step()
      },
    ],
  ])('exit %d: %s, of one seed and among several', async (exit, ending, of, method, bug) => {
    const terminal = new Terminal()
    try {
      writeFileSync(
        terminal.path('bug.mjs'),
        `import { ${of} } from ${bundleOf(of)}
const noEffects = () => (${JSON.stringify(noEffects())})
const { ${method}: right } = ${of}.prototype
const bug = ${bug}
${of}.prototype.${method} = function (a, b) { return bug(a, b, () => right.call(this, a, b), noEffects) }`,
      )
      const env = { NODE_OPTIONS: `--import=${pathToFileURL(terminal.path('bug.mjs')).href}` }
      const one = await terminal.run(['simulate', '--seed', '5', '--json'], { env })
      expect(JSON.parse(one.stdout)).toMatchObject({ seed: 5, ending })
      expect(one).toMatchObject({ code: exit, stderr: expect.stringContaining('parliament simulate --seed 5') })
      const many = await terminal.run(['simulate', '--seed', '5', '--seeds', '2', '--jobs', '2', '--json'], { env })
      expect(many.code).toBe(exit)
    } finally {
      await terminal.clear()
    }
  })
})
