import { readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'

const cluster = new Cluster({ count: 1 })
const file = join(cluster.folder, 'cursor')
const watch = (...words: string[]) =>
  cluster.launch([process.execPath, PROGRAM, 'watch', 'a', '--cursor-file', file, ...cluster.target, ...words])
const stored = (decree: number) =>
  eventually('the cursor', () => readFileSync(file, 'utf8').endsWith(`.${decree}\n`) || null)

beforeAll(() => cluster.start())
afterAll(() => cluster.remove())

test.each([[[]], [['--coalesce']]])(
  'watch %j keeps its place without running its command more often',
  async (flags) => {
    const citizen = cluster.citizen()
    writeFileSync(file, '')
    const first = watch(...flags, '--', 'cat')
    await first.line('"state"')
    await stored((await citizen.put('other', '')).decree)
    await first.stop()
    expect([first.said.length, first.stderr]).toEqual([1, ''])
    const { decree } = await citizen.put('a', 'missed')
    const interrupted = watch(...flags, '--', 'sh', '-c', 'cat; exec sleep 60')
    await interrupted.line('missed')
    await interrupted.stop()
    const next = watch(...flags, '--', 'cat')
    await next.line('missed')
    await stored(decree)
    await next.stop()
    expect(next.said).toMatchObject([{ kind: 'change', decree }])
  },
)

test('--after counts only while the file has no cursor', async () => {
  const citizen = cluster.citizen()
  const { decree: after } = await citizen.put('a', 'old')
  writeFileSync(file, '')
  for (const value of ['first', 'second']) {
    const { decree } = await citizen.put('a', value)
    const watching = watch('--after', `${after}`, '--', 'cat')
    await watching.line(value)
    await stored(decree)
    await watching.stop()
    expect(watching.said).toMatchObject([{ kind: 'change', decree }])
  }
})

test('a link to a file that does not exist yet stays a link, and the file gets the cursor', async () => {
  const kept = join(cluster.folder, 'kept')
  rmSync(file, { force: true })
  symlinkSync('kept', file)
  const watching = watch('--', 'cat')
  await watching.line('"state"')
  await stored((await cluster.citizen().put('a', 'linked')).decree)
  await watching.stop()
  expect(realpathSync(file)).toBe(realpathSync(kept))
  rmSync(file)
})

test('it says when a cursor has led to a state, and leaves a file with other content alone', async () => {
  const cursor = `p${'f'.repeat(32)}.1`
  writeFileSync(file, `\uFEFF"${cursor}" \r\n`)
  const watching = watch('--', 'cat')
  await watching.line('"state"')
  await watching.stop()
  expect(watching.stderr).toContain(cursor)
  writeFileSync(file, 'precious')
  expect([await watch().end(), readFileSync(file, 'utf8')]).toEqual([2, 'precious'])
})

/** Prints its event, and fails for the value `bad` while the file `broken` exists. */
const broken = join(cluster.folder, 'broken')
const PICKY = ['--', 'sh', '-c', `e=$(cat); echo "$e"; case $e in *bad*) [ ! -e '${broken}' ];; esac`]

async function failingWatch(...flags: string[]) {
  const citizen = cluster.citizen()
  await citizen.put('a', 'good')
  for (const path of [file, broken]) writeFileSync(path, '')
  const watching = watch(...flags, ...PICKY)
  await watching.line('good')
  await eventually('a cursor', () => readFileSync(file, 'utf8').trim() || null)
  const { decree: bad } = await citizen.put('a', 'bad')
  const paused = (seconds: number) => eventually('a pause', () => watching.stderr.includes(`in ${seconds} s`) || null)
  await paused(1)
  return { citizen, watching, bad, paused }
}

test('a failed run is repeated with growing pauses, also after a restart, before the next change runs', async () => {
  const { citizen, watching, bad, paused } = await failingWatch()
  const { decree: next } = await citizen.put('a', 'next')
  await paused(2)
  await watching.stop()
  expect(watching.said).toMatchObject([{ kind: 'state' }, { decree: bad }, { decree: bad }])
  expect(watching.stderr).toMatch(/--coalesce.*exit with 0/)
  const again = watch(...PICKY)
  await eventually('a failure', () => again.stderr || null)
  rmSync(broken)
  await stored(next)
  await again.stop()
  expect(again.said).toMatchObject([{ decree: bad }, { decree: bad }, { decree: next }])
})

test('with --coalesce, a later value replaces the one that fails', async () => {
  const { citizen, watching } = await failingWatch('--coalesce')
  await stored((await citizen.put('a', 'mended')).decree)
  await watching.stop()
  expect(watching.said.at(-1)).toMatchObject({ changes: [{ key: 'a', value: 'mended' }] })
})

test('with --coalesce and --if-changed, the repeat has the failed change and those of other keys', async () => {
  const { citizen, watching, paused } = await failingWatch('--coalesce', '--if-changed', '--prefix')
  await paused(2)
  const { decree } = await citizen.put('a2', 'other')
  await watching.line('other')
  rmSync(broken)
  await stored(decree)
  await watching.stop()
  expect(watching.said.at(-1)).toMatchObject({ changes: [{ value: 'bad' }, { value: 'other' }] })
})
