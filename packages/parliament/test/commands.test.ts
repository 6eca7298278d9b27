import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ErrorCode, ParliamentError } from '@paxon/wire'
import { temporaryFolder } from '../../../testing/folder.ts'
import { COMMANDS } from '../src/command-list.ts'
import { absent } from '../src/commands/absent-and-present.ts'
import { status } from '../src/commands/status.ts'
import { up } from '../src/commands/up.ts'
import { runCommand } from '../src/run-command.ts'

import { tryEachGod } from '../src/settings/god.ts'
import { asCitizen } from '../src/settings/priests.ts'

/** What the first inquiries come to, before they are answered. */
const mockOutcomes: ErrorCode[] = []
/** Whether the island was given up; what ends it; and what reports that too many priests have stopped. */
const mockIsland = { isGivenUp: false, end: () => {}, stop: (_why: ParliamentError) => {} }
/** The words that god was told. */
const mockTold: string[] = []
/** The parliament that priests had to belong to, for each question of `status`. */
const mockAsked: (string | null)[] = []
let mockOnAsked = () => {}
/** The events that were logged as warnings. */
const mockWarned: string[] = []
jest.mock('../src/output/logger.ts', () => ({
  ...jest.requireActual<object>('../src/output/logger.ts'),
  openStderrLog: async () => ({ warn: ({ event }: { event: string }) => mockWarned.push(event) }),
}))
// If jest's own stdout is a pipe, `up` would open it again and print past the spy.
jest.mock('../src/output/own-pipe.ts', () => ({ ownPipeStream: () => null }))
jest.mock('@paxon/citizen', () => ({
  ...jest.requireActual<object>('@paxon/citizen'),
  Citizen: class {
    inquire(): Promise<void> {
      const code = mockOutcomes.shift()
      if (code === 'NO_MAJORITY') mockIsland.stop(new ParliamentError('USAGE', 'no majority is left'))
      return code ? Promise.reject(new ParliamentError(code, 'as told')) : Promise.resolve()
    }
    status = () => Promise.reject(new ParliamentError('UNREACHABLE', 'as told'))
    close(): void {}
  },
}))
jest.mock('@paxon/god', () => ({
  ...jest.requireActual<object>('@paxon/god'),
  hasGod: () => {
    throw new ParliamentError('USAGE', 'nothing can be written there')
  },
  setPresence: async (...words: readonly unknown[]) => void mockTold.push(JSON.stringify(words)),
  Island: class {
    readonly record = { god: 'ws://127.0.0.1:4700', priests: [{ name: 'alpha', url: 'ws://127.0.0.1:4701', pid: 1 }] }
    readonly done = new Promise<void>((resolve) => {
      mockIsland.end = resolve
    })
    readonly withoutMajority = new Promise<ParliamentError>((resolve) => {
      mockIsland.stop = resolve
    })
    raise() {
      return Promise.resolve({ parliament: 'f'.repeat(32) })
    }
    giveUp() {
      mockIsland.isGivenUp = true
      mockIsland.end()
      return Promise.resolve()
    }
  },
}))
jest.mock('../src/survey/ask-all-priests.ts', () => ({
  ...jest.requireActual<object>('../src/survey/ask-all-priests.ts'),
  askStatus: async (_: string, parliament: string | null) => {
    mockAsked.push(parliament)
    mockOnAsked()
    return { welcome: null, reply: null, isAbsent: false, secretError: null }
  },
}))

const here = process.cwd()
let printed: string
let folder: string
beforeEach(() => {
  printed = ''
  mockWarned.length = 0
  mockIsland.isGivenUp = false
  jest.spyOn(process.stdout, 'write').mockImplementation((text) => {
    printed += String(text)
    if (/"ready"|is ready/.test(printed)) mockIsland.end()
    return true
  })
  folder = temporaryFolder()
  process.chdir(folder)
})
afterEach(() => {
  jest.restoreAllMocks()
  process.chdir(here)
})

describe('up', () => {
  test.each([
    ['an answer', [], []],
    ['no president yet, then an answer', ['NO_PRESIDENT'], ['no answer yet']],
    ['an answer that is too large to be sent', ['TOO_LARGE'], []],
    ['a law that throws at the question', ['REFUSED_BY_LAW'], []],
  ] as const)('is ready once its parliament has %s', async (_, outcomes, warnings) => {
    mockOutcomes.push(...outcomes)
    expect(await runCommand(up, { json: true })).toBe(0)
    expect(JSON.parse(printed)).toMatchObject({ event: 'ready' })
    expect([mockIsland.isGivenUp, mockWarned]).toEqual([false, warnings])
  })

  test.each([
    ['./island', / get colour$/m],
    ['./other', / get colour --at ws:\/\/127\.0\.0\.1:4701$/m],
  ])('proposes commands that find the parliament of %s', async (dir, proposed) => {
    expect(await runCommand(up, { dir })).toBe(0)
    expect(printed).toMatch(proposed)
  })

  test('that fails leaves no priest running that it has started', async () => {
    mockOutcomes.push('WRONG_PARLIAMENT')
    await expect(runCommand(up, { json: true })).rejects.toMatchObject({ code: 'WRONG_PARLIAMENT' })
    expect(mockIsland.isGivenUp).toBe(true)
  })

  test('does not wait for an answer once too many priests have stopped because of errors', async () => {
    mockOutcomes.push(...Array<ErrorCode>(100).fill('NO_MAJORITY'))
    await expect(runCommand(up, { json: true })).rejects.toMatchObject({
      code: 'USAGE',
      message: 'no majority is left',
    })
    expect(mockIsland.isGivenUp).toBe(true)
    expect([printed, mockWarned]).toEqual(['', ['no answer yet']])
  })
})

