import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { OwnWrites } from '@paxon/citizen'
import { citizenOf, settled } from '../../../testing/citizen/citizen.js'
import { temporaryFolder } from '../../../testing/folder.js'
import { Island } from '../../../testing/priest/island.js'
import { forCommandLine } from '../src/output/advice.js'
import { undoLine } from '../src/output/undo-line.js'
import { runningCommand } from '../src/running-command.js'
import { noPriestFound } from '../src/settings/priests.js'
import { reachingFlags } from '../src/settings/reaching-flags.js'
import { parliament } from './in-process.js'

test('an error names an option to a program, and the flag for it on the command line', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'], { secret: 'nobody asks for this secret' })
  const message = await settled(island, citizen.get('a')).then(String, (error: Error) => error.message)
  expect(message).toContain('`secret`')
  expect(message).not.toContain('--')
  expect(forCommandLine(message)).toContain('--secret-file')
})

test.each(['dir', 'law', 'listen', 'resume'])('the option %s has a flag of the same name', (name) => {
  expect(forCommandLine(`give the option \`${name}\` again`)).toBe(`give --${name} again`)
})

test('who finds no priest at the default ports hears of --charter, since a priest there may require TLS', () => {
  expect(noPriestFound().message).toContain('--charter')
})

test('a step in the place of the options, and a value that is no text, are refused with what to write', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const object = { a: 1 } as never
  await expect(citizen.increment('n', 5 as never)).rejects.toThrow('{ by: 5 }')
  await expect(citizen.put('a', object)).rejects.toThrow('json()')
  await expect(citizen.cas('a', { ifAbsent: true, to: object })).rejects.toThrow('json()')
  await expect(citizen.put(object, 'a')).rejects.toThrow(/must be a string\.$/)
})

test('no flag of a line has the secret of a URL, and the lines that a library names get the flags too', () => {
  const values = { url: { at: ['wss://a:1'], secret: 'hush' }, at: ['wss://a:1'], charter: null }
  const messageFor = (flags: Record<string, string[]>, url: string) => {
    runningCommand.reach = reachingFlags(flags, { values, origins: { url } })
    return forCommandLine('see "parliament status"')
  }
  expect(messageFor({}, 'PARLIAMENT_URL')).toBe('see "parliament status --at wss://a:1"')
  expect(messageFor({ config: ['a.json'] }, 'url in a.json')).toBe('see "parliament status --config a.json"')
  expect(messageFor({ url: ['paxon://:hush@a:1'] }, '--url')).toBe('see "parliament status --url URL"')
  runningCommand.reach = {}
})

test('the address of a god tells none of a priest, so the line asks for one instead of going to ./island', () => {
  const lineFor = (flags: Record<string, string[]>, values: object) => {
    runningCommand.reach = reachingFlags({ god: ['ws://a:1'], ...flags }, { values: { ...values }, origins: {} })
    return forCommandLine('"parliament status"')
  }
  expect(lineFor({}, { charter: null, url: null })).toBe('"parliament status --at ADDRESS_OF_A_PRIEST"')
  expect(lineFor({ charter: ['c'] }, { charter: 'c', url: null })).toBe('"parliament status --charter c"')
  runningCommand.reach = {}
})

test('a long list of decrees goes into a file, which a note names', () => {
  const stderr = jest.spyOn(process.stderr, 'write').mockReturnValue(true)
  const own = new OwnWrites()
  own.decrees.push(9, 5, 7, 6)
  expect(undoLine({ prefix: '' }, own)).toBe("parliament undo --all --decrees '5-7,9'")
  for (let decree = 11; decree < 1_000; decree += 2) own.decrees.push(decree)
  const [, file = ''] = /^parliament undo a --decrees-file (\S+)$/.exec(undoLine({ key: 'a' }, own) ?? '') ?? []
  expect(readFileSync(file, 'utf8')).toMatch(/^5-7,9,11,.*,999\n$/)
  rmSync(file)
  expect(stderr.mock.calls).toEqual([[expect.stringContaining(file)]])
  stderr.mockRestore()
})

test('undo says of an empty file of decrees that it is empty, and how to find them', async () => {
  const file = join(temporaryFolder(), 'decrees.txt')
  writeFileSync(file, '\n')
  const stderr = expect.stringMatching(/empty.*parliament history a/)
  expect(await parliament(`undo a --decrees-file ${file}`)).toMatchObject({ code: 2, stderr })
})
