import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { Citizen, type HistoryChange, ParliamentError } from '@paxon/citizen'
import { TestParliament } from '@paxon/simulator'
import * as fc from 'fast-check'
import { eventually } from '../../../testing/eventually.js'
import { parliament as runLine, workInTemporaryFolder } from './in-process.ts'

/** Each command that changes many keys, beside a second writer, a consumer and a quota, and then its undo line. */

workInTemporaryFolder()
let parliament: TestParliament
let other: Citizen
beforeAll(async () => {
  parliament = await TestParliament.start({ priests: 1 })
  other = await parliament.connect()
})
afterAll(() => parliament.stop())

const COMMANDS = {
  import: (prefix: string) => `import names.json --prefix ${prefix}`,
  'import without a prefix': () => 'import keys.json',
  'import --if-absent': (prefix: string) => `import names.json --prefix ${prefix} --if-absent`,
  'import --sync': (prefix: string) => `import names.json --prefix ${prefix} --sync --yes`,
  'delete --prefix': (prefix: string) => `delete ${prefix} --prefix`,
  undo: (prefix: string, mistake: string) => `undo ${prefix} --prefix --decrees ${mistake}`,
}

const isPlanned = (command: string) => command === 'undo' || command === 'import --sync'

const anyRun = fc.record({
  /** After so many decrees under the prefix. */
  interruptAt: fc.option(fc.integer({ min: 1, max: 3 }), { freq: 2 }),
  roomBytes: fc.constantFrom(5_000, 40_000, 2 ** 24, 2 ** 24),
  /** Where among the keys the second writer writes, and whether it deletes. */
  writes: fc.array(fc.tuple(fc.double({ min: 0, max: 1.2, noNaN: true }), fc.boolean()), {
    minLength: 20,
    maxLength: 40,
  }),
})
type Run = typeof anyRun extends fc.Arbitrary<infer T> ? T : never

const pairs = (prefix: string, from: number, to: number, value: string) =>
  Array.from({ length: to - from }, (_, n) => [`${prefix}k${from + n}`, value] as const)

/** @returns its first and its last decree */
async function putQuickly(entries: ReturnType<typeof pairs>): Promise<string> {
  const decrees: number[] = []
  while (entries.length > 0)
    decrees.push(
      (await other.transact({ then: entries.splice(0, 120).map(([put, value]) => ({ put, value })) })).decree,
    )
  return `${decrees[0]}-${decrees.at(-1)}`
}

async function stateOf(prefix: string): Promise<Map<string, string | null>> {
  const state = new Map<string, string | null>()
  for await (const { key, value } of other.list({ prefix })) state.set(key, value)
  return state
}

/** Runs a command while the second writer writes, and adds an order for the consumer after each write. */
async function runDisturbed(line: string, prefix: string, count: number, { interruptAt, writes }: Run) {
  const ended = new AbortController()
  const foreign = new Set<number>()
  const write = async () => {
    for (const [n, [place, deletes]] of writes.entries()) {
      const key = `${prefix}k${Math.floor(place * count)}`
      const written = await (deletes ? other.delete(key) : other.put(key, `other ${n}`)).catch((error) => {
        if (error.code !== 'REFUSED_BY_LAW') throw error
      })
      if (written) foreign.add(written.decree)
      await other.put(`orders/${prefix}${n}`, '')
    }
  }
  const { decree: after } = await other.get(prefix)
  let [writing, seen] = [null as Promise<void> | null, 0]
  const watching = (async () => {
    for await (const event of other.watch({ prefix }, { after, signal: ended.signal })) {
      if (event.kind !== 'change' || ended.signal.aborted) continue
      writing ??= write()
      if (++seen === interruptAt) process.emit('SIGINT')
    }
  })()
  const printed = await runLine(`${line} --at ${parliament.at[0]}`)
  ended.abort()
  await watching
  await (writing ?? write())
  return { ...printed, after, foreign }
}

