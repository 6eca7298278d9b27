import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { eventually, soon } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'

const island = new Cluster({ mode: 'up' })
const programs: ReturnType<typeof start>[] = []

function start(number: number) {
  const words = [join(__dirname, 'money-mover.js'), String(number), ...island.urls]
  const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'inherit'] })
  const rounds: { readonly moved: string; readonly sum: number | string }[] = []
  const lines = createInterface({ input: child.stdout })
  const ready = once(lines, 'line').then(() => lines.on('line', (line) => rounds.push(JSON.parse(line))))
  return { child, rounds, ready, ended: once(child, 'close') }
}

afterAll(async () => {
  for (const { child } of programs) child.kill('SIGKILL')
  await island.remove()
})

test('four programs move money while presidents are killed, and every read has the same sum', async () => {
  await island.start()
  const citizen = island.citizen()
  try {
    await citizen.json('accounts/').put('a', 100)
    for (let number = 0; number < 4; number++) {
      const program = start(number)
      programs.push(program)
      await soon('the start of a program', program.ready)
    }
    for (const { child } of programs) child.stdin.write('go')
    const allGoOn = async () => {
      const before = programs.map(({ rounds }) => rounds.length)
      const haveGoneOn = () => programs.every(({ rounds }, at) => rounds.length > (before[at] ?? 0))
      await eventually('a further round of each program', () => haveGoneOn() || null)
    }
    for (let kills = 0; kills < 2; kills++) {
      await allGoOn()
      const president = await island.president()
      const pid = await island.signal(president, 'SIGKILL')
      await island.becomes(president, 'runs again', (status) => status.pid !== pid)
    }
    // Only the second of these rounds has certainly begun after the last kill.
    await allGoOn()
    await allGoOn()
    for (const { child } of programs) child.stdin.end()
    for (const [number, { rounds, ended }] of programs.entries()) {
      expect(await soon('the end of a program', ended)).toEqual([0, null])
      expect(new Set(rounds.map(({ sum }) => sum).filter((sum) => sum !== 'none'))).toEqual(new Set([100]))
      const count = (...ends: string[]) => rounds.filter(({ moved }) => ends.includes(moved)).length
      const { value } = await citizen.json<number>('moves/').get(String(number))
      expect(count('done')).toBeGreaterThan(0)
      expect(value).toBeGreaterThanOrEqual(count('done'))
      expect(value).toBeLessThanOrEqual(count('done', 'unknown'))
    }
  } finally {
    citizen.close()
  }
})
