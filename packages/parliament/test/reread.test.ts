import { execFileSync } from 'node:child_process'
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Clock } from '@paxon/messenger'
import { temporaryFolder } from '../../../testing/folder.ts'
import { type ReadFiles, Reread } from '../src/reloading/reread.ts'

let dir = ''
let file = ''
beforeEach(() => {
  dir = temporaryFolder()
  file = join(dir, 'file')
})

const readFile: ReadFiles<string> = (files) => files.text('the file', file, 16)

/** `again()` reads once more, and returns what was used and which events were logged by that. */
async function followed<T>(read: ReadFiles<T>, check: (value: T) => void = () => {}) {
  const setting = await Reread.start('the files', read)
  const seen: unknown[] = []
  const note = ({ event }: Readonly<Record<string, unknown>>) => void seen.push(event)
  let timer: (() => unknown) | null = null
  const clock: Clock = {
    now: () => 0,
    after(_ms, call) {
      timer = call
      return () => (timer = null)
    },
  }
  const use = (value: T) => {
    check(value)
    seen.push(value)
  }
  const stop = setting.follow({ debug: note, info: note, warn: note, error: note }, use, clock)
  const again = async () => {
    await timer?.()
    return seen.splice(0)
  }
  return { setting, again, stop }
}

test('files are compared by content, also behind a link that is exchanged', async () => {
  const link = (name: string, text: string) => {
    writeFileSync(join(dir, name), text)
    symlinkSync(name, `${file}.new`)
    renameSync(`${file}.new`, file)
  }
  link('a', 'one')
  const { setting, again } = await followed(readFile)
  link('b', '\uFEFFone')
  expect(await again()).toEqual([])
  link('c', 'two')
  expect(await again()).toEqual(['two', 'files changed'])
  expect(setting.value).toBe('two')
})

test('what cannot be read, is too large or is refused changes nothing, and is logged once', async () => {
  writeFileSync(file, 'one')
  const { setting, again } = await followed(readFile, (text) => {
    if (text === 'bad') throw new Error('refused')
  })
  const spoil = [() => rmSync(file), () => writeFileSync(file, 'x'.repeat(17)), () => writeFileSync(file, 'bad')]
  for (const each of spoil) {
    each()
    expect([await again(), await again(), setting.value]).toEqual([['files unusable'], [], 'one'])
  }
  writeFileSync(file, 'one')
  expect(await again()).toEqual([])
  writeFileSync(file, 'bad')
  expect(await again()).toEqual(['files unusable'])
})

test('a file that is skipped lets the others of a folder count, but not at the start', async () => {
  const read: ReadFiles<string[]> = async (files) => {
    const names = await files.namesIn('the folder', dir)
    if (names.includes('bad')) files.skipped.push('one is bad')
    return names.filter((name) => name !== 'bad')
  }
  mkdirSync(join(dir, '..data'))
  const { again } = await followed(read)
  for (const name of ['bad', 'good']) writeFileSync(join(dir, name), '')
  expect([await again(), await again()]).toEqual([[['good'], 'files changed', 'files unusable'], []])
  await expect(Reread.start('the files', read)).rejects.toMatchObject({ code: 'USAGE' })
})

test.each(['missing', '.', '/dev/zero'])('at the start, %s is wrong use', async (name) => {
  file = name.startsWith('/') ? name : join(dir, name)
  const refusal = { code: 'USAGE', message: expect.stringContaining(file) }
  await expect(Reread.start('the files', readFile)).rejects.toMatchObject(refusal)
})

test('a pipe is read once', async () => {
  execFileSync('mkfifo', [file])
  const [{ setting, again }] = await Promise.all([followed(readFile), writeFile(file, 'piped')])
  expect([await again(), setting.value]).toEqual([[], 'piped'])
})

test('a reading that is under way is not used after the stop', async () => {
  writeFileSync(file, 'one')
  const { again, stop } = await followed(readFile)
  writeFileSync(file, 'two')
  const reading = again()
  stop()
  expect([await reading, await again()]).toEqual([[], []])
})
