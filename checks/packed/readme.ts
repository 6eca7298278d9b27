import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../testing/processes/machine.js'
import { Process } from '../../testing/processes/process.js'
import { type Parliament, startParliament } from './parliament.ts'
import type { Sandbox } from './sandbox.ts'

const read = (path: string) => readFileSync(join(__dirname, '../..', path), 'utf8')
const README = read('README.md')
const USE = `Citizen.connect({ at: process.argv[2] }).then(async (citizen) => {
  await citizen.put('colour', 'blue')
  console.log((await citizen.get('colour')).value, typeof Priest)
  citizen.close()
})`

/** Does what the README says, in a folder in which `paxon` is installed. */
export function followReadme(sandbox: Sandbox, folder: string): void {
  const node = process.execPath
  const parliament = join(folder, 'node_modules/paxon/bin/paxon.js')

  describe('beside up,', () => {
    let up: Parliament
    beforeAll(async () => {
      up = await startParliament(sandbox, folder, join(folder, 'readme-island'), [node, parliament])
    })
    afterAll(() => up?.end())

    test('no run of the program in the README is lost', async () => {
      const [, program = ''] = /^```js\n([\s\S]*?)^```$/m.exec(README) ?? []
      sandbox.write(folder, { 'first.mjs': up.withAddress(program) })
      const runs = await Promise.all([1, 2, 3].map(() => sandbox.run(folder, node, 'first.mjs')))
      expect(runs.map(({ stdout }) => stdout).sort()).toEqual([1, 2, 3].map((run) => `this is run ${run}\n`))
    })

    test('paxon can be imported and required, and has its commands', async () => {
      sandbox.write(folder, {
        'use.mjs': `import { Citizen, Priest } from 'paxon'\n${USE}`,
        'use.cjs': `const { Citizen, Priest } = require('paxon')\n${USE}`,
      })
      for (const file of ['use.mjs', 'use.cjs'])
        expect((await sandbox.run(folder, node, file, up.url)).stdout).toBe('blue function\n')
      for (const command of ['paxon', 'parliament']) {
        const args = ['inquire', 'colour', '--at', up.url]
        expect((await sandbox.run(folder, join(folder, 'node_modules/.bin', command), ...args)).stdout).toMatch(
          /^blue\s/,
        )
      }
    })
  })

  test('paxon has the manual that its docstrings point to', () => {
    for (const page of ['docs/programs/CLIENT.md', 'docs/reference/LIMITS.md', 'examples/README.md', 'CHANGELOG.md'])
      expect(readFileSync(join(folder, 'node_modules/paxon', page), 'utf8')).toBe(read(page))
  })

  // deployment.test.ts runs the same commands on three hosts.
  test('init, serve and found of the README run a parliament on this machine, and console shows it', async () => {
    const host = `127.0.0.1:${await freePort()}`
    const [init = [], serve = [], found = []] = ['init', 'serve', 'found'].map((command) =>
      new RegExp(`^npx --no-install parliament (${command} .*)$`, 'm')
        .exec(README)?.[1]
        ?.replace(/a\.example\.org.*/, host)
        .split(' '),
    )
    const run = (...words: string[]) => sandbox.run(folder, node, parliament, ...words)
    await run(...init)
    const priest = new Process([node, parliament, ...serve], sandbox.optionsIn(folder))
    try {
      expect((await run(...found)).stdout).toMatch(/^healthy/m)
      await run('put', 'colour', 'blue', '--charter', 'charter')
      expect((await run('get', 'colour', '--charter', 'charter')).stdout).toBe('blue')
      await visitConsole(
        new Process([node, parliament, 'console', '--charter', 'charter', '--json'], sandbox.optionsIn(folder)),
      )
    } finally {
      priest.kill('SIGTERM')
    }
    expect(await priest.end()).toBe(0)
  })
}

async function visitConsole(running: Process): Promise<void> {
  try {
    const link = new URL(String((await running.says(() => true)).console))
    const headers = { authorization: link.hash.replace('#token=', 'Bearer ') }
    const get = (path: string) => fetch(new URL(path, link), { headers })
    const [, script = 'no-script'] = /<script[^>]* src="(.*?)"/.exec(await (await get('/')).text()) ?? []
    expect(await (await get(script)).text()).toContain('parliament.json')
    expect(await (await get('parliament.json')).json()).toMatchObject({ priests: [{ name: 'alpha' }] })
  } finally {
    await running.stop()
  }
}
