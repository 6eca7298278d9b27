import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Citizen, ParliamentError } from '@paxon/citizen'
import { eventually } from '../../../../testing/eventually.js'
import { patternOf } from './page-steps.ts'
import { FIRST, SECOND, Sites, SPARE } from './sites.ts'
import { Terminal } from './terminal.ts'

/** Follows docs/operations/SECOND-SITE.md line by line, while a program keeps counting. */

jest.setTimeout(600_000)

const PAGE = readFileSync(join(__dirname, '../../../../docs/operations/SECOND-SITE.md'), 'utf8')
/** The page's commands in their order, each with the output that it shows. */
const steps = [...PAGE.matchAll(/```(\w+)\n(.*?)```/gs)].flatMap(([, kind, block = '']) =>
  block
    .split(kind === 'console' ? /^ *\$ /m : '\n')
    .filter((step) => step.trim() !== '')
    .map((step) => {
      const [line = '', ...shown] = step.trim().split('\n')
      return { line, shown: shown.join('\n') }
    }),
)

const terminal = new Terminal()
let sites: Sites
let counter: Counter | undefined
afterEach(async () => {
  await counter?.stop()
  await sites.close()
  await terminal.clear()
})

/** Takes the page's next line, which must contain `word`. */
function next(word: string) {
  const step = steps.shift()
  expect(step?.line).toContain(word)
  const { line = '', shown = '' } = step ?? {}
  return { line, shown, machine: /# on (\w)\.example/.exec(line)?.[1] ?? '' }
}

/** Types the page's next line on these machines, or on the one that its comment names. */
async function type(word: string, machines?: string, more = ''): Promise<string> {
  const { line, shown, machine } = next(word)
  const [output = ''] = await Promise.all([...(machines ?? machine)].map((each) => sites.run(each, line + more)))
  if (shown !== '') expect(output).toMatch(patternOf(shown))
  return output
}

function serve() {
  const { line, machine } = next('serve')
  return sites.serve(machine, line)
}

/** A program that increments a key 50 times a second, and outlasts outages. */
class Counter {
  readonly acknowledged: { readonly value: number; readonly at: number }[] = []
  readonly citizen: Citizen
  private isOver = false
  private readonly ended: Promise<void>

  constructor(url: string) {
    this.citizen = new Citizen(url.trim(), { followRestore: true })
    this.ended = this.count()
  }

  async more(count: number): Promise<void> {
    const goal = this.acknowledged.length + count
    await eventually(`${count} more writes`, () => this.acknowledged.length >= goal)
  }

  async stop(): Promise<void> {
    this.isOver = true
    this.citizen.close()
    await this.ended
  }

  private async count(): Promise<void> {
    for (; !this.isOver; await pause(20))
      try {
        const { value } = await this.citizen.increment('shop/count')
        this.acknowledged.push({ value: Number(value), at: Date.now() })
      } catch (error) {
        if (!(error instanceof ParliamentError)) throw error
      }
  }
}

async function prepare(): Promise<Counter> {
  sites.variables = next('export').line
  await sites.run('a', 'parliament init a.example.org b.example.org c.example.org')
  for (const machine of 'bcd') sites.copy('a/charter', `${machine}/charter`)
  for (const _ of 'dabc') serve()
  await sites.run('a', 'parliament found --deadline 1m && parliament account add shop --write shop/')
  await eventually('the standby', async () => (await sites.run('a', 'parliament status')).includes('delta'))
  await type('health', 'a')
  const { line } = next('url')
  expect(await sites.run('a', line)).toContain(sites.addressOf('d'))
  return new Counter(await sites.run('a', line.replace(' url', ' account url shop')))
}

async function takeOver(): Promise<number> {
  await sites.stop('d')
  await type('founders', 'd')
  // The link's proxies keep the ports open, so this also takes the longest wait for silent machines.
  const output = await type('refound', 'd', ' --gone alpha,beta,gamma 2>&1')
  expect(output).not.toContain('config.json')
  await type('adopt', 'd')
  sites.serve('d')
  await type('health', 'd')
  return Date.parse(/is from (\S+),/.exec(output)?.[1] ?? '')
}

async function grow(): Promise<void> {
  for (const machine of 'ef') sites.copy('d/charter', `${machine}/charter`)
  for (const _ of 'ef') serve()
  await type('roll add', 'd')
  await type('founders', SECOND)
  expect(await type('health', 'e')).toContain('3 of 3 seats')
}

async function rehearse(): Promise<void> {
  const real = sites.variables
  await sites.stop('d')
  sites.copy('d/data/delta', 'r/saved/delta')
  sites.serve('d')
  sites.variables += `\n${next('export').line}`
  for (const word of ['init', 'refound', 'adopt']) await type(word, SPARE)
  serve()
  sites.openFirewall()
  await type('health', SPARE)
  expect(Number(await sites.run(SPARE, 'parliament get shop/count'))).toBeGreaterThan(0)
  sites.variables = real
  await sites.run('d', 'parliament health --wait 1m')
  await sites.stop(SPARE)
}

async function letFirstSiteReturn(): Promise<void> {
  const old = [...FIRST].map((machine) => sites.serve(machine))
  // While the link is cut, nothing can tell them that they were replaced.
  await sites.run('a', 'parliament health --wait 1m')
  sites.cutLink(false)
  const refusals = () => old.map(({ runs }) => runs.filter(({ child }) => child.exitCode === 2))
  await eventually('the old priests stay stopped', () => refusals().every(({ length }) => length >= 3))
  for (const { stdout, stderr } of refusals().flat()) expect(stdout + stderr).toContain('has been replaced')
}

async function goBack(): Promise<void> {
  await sites.stop(FIRST)
  for (const _ of FIRST) await type('mv')
  expect(await sites.run('a', 'parliament ledger data/alpha.old | tail -n 50')).toContain('shop/count')
  await type('founders', FIRST)
  for (const machine of FIRST) sites.serve(machine)
  await type('roll add', 'd')
  await type('roll remove', 'd')
  await type('founders', FIRST + SECOND)
  await sites.stop('ef')
  await type('health', 'a')
}

test('the page leads from a lost site to a working second one in two minutes, and back', async () => {
  sites = await Sites.in(terminal)
  counter = await prepare()
  const { acknowledged, citizen } = counter
  await counter.more(100)
  const oldLock = await citizen.acquire('shop/lock', { ttlMs: 5_000 })
  await counter.more(50)

  sites.cutLink(true)
  const lostAt = Date.now()
  await sites.stop(FIRST, 'SIGKILL')
  const hasDataUpTo = await takeOver()
  const before = acknowledged.filter(({ at }) => at < lostAt + 5_000)
  await counter.more(1)
  const resumed = acknowledged[before.length] ?? { value: 0, at: Number.NaN }
  const lost = before.filter(({ value }) => value >= resumed.value)
  expect(resumed.at - lostAt).toBeLessThan(120_000)
  expect(lostAt - (lost[0]?.at ?? lostAt)).toBeLessThan(3_000)
  expect(Math.abs(lostAt - hasDataUpTo)).toBeLessThan(3_000)
  for (const { at } of lost) expect(at).toBeGreaterThanOrEqual(hasDataUpTo)
  expect(oldLock.signal.aborted).toBe(true)
  await using newLock = await citizen.acquire('shop/lock')
  expect(newLock.token).toBeGreaterThan(oldLock.token)

  await grow()
  await rehearse()
  await letFirstSiteReturn()
  await goBack()
  await counter.more(20)
  const values = acknowledged.slice(before.length).map(({ value }) => value)
  expect(values).toEqual([...new Set(values)].sort((a, b) => a - b))
  expect(steps).toEqual([])
})
