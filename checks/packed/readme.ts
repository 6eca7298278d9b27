import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../testing/processes/machine.js'
import { Process } from '../../testing/processes/process.js'
import { startParliament } from './parliament.js'
import type { Sandbox } from './sandbox.js'

const README = readFileSync(join(__dirname, '../../README.md'), 'utf8')

/** Does what the README says, in a folder in which `paxon` is installed. */
export function followReadme(sandbox: Sandbox, folder: string): void {
  const node = process.execPath
  const parliament = join(folder, 'node_modules/.bin/parliament')

  test('up runs, and no run of the program in the README is lost', async () => {
    const [, program = ''] = /^```js\n([\s\S]*?)^```$/m.exec(README) ?? []
    const up = await startParliament(sandbox, folder, join(folder, 'readme-island'), [node, parliament])
    try {
      sandbox.write(folder, { 'first.mjs': up.withAddress(program) })
      const runs = await Promise.all([1, 2, 3].map(() => sandbox.run(folder, node, 'first.mjs')))
      expect(runs.map(({ stdout }) => stdout).sort()).toEqual([1, 2, 3].map((run) => `this is run ${run}\n`))
    } finally {
      await up.end()
    }
  })

  // deployment.test.ts runs the same commands on three hosts.
  test('init, serve and found of the README run a parliament on this machine, and console shows it', async () => {
    const host = `127.0.0.1:${await freePort()}`
    const [init = [], serve = [], found = []] = ['init', 'serve', 'found'].map((command) =>
      new RegExp(`^npx parliament (${command} .*)$`, 'm')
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
