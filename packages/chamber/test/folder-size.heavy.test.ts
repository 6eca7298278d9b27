import { type Citizen, ParliamentError } from '@paxon/citizen'
import { TestParliament } from '@paxon/simulator'
import { type FolderSize, measureFolder, PARTS_MAX } from '../src/live/folder-size.ts'

let parliament: TestParliament
let citizen: Citizen

beforeAll(async () => {
  parliament = await TestParliament.start({ priests: 1 })
  citizen = await parliament.connect({ deadlineMs: 25_000 })
  await citizen.putAll([
    ...Array.from({ length: 200 }, (_, at) => [`users/${at}/name`, 'v'] as const),
    ...Array.from({ length: 5 }, (_, at) => [`users/cache:${at}`, 'v'.repeat(400_000)] as const),
    ['users/wide', 'ж'.repeat(1_000)],
    ['usersx', 'beside the folder'],
  ])
})
afterAll(() => parliament.stop())
afterEach(() => jest.restoreAllMocks())

async function measure(prefix: string, signal = new AbortController().signal): Promise<FolderSize[]> {
  const steps: FolderSize[] = []
  for await (const size of measureFolder(citizen, prefix, { level: 'linearizable', signal })) steps.push(size)
  return steps
}

test('counts as the limit of the store does, and keeps only the largest parts', async () => {
  const steps = await measure('users/')
  const { used } = await citizen.limitPrefix('users/', 2 ** 30)
  expect(steps.map(({ isComplete }) => isComplete)).toEqual([false, false, true])
  expect(steps.map(({ parts }) => parts.length)).toEqual([PARTS_MAX, PARTS_MAX, PARTS_MAX])
  expect(steps.at(-1)).toMatchObject({ keys: 206, bytes: used })
  expect(steps.at(-1)?.parts.slice(0, 3)).toMatchObject([
    { name: 'users/cache:', isFolder: true, keys: 5 },
    { name: 'users/wide', isFolder: false, bytes: 2_210 },
    { name: 'users/100/', isFolder: true, keys: 1 },
  ])
})

test('counts each key once if the priest keeps no state for the list', async () => {
  const expected = (await measure('users/')).at(-1)
  const page = citizen.page.bind(citizen)
  jest
    .spyOn(citizen, 'page')
    .mockImplementation((range, options) =>
      options?.after ? Promise.reject(new ParliamentError('STATE_GONE', 'no room')) : page(range, options),
    )
  expect((await measure('users/')).at(-1)).toEqual(expected)
})

test('an empty folder has no size, and a measurement can be stopped', async () => {
  expect(await measure('none/')).toEqual([{ keys: 0, bytes: 0, parts: [], isComplete: true }])
  await expect(measure('users/', AbortSignal.abort())).rejects.toMatchObject({ code: 'ABORTED' })
})
