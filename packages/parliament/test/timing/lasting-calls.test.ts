import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import type { Process } from '../../../../testing/processes/process.js'

/** Instances of a service lead, register and consume through kills, freezes and an outage. */

/** Each letter names an instance. Those before "d" fail fast. */
const NAMES = 'abcde'
const cluster = new Cluster()
afterAll(() => cluster.remove())

async function keepTickingForAMinute(instances: readonly Process[]): Promise<void> {
  const begunAt = Date.now()
  await pause(60_000)
  for (const { said } of instances) {
    const ticks = [...said.map(({ at }) => Number(at)).filter((at) => at > begunAt), Date.now()]
    expect(Math.max(...ticks.map((at, i) => at - (ticks[i - 1] ?? begunAt)))).toBeLessThan(4_000)
  }
}

test('five instances lead, register and consume through an outage of a minute, which holds up no timer', async () => {
  await cluster.start()
  const citizen = cluster.citizen(undefined, { deadlineMs: 30_000 })
  const instances = new Map<string, Process>()
  function start(me: string) {
    const options = JSON.stringify({ at: cluster.urls, ...cluster.access, failFast: me < 'd' })
    instances.set(
      me,
      cluster.launch([
        'nice',
        process.execPath,
        join(__dirname, '../../../../testing/processes/service-instance.js'),
        me,
        options,
      ]),
    )
  }
  const comes = (what: string, is: () => Promise<boolean>) => eventually(what, async () => (await is()) || null, 60_000)
  let orders = 0
  /** Waits until a later leader than that of this token writes. */
  async function leaderAfter(token: number) {
    await citizen.putAll(Array.from({ length: 100 }, () => [`orders/${orders++}`, '']))
    const look = async () => {
      const [holder] = (await citizen.lockStatus('leader')).holders
      const isAtWork =
        holder !== undefined && holder.token > token && (await citizen.get('term')).value === `${holder.token}`
      return isAtWork ? { ...holder, instance: instances.get(holder.value) as Process } : null
    }
    return await eventually('a new leader', look, 60_000)
  }
  const allAreListed = () =>
    comes('the list of services', async () => {
      const { entries } = await citizen.page({ prefix: 'services/' })
      return `${entries.map(({ value }) => value)}` === `${[...instances.values()].map(({ pid }) => pid)}`
    })

  for (const me of NAMES) start(me)
  await allAreListed()
  await comes('the cursor', async () => (await citizen.get('counter')).value !== null)
  const frozen = await leaderAfter(0)
  frozen.instance.kill('SIGSTOP')
  await cluster.signal(await cluster.president(), 'SIGSTOP')
  const killed = await leaderAfter(frozen.token)
  cluster.thaw()
  frozen.instance.kill('SIGCONT')
  await frozen.instance.says('fenced')
  const president = await cluster.president()
  await Promise.all([killed.instance.stop('SIGKILL'), cluster.stopPriest(president, 'SIGKILL')])
  start(killed.value)
  const last = await leaderAfter(killed.token)
  await allAreListed()

  const absent = [president, await cluster.president(president)]
  for (const name of absent) await cluster.stopPriest(name, 'SIGKILL')
  await keepTickingForAMinute([...instances.values()])
  for (const name of absent) cluster.startPriest(name)
  const gone = await leaderAfter(last.token)
  await gone.instance.stop('SIGKILL')
  instances.delete(gone.value)
  await leaderAfter(gone.token)
  await allAreListed()
  await comes('the count', async () => (await citizen.get('count')).value === `${orders}`)

  const terms: number[] = []
  for await (const { value } of citizen.history({ key: 'term' })) terms.push(Number(value))
  expect(terms).toEqual(terms.toSorted((a, b) => a - b))
  expect(new Set(terms).size).toBeGreaterThanOrEqual(5)
  expect(instances.size).toBe(NAMES.length - 1)
  for (const { hasEnded, stderr } of instances.values()) {
    const others = stderr.split('\n').filter((line) => !/\[PAXON_RETRYING\]|--trace-warnings|^$/.test(line))
    expect([hasEnded, others, stderr]).toEqual([false, [], expect.stringContaining('PAXON_RETRYING')])
  }
}, 300_000)
