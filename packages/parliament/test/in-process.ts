import { temporaryFolder } from '../../../testing/folder.ts'
import { run } from '../src/index.ts'

export type Variables = Readonly<Record<string, string>>

/** Lets the tests of a file run in an empty folder. Call it before their own `beforeAll`. */
export function workInTemporaryFolder(): void {
  const here = process.cwd()
  beforeAll(() => process.chdir(temporaryFolder()))
  afterAll(() => process.chdir(here))
}

/** Does some work with only these environment variables. */
export async function withVariables<T>(variables: Variables, work: () => Promise<T>): Promise<T> {
  const { env } = process
  process.env = { ...variables }
  try {
    return await work()
  } finally {
    process.env = env
  }
}

/** Runs a command in the process of the test. */
export async function parliament(line: string, variables: Variables = {}) {
  const printed = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    jest.spyOn(process[name], 'write').mockImplementation((text) => {
      printed[name] += String(text)
      return true
    })
  try {
    return { code: await withVariables(variables, () => run(line.split(' '))), ...printed }
  } finally {
    jest.restoreAllMocks()
  }
}