describe('in the folder of an island', () => {
  const GOD = 'ws://127.0.0.1:4700'
  const found = (parliament: string) => {
    const priests = [{ name: 'alpha', url: 'ws://127.0.0.1:4701', pid: null }]
    writeFileSync(join(folder, 'island.json'), JSON.stringify({ parliament, god: GOD, pid: null, priests }))
  }
  beforeEach(() => found('a'.repeat(32)))

  test('status --watch goes on with an island that is founded again', async () => {
    mockOnAsked = () => {
      if (mockAsked.length > 1) throw new Error('seen enough')
      found('b'.repeat(32))
    }
    await expect(runCommand(status, { dir: folder, watch: true, json: true })).rejects.toThrow('seen enough')
    expect(mockAsked).toEqual(['a'.repeat(32), 'b'.repeat(32)])
  })

  test('without write access, whether god is running cannot be seen, and god is asked all the same', async () => {
    expect(await runCommand(absent, { dir: folder, json: true }, ['alpha'])).toBe(0)
    expect(mockTold).toEqual([expect.stringContaining(GOD)])
  })
})

describe('a citizen that reaches no priest', () => {
  let told: jest.SpyInstance
  beforeEach(() => {
    told = jest.spyOn(process.stderr, 'write').mockReturnValue(true)
  })

  const outcomeOf = (at: readonly string[] | null, error: ParliamentError) =>
    asCitizen(
      {
        at,
        dir: null,
        'secret-file': null,
        'tls-ca': null,
        charter: null,
        url: null,
        'round-trip': 300,
        deadline: 1_000,
      },
      () => Promise.reject(error),
    )

  test('is told how to start a parliament or to name a priest, if it named none', async () => {
    const error = new ParliamentError('UNREACHABLE', 'connect ECONNREFUSED', 'none')
    await expect(outcomeOf(null, error)).rejects.toMatchObject({
      code: 'UNREACHABLE',
      outcome: 'none',
      message: expect.stringMatching(/parliament up.*--at/),
    })
  })

  test('is told who was asked, if it named no priest and there is no island', async () => {
    const values = {
      dir: null,
      'secret-file': null,
      'tls-ca': null,
      charter: null,
      url: null,
      'round-trip': 300,
      deadline: 1_000,
    }
    await asCitizen({ ...values, at: ['ws://127.0.0.1:1'] }, async () => 'an answer')
    expect(told).not.toHaveBeenCalled()
    await asCitizen({ ...values, at: null }, async () => 'an answer')
    expect(told).toHaveBeenCalledWith(expect.stringMatching(/default ports.*--at/))
    told.mockClear()
    const late = new ParliamentError('OUTCOME_UNKNOWN', 'as told')
    await expect(asCitizen({ ...values, at: null }, () => Promise.reject(late))).rejects.toBe(late)
    expect(told).toHaveBeenCalledWith(expect.stringMatching(/default ports.*--at/))
  })

  test.each([
    ['it named a priest', ['ws://127.0.0.1:1'], 'none'],
    ['its decree may have passed', null, 'unknown'],
  ] as const)('gets the error itself if %s', async (_, at, outcome) => {
    const error = new ParliamentError('UNREACHABLE', 'connect ECONNREFUSED', outcome)
    await expect(outcomeOf(at, error)).rejects.toBe(error)
  })
})

test('each of several gods has its share of the time to be reached in, and the last one all that is left', async () => {
  const times: number[] = []
  const unreached = tryEachGod(['a', 'b', 'c'], 9_000, (_, { reachMs }) => {
    times.push(Math.round(reachMs / 100) * 100)
    return Promise.reject(new ParliamentError('UNREACHABLE', 'as told'))
  })
  await expect(unreached).rejects.toThrow('as told')
  expect(times).toEqual([3_000, 4_500, 9_000])
})

test('each command that is given an address takes --tls-ca', async () => {
  const all = (await Promise.all(COMMANDS.map(({ load }) => load()))).flat()
  const dialling = all.filter(({ settings }) => 'at' in settings || 'god' in settings)
  expect(dialling.length).toBeGreaterThan(10)
  // `charter` checks that the charter's own CAs suffice, so others would make its answer false.
  expect(dialling.filter(({ settings }) => !('tls-ca' in settings)).map(({ usage }) => usage)).toEqual(['charter'])
})
