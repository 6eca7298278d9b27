import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { OwnWrites } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { temporaryFolder } from '../../../testing/folder.ts'
import { Island } from '../../../testing/priest/island.ts'
import { forCommandLine } from '../src/output/advice.ts'
import { attendanceAfter } from '../src/output/attendance.ts'
import { undoLine } from '../src/output/undo-line.ts'
import { runningCommand } from '../src/running-command.ts'
import { noPriestFound } from '../src/settings/priests.ts'
import { reachingFlags } from '../src/settings/reaching-flags.ts'
import { parliament } from './in-process.ts'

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
    return forCommandLine('see "parliament roll"')
  }
  expect(messageFor({}, 'PARLIAMENT_URL')).toBe('see "parliament roll --at wss://a:1"')
  expect(messageFor({ config: ['a.json'] }, 'url in a.json')).toBe('see "parliament roll --config a.json"')
  expect(messageFor({ url: ['paxon://:hush@a:1'] }, '--url')).toBe('see "parliament roll --url URL"')
  runningCommand.reach = {}
})

test('the address of a god tells none of a priest, so the line asks for one instead of going to ./island', () => {
  const lineFor = (flags: Record<string, string[]>, values: object) => {
    runningCommand.typedReach = reachingFlags(
      { god: ['ws://a:1'], ...flags },
      { values: { ...values }, origins: {} },
      { hasVariables: true },
    )
    return forCommandLine('"parliament status"')
  }
  expect(lineFor({}, { charter: null, url: null })).toBe('"parliament status --at ADDRESS_OF_A_PRIEST"')
  expect(lineFor({ charter: ['c'] }, { charter: 'c', url: null })).toBe('"parliament status --charter c"')
  runningCommand.typedReach = {}
})

test.each([
  ['', { PARLIAMENT_AT: 'ws://a:1,ws://b:1', PARLIAMENT_ROUND_TRIP: '1s' }, '', ' --at ws://a:1'],
  [' --round-trip 1s', { PARLIAMENT_URL: 'paxon://citizen:Sesame0123456789@a:1/END' }, ' --round-trip 1s', '//a:1'],
  [' --at ws://c:1', { PARLIAMENT_AT: 'ws://a:1' }, ' --at ws://c:1', ' --at ws://c:1'],
])(
  'after a command with "%s" and %j, a line that only looks repeats no variable',
  async (flags, variables, looking, changing) => {
    // It ends before it connects.
    expect((await parliament(`decree limit much${flags}`, variables)).stderr).toContain('cannot be the limit')
    expect(forCommandLine('"parliament status"')).toBe(`"parliament status${looking}"`)
    expect(forCommandLine('"parliament law resume"')).toContain(changing)
    Object.assign(runningCommand, { reach: {}, typedReach: {} })
  },
)

test.each([
  ['NO_PRESIDENT', [true, true, false, false, false], /alpha .*2 of 5 present.* 3\b/],
  ['NO_MAJORITY', [true, true, false], /2 of 3 present.* 2\b/],
  ['OUTCOME_UNKNOWN', [true, false], /1 of 2 present.* 2\b/],
  ['OUTCOME_UNKNOWN', [true, true, false], /^null$/],
  ['NO_PRESIDENT', undefined, /^null$/],
] as const)('after %s with the seats %j, the count is %s', async (code, seats, count) => {
  const status = jest.fn().mockResolvedValue({ name: 'alpha', seats: seats?.map((present) => ({ present })) })
  const { signal } = new AbortController()
  expect(String(await attendanceAfter(new ParliamentError(code, ''), { status }, signal))).toMatch(count)
  expect(status.mock.calls).toEqual([[{ deadlineMs: 1_000, signal }]])
  status.mockRejectedValue(new ParliamentError('UNREACHABLE', ''))
  expect(await attendanceAfter(new ParliamentError(code, ''), { status }, signal)).toBeNull()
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
