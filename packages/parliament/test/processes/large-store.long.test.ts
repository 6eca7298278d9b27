import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { constants } from 'node:perf_hooks'
import { pathToFileURL } from 'node:url'
import type { Citizen } from '@paxon/citizen'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { LAST, THIS_BUILD } from '../../../../testing/processes/releases.js'
import { onTerminal, Terminal } from './terminal.ts'

/** Snapshots of many frames beside the last release, and the progress of long commands. */

jest.setTimeout(180_000)

const HOUR_MS = 3_600_000
const ODD_TEXTS = ['', '"\\/\b\f\n\r\t\0\x1f\x7f', 'é\u2028\u2029\ufeff\uffff', '😀\ue000', '\ud800 \udfff', '],\n[']
const KEYS = new Map(Array.from({ length: 3_000 }, (_, n) => [`many/${n}`, `${n} ü`.padEnd(200, '.')]))

async function writeEveryKind(cluster: Cluster, citizen: Citizen): Promise<void> {
  await citizen.putAll(KEYS)
  for (const [n, text] of ODD_TEXTS.entries()) await citizen.put(`odd/${n}${text.replace(/\p{Cs}/gu, '')}`, text)
  await citizen.put('longer than a frame', '😀"'.repeat(120_000))
  await citizen.put('ttl', 'v', { ttlMs: HOUR_MS })
  await citizen.increment('counter')
  const lease = await citizen.lease({ ttlMs: 60_000 })
  await citizen.put('leased', 'v', { lease })
  await citizen.acquire('held', { ttlMs: 60_000, value: 'é"' })
  await citizen.acquire('shared', { ttlMs: 60_000, mode: 'shared' })
  await citizen.acquire('permits', { ttlMs: 60_000, permits: 3 })
  citizen.acquire('held', { ttlMs: 60_000 }).catch(() => {})
  await cluster.json('decree', 'limit', '10MiB', '--prefix', 'many/')
  await cluster.json('account', 'add', 'billing', '--write', 'billing/')
}

test(`priests of ${LAST.release} and of this build save the same bytes, and take each other's`, async () => {
  const { release } = LAST
  const cluster = new Cluster({ hosts: [{ release }, {}, { release }], deadlineMs: 60_000 })
  async function expectSameSnapshots(): Promise<void> {
    await cluster.json('backup', '--to', join(cluster.folder, 'backup'))
    const [first] = await cluster.all(
      'agree on a snapshot',
      ({ snapshot }, other) => snapshot?.state === 'agreed' && snapshot.decree === other.snapshot?.decree,
    )
    const isLast = ({ event, number }: Record<string, unknown>) =>
      event === 'snapshot saved' && number === first?.snapshot?.decree
    // A line of the log may come after the status that shows its event.
    const priests = cluster.names.map((name) => cluster.processOf(name))
    const saved = await Promise.all(priests.map((priest) => priest.says(isLast)))
    expect(new Set(saved.map(({ digest }) => digest))).toEqual(new Set([expect.any(String)]))
    expect(priests.flatMap(({ said }) => said).filter(({ event }) => event === 'law rebuilt')).toEqual([])
  }
  async function replaceDisk(name: string): Promise<void> {
    await cluster.stopPriest(name)
    rmSync(cluster.folderOf(name), { recursive: true })
    await cluster.startPriest(name).says('snapshot received', 60_000)
    await cluster.becomes(name, 'votes', ({ state }) => state === 'legislator')
  }
  try {
    await cluster.start('--history', '1MiB')
    await writeEveryKind(cluster, cluster.citizen())
    await cluster.age()
    await expectSameSnapshots()
    await replaceDisk('beta')
    await expectSameSnapshots()
    await cluster.stopPriest('alpha')
    cluster.startPriest('alpha', { release: THIS_BUILD })
    await cluster.becomes('alpha', 'votes', ({ state }) => state === 'legislator')
    await replaceDisk('gamma')
    await expectSameSnapshots()
  } finally {
    await cluster.remove()
  }
})

describe('long commands', () => {
  const terminal = Terminal.forEachTest()

  test('show their progress on a terminal, remove it, and show none with --json', async () => {
    const { url } = await terminal.raiseOnePriest()
    const citizen = terminal.cluster.citizen(undefined, { at: url })
    await citizen.putAll(KEYS)
    const { decree } = await citizen.put('last', 'v')
    const backup = terminal.path('backup')
    const lines: [words: (run: number) => string, shown: RegExp][] = [
      [() => `backup --at ${url} --to ${backup}`, /\[[#.]{20}\] backing up/],
      [(run) => `restore ${backup} --dir ${terminal.path(`restored-${run}`)}`, /\[[#.]{20}\] restoring/],
      [() => `export ${backup} last`, /\[[#.]{20}\] reading the backup/],
      [() => `export none/ --at ${url}`, /keys read/],
      [() => `undo last --decrees ${decree} --dry-run --at ${url}`, /planning/],
    ]
    for (const [words, shown] of lines) {
      const { code, stdout } = await terminal.run([], { shell: onTerminal(words(1)) })
      expect([code, stdout]).toEqual([0, expect.stringMatching(shown)])
      expect(stdout.split('\r\x1b[K').at(-1)).not.toMatch(shown)
      expect((await terminal.run([], { shell: onTerminal(`${words(2)} --json`) })).stdout).not.toContain('\x1b[K')
    }
    const { stdout } = await terminal.run(['export', 'many/', '--at', url])
    const exported = stdout.split(/(?<=\n)/).map((line) => JSON.parse(line))
    expect(new Map(exported.map(({ key, value }) => [key, value]))).toEqual(KEYS)
    expect((await terminal.run(['export', backup, 'many/'])).stdout).toBe(stdout)
  })
})

test('in the process of a priest, short-lived buffers do not make V8 mark the heap', () => {
  const module = pathToFileURL(join(THIS_BUILD, 'packages/parliament/src/serving/young-buffers.ts'))
  const program = `import { collectYoungBuffersCheaply } from '${module}'
    collectYoungBuffersCheaply()
    globalThis.store = Array.from({ length: 1e6 }, (_, n) => ({ n }))
    const turn = () => new Promise((done) => setImmediate(done))
    const [kinds, since] = [[], (gc(), performance.now())]
    const isLater = ({ startTime }) => startTime > since
    new PerformanceObserver((list) => kinds.push(...list.getEntries().filter(isLater).map(({ detail }) => detail.kind)))
      .observe({ type: 'gc' })
    for (let n = 0; n < 2_000; n++) await turn(Buffer.alloc(2 ** 18))
    console.log(JSON.stringify([...new Set(kinds)]))`
  const printed = execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '-e', program])
  expect(JSON.parse(`${printed}`)).toEqual([constants.NODE_PERFORMANCE_GC_MINOR])
})
