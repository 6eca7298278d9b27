import { resolve } from 'node:path'
import { freePorts } from '../../../../testing/processes/machine.js'
import { Terminal } from './terminal.ts'

const EXAMPLE = resolve(__dirname, '../../../../examples/embedded/main.js')

test('examples/embedded: a charter and one priest in each program are all that a parliament needs, and it can grow', async () => {
  const terminal = new Terminal()
  const [newcomer, ...hosts] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`)
  await terminal.json(['init', ...hosts])
  const start = (...args: string[]) =>
    terminal.cluster.launch([process.execPath, EXAMPLE, ...args], { cwd: terminal.folder })
  const delta = start(`delta=${newcomer}`, 'of-delta')
  const programs = [...hosts.map((host) => start(host)), delta]
  try {
    const founding = terminal.start(['found', '--charter', 'charter'])
    // A program that ends first shows its error here.
    expect(await Promise.race([founding, ...programs].map(({ ended }) => ended))).toMatchObject({ code: 0 })
    for (const [i, name] of ['alpha', 'beta', 'gamma'].entries()) await programs[i]?.line(`${name} takes part`)
    await terminal.json(['roll', 'add', 'delta', '--charter', 'charter'])
    await delta.line('delta takes part')
    for (const { child } of programs) child.kill('SIGTERM')
    expect(await Promise.all(programs.map(({ ended }) => ended))).toMatchObject(programs.map(() => ({ code: 0 })))
  } finally {
    await terminal.clear()
  }
})
