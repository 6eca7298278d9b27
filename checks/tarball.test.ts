import { followReadme } from './packed/readme.ts'
import { Sandbox } from './packed/sandbox.ts'

/** The shortest test of the package as users get it. installed.test.ts has the git URL and the kinds of projects. */

jest.setTimeout(300_000)

const sandbox = new Sandbox()
const folder = sandbox.folder('from a tarball')

beforeAll(async () => sandbox.install(folder, await sandbox.pack()))
afterAll(() => sandbox.remove())

describe('installed from a tarball,', () => followReadme(sandbox, folder))
