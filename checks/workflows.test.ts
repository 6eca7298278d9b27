import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { Sandbox } from './packed/sandbox.ts'

/** The workflows run only on GitHub. So they are linted here, and the lines of a release are run without publishing. */
const ROOT = join(__dirname, '..')
const WORKFLOWS = join(ROOT, '.github/workflows')
const release = readFileSync(join(WORKFLOWS, 'release.yml'), 'utf8')
const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
const LINTERS = ['actionlint', 'shellcheck']
const isProgram = (name: string) => spawnSync(name, ['--version']).status === 0

jest.setTimeout(300_000)
const sandbox = new Sandbox()
/** A registry that has no packages. With it, npm gets none of the user's settings. */
const methods = new Set<string | undefined>()
const server = createServer(({ method }, response) => {
  methods.add(method)
  response.writeHead(404).end('{}')
})
beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  sandbox.useRegistry(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)
})
afterAll(() => {
  server.close()
  sandbox.remove()
})

/** Runs the lines of a step of release.yml as GitHub does. */
function runStep(folder: string, name: string, variables: readonly string[], more = '') {
  const [, lines] = new RegExp(`- name: ${name}\\n(?: {8}.*\\n)*? {8}run: \\|\\n((?: {10}.*\\n)+)`).exec(release) ?? []
  if (lines === undefined) throw new Error(`release.yml has no step "${name}"`)
  return sandbox.try(folder, 'env', ...variables, 'bash', '-ec', lines.trimEnd() + more)
}

const hasLinters = LINTERS.every(isProgram)
if (!hasLinters && !isProgram('micromamba')) console.warn('The workflows are not linted, for lack of micromamba.')
else
  test('actionlint, with shellcheck, finds no fault in the workflows', async () => {
    const tools = new Sandbox()
    const prefix = join(tools.root, 'linters')
    try {
      if (!hasLinters)
        await tools.run(ROOT, 'micromamba', 'create', '-y', '-q', '-p', prefix, '-c', 'conda-forge', ...LINTERS)
      const files = readdirSync(WORKFLOWS).map((file) => join(WORKFLOWS, file))
      const linted = await tools.try(ROOT, 'env', `PATH=${prefix}/bin:${process.env.PATH}`, 'actionlint', ...files)
      expect(linted).toEqual({ code: 0, stdout: '', stderr: '' })
    } finally {
      tools.remove()
    }
  })

test.each([
  [`v${manifest.version}`, 0],
  [`v${manifest.version}-rc.1`, 1],
  ['v0.0.1', 1],
])('the check of the tag %s ends with %d', async (tag, code) => {
  expect(await runStep(ROOT, 'Compare the tag with the version', [`GITHUB_REF_NAME=${tag}`])).toMatchObject({ code })
})

test.each([
  [0, 'release upload v1.2.3 ./paxon-1.2.3.tgz'],
  [1, 'release create v1.2.3 ./paxon-1.2.3.tgz --verify-tag'],
])('if looking for the release ends with %d, the tarball is attached by gh %s', async (code, line) => {
  const job = sandbox.folder('attach')
  sandbox.write(job, { 'paxon-1.2.3.tgz': '', 'gh.sh': `gh() { [ "$2" = view ] && return ${code}; echo "$@"; }` })
  const ended = await runStep(job, 'Attach', ['GITHUB_REF_NAME=v1.2.3', 'BASH_ENV=./gh.sh'])
  expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining(line) })
})

// The release runs with the latest Node 26. An older npm here can only try the step without a token.
const canStage = spawnSync('npm', ['stage', '--help']).status === 0
if (!canStage) console.warn('The first release is not tried, because this npm cannot stage a package.')

test('the package names the repository of the run, and npm publish --dry-run takes it as it is', async () => {
  const [clone, job] = [sandbox.folder('clone'), sandbox.folder('job')]
  // npm would build again, which installed.test.ts tests.
  sandbox.write(clone, { 'package.json': JSON.stringify({ ...manifest, scripts: {} }) })
  for (const path of ['bin', 'dist', 'README.md']) cpSync(join(ROOT, path), join(clone, path), { recursive: true })
  const context = ['GITHUB_SERVER_URL=https://example.org', 'GITHUB_REPOSITORY=Owner/name']
  expect(await runStep(clone, 'Pack', context)).toMatchObject({ code: 0 })
  const tarball = `paxon-${manifest.version}.tgz`
  cpSync(join(clone, tarball), join(job, tarball))
  const packed = JSON.parse((await sandbox.run(job, 'tar', '-xOzf', tarball, 'package/package.json')).stdout)
  expect(packed.repository).toEqual({ type: 'git', url: 'git+https://example.org/Owner/name.git' })

  for (const token of canStage ? ['', 'made-up'] : ['']) {
    const { code, stdout, stderr } = await runStep(job, 'Publish', [`NPM_TOKEN=${token}`], ' --dry-run')
    expect([code, stdout]).toEqual([0, `+ paxon@${manifest.version}${token === '' ? '' : ' (staged)'}\n`])
    expect(stderr).not.toContain('auto-corrected')
    expect(stderr.includes('requires you to be logged in')).toBe(token === '')
  }
  expect(methods).not.toContain('PUT')
  expect(methods).not.toContain('POST')
})