function decreesIn(line: string): Set<number> {
  const [, file, list = ''] = /--decrees(?:-file (\S+)| '?([\d,-]+))/.exec(line) ?? []
  const spans = (file === undefined ? list : readFileSync(file, 'utf8')).split(',').filter(Boolean)
  return new Set(
    spans.flatMap((span) => {
      const [from = 0, to = from] = span.split('-').map(Number)
      return Array.from({ length: to - from + 1 }, (_, n) => from + n)
    }),
  )
}

let folders = 0

async function check(command: keyof typeof COMMANDS, run: Run): Promise<number> {
  const prefix = `f${++folders}/`
  const cursor = `${prefix}mailer`
  const ofConsumer = [cursor, `${cursor}#consumed-keys`]
  // Each command needs enough keys for the second writer to get between its decrees.
  const count = command === 'delete --prefix' || isPlanned(command) ? 2_100 : 1_200
  await putQuickly(pairs(prefix, 0, count, 'old'))
  const mistake = command === 'undo' ? await putQuickly(pairs(prefix, 100, 2_450, 'mistake')) : ''
  writeFileSync('names.json', JSON.stringify(Object.fromEntries(pairs('', 100, 1.5 * count, 'new'))))
  writeFileSync('keys.json', JSON.stringify(Object.fromEntries(pairs(prefix, 100, 1.5 * count, 'new'))))
  const [handled, stop] = [[] as string[], new AbortController()]
  const handle = (changes: readonly { key: string }[]) => void handled.push(...changes.map(({ key }) => key))
  const consuming = other.consume(cursor, { prefix: `orders/${prefix}` }, handle, { signal: stop.signal, onError() {} })
  await consuming.ready
  const { used } = await other.limitPrefix(prefix, 2 ** 24)
  await other.limitPrefix(prefix, used + run.roomBytes)
  const expected = await stateOf(prefix)

  const { stdout, stderr, after, foreign } = await runDisturbed(COMMANDS[command](prefix, mistake), prefix, count, run)
  const line = /to undo it: parliament (.*)/.exec(isPlanned(command) ? stdout : stderr)?.[1] ?? ''
  const { decree: beforeUndo } = await other.get(prefix)
  const undo = async () => JSON.parse((await runLine(`${line} --json`)).stdout)
  let undone = line === '' ? {} : await undo()
  await other.limitPrefix(prefix, null)
  // The second writer may have taken the room of what was deleted.
  if (undone.error?.code === 'REFUSED_BY_LAW') undone = await undo()
  expect(undone.error).toBeUndefined()
  if (command !== 'delete --prefix') await eventually('all orders', () => new Set(handled).size === run.writes.length)
  stop.abort()
  await consuming

  const actual = await stateOf(prefix)
  const changes: HistoryChange[] = []
  for await (const change of other.history({ prefix }, { after }))
    if (!ofConsumer.includes(change.key)) changes.push(change)
  const listed = decreesIn(line)
  // The parliament answers, so also an interrupted command knows what it has written.
  expect(stderr).not.toContain('the outcome is unknown')
  const left = new Set<string>(undone.result?.leftOut.map(({ key }: { key: string }) => key))
  const mayDiffer = new Set(ofConsumer)
  for (const { decree, key, value } of changes) {
    if (foreign.has(decree)) {
      expected.set(key, value)
      mayDiffer.delete(key)
      expect(listed).not.toContain(decree)
    } else if (listed.has(decree)) {
      // It is left only if the second writer has written it too, and otherwise must be back.
      if (left.has(key) && changes.some((each) => each.key === key && foreign.has(each.decree))) mayDiffer.add(key)
    } else if (decree <= beforeUndo) throw new Error(`Decree ${decree} of ${key} is not in the line.`)
  }
  const keys = [...new Set([...expected.keys(), ...actual.keys()])].filter((key) => !mayDiffer.has(key))
  expect(keys.filter((key) => (actual.get(key) ?? null) !== (expected.get(key) ?? null))).toEqual([])
  await other.deletePrefix(prefix)
  const file = /--decrees-file (\S+)/.exec(line)?.[1]
  if (file !== undefined) rmSync(file)
  return listed.size
}

test.each(Object.keys(COMMANDS) as (keyof typeof COMMANDS)[])(
  "after %s and its line, its own changes are gone, and nobody else's are touched",
  async (command) => {
    let decrees = 0
    const property = fc.asyncProperty(anyRun, async (run) => {
      decrees += await check(command, run)
    })
    await fc.assert(property, { numRuns: Number(process.env.RUNS ?? 5), endOnFailure: true })
    process.exitCode = undefined
    expect(decrees).toBeGreaterThan(0)
  },
  120_000,
)

test('the JSON of a sync whose second decree gets no answer has the line for the first, and the keys of the second', async () => {
  const entries = pairs('', 0, 1_025, 'new')
  writeFileSync('names.json', JSON.stringify(Object.fromEntries(entries)))
  const { transact } = Citizen.prototype
  jest
    .spyOn(Citizen.prototype, 'transact')
    .mockImplementationOnce(transact)
    .mockRejectedValueOnce(new ParliamentError('OUTCOME_UNKNOWN', 'No answer came.', 'unknown'))
  const { code, stdout } = await runLine(`import names.json --prefix @lost/ --sync --json --at ${parliament.at[0]}`)
  process.exitCode = undefined
  const { error, result } = JSON.parse(stdout)
  expect([code, error.outcome, result]).toMatchObject([
    3,
    'unknown',
    { ok: false, written: 1_024, unknown: [expect.stringMatching(/^@lost\/k/)] },
  ])
  expect(result.undo).toContain(' undo @lost/ ')
  expect(await runLine(result.undo.replace('parliament ', ''))).toMatchObject({ code: 0 })
  expect((await stateOf('@lost/')).size).toBe(0)
})

test('the line in JSON has no quotes that only PowerShell needs, since scripts split it at its spaces', async () => {
  writeFileSync('one.json', '{"a":"1"}')
  const { stdout } = await runLine(`import one.json --prefix @eu,us/ --sync --json --at ${parliament.at[0]}`)
  expect(JSON.parse(stdout).result.undo).toMatch(/^parliament undo @eu,us\/ --prefix --decrees \d+ /)
})

async function run(line: string) {
  const printed = await runLine(`${line} --at ${parliament.at[0]}`)
  process.exitCode = undefined
  return printed
}

test('an interrupted import begins no further writes, and names those that get no answer soon', async () => {
  writeFileSync('names.json', JSON.stringify(Object.fromEntries(pairs('', 0, 2_050, 'new'))))
  const { transact } = Citizen.prototype
  const interrupted = async (prefix: string, write: typeof transact) => {
    jest.spyOn(Citizen.prototype, 'transact').mockImplementationOnce(function (this: Citizen, ...given) {
      process.emit('SIGINT')
      return write.apply(this, given)
    })
    return JSON.parse((await run(`import names.json --prefix ${prefix} --sync --json`)).stdout).result
  }
  expect(await interrupted('quick/', transact)).toMatchObject({ ok: false, written: 1_024, unknown: [] })
  const hang: typeof transact = (_, options) =>
    new Promise((_, reject) =>
      options?.signal?.addEventListener('abort', () => reject(new ParliamentError('ABORTED', 'Aborted.', 'unknown'))),
    )
  expect((await interrupted('hung/', hang)).unknown).toHaveLength(1_024)
})

test('undo fails if a key that had a TTL keeps the value of the mistake, but not if that has deleted it', async () => {
  const undone = async (step: { put: string; value: string } | { delete: string }) => {
    await other.put('ttl/a', 'for now', { ttlMs: 3_600_000 })
    const { decree } = await other.transact({ then: [step, { put: 'ttl/b', value: 'mistake' }] })
    return await run(`undo ttl/ --prefix --decrees ${decree}`)
  }
  const stderr = expect.stringContaining('ttl/a is left')
  expect(await undone({ put: 'ttl/a', value: 'mistake' })).toMatchObject({ code: 3, stderr })
  expect(await undone({ delete: 'ttl/a' })).toMatchObject({ code: 0, stderr })
})

test.each(['star/*', 'star/*/', 'star/\r', '\uFEFFstar/'])('the prefix %j does not pass for star/', async (prefix) => {
  writeFileSync('names.json', '{"a":"1"}')
  const stderr = expect.stringMatching(/not a pattern|invisible/)
  expect(await run(`decree limit 1MiB --prefix ${prefix}`)).toMatchObject({ code: 2, stderr })
  expect(await run(`delete ${prefix} --prefix`)).toMatchObject({ code: 0, stderr })
  expect(await run(`import names.json --prefix ${prefix}`)).toMatchObject({ code: 0, stderr })
  // Now it is the prefix of a key.
  for (const line of ['decree limit 1MiB --prefix', 'decree limit none --prefix', 'delete --prefix'])
    expect(await run(`${line} ${prefix}`)).toMatchObject({
      code: 0,
      stderr: expect.not.stringMatching(/not a pattern|invis/),
    })
})

test('export names a key that it leaves out, since a sync would delete it', async () => {
  await other.put('staging/trial', '', { ttlMs: 3_600_000 })
  expect((await run('export staging/')).stderr).toMatch(/"staging\/trial".*--sync/)
})
