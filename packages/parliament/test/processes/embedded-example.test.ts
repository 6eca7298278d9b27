import { spawn } from 'node:child_process'
import { resolve } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { Priest } from '@paxon/priest'
import { DEADLINE_MS } from '../../../../testing/eventually.js'
import { Running, Terminal } from './terminal.js'

const EXAMPLE = resolve(__dirname, '../../../../examples/embedded/main.js')

test('examples/embedded: god and one priest in each program are all that a parliament needs, and it can grow', async () => {
  const terminal = new Terminal()
  const god = terminal.start(['god', '--found', 'alpha,beta,gamma', '--listen', '127.0.0.1:0', '--json'])
  const { god: url } = JSON.parse(await god.line('listening')) as { god: string }
  const start = (name: string) => new Running(spawn(process.execPath, [EXAMPLE, name, terminal.folder, url]))
  const programs = ['alpha', 'beta', 'gamma'].map(start)
  try {
    for (const [i, program] of programs.entries()) await program.line(`${['alpha', 'beta', 'gamma'][i]} takes part`)
    const delta = start('delta')
    programs.push(delta)
    const listen = { host: '127.0.0.1', port: 0 }
    const epsilon = new Priest({ name: 'epsilon', dir: terminal.folder, god: [url], listen })
    await epsilon.enter()
    const citizen = new Citizen({ at: epsilon, deadlineMs: DEADLINE_MS })
    try {
      await citizen.changeRoll({ add: ['delta', 'epsilon'], remove: ['alpha'] }, { deadlineMs: DEADLINE_MS })
      await delta.line('delta takes part')
      const { seats } = await citizen.changeRoll({ remove: ['epsilon'] }, { deadlineMs: DEADLINE_MS })
      expect(seats.map(({ name }) => name)).toEqual(['beta', 'gamma', 'delta'])
    } finally {
      citizen.close()
      await epsilon.leave()
    }
    for (const { child } of programs) child.kill('SIGTERM')
    expect(await Promise.all(programs.map(({ ended }) => ended))).toMatchObject(programs.map(() => ({ code: 0 })))
  } finally {
    for (const { child } of programs) child.kill('SIGKILL')
    await terminal.clear()
  }
})
