import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { RollStatus } from '@paxon/citizen'
import type { Process } from '../testing/processes/process.js'
import { canMakeHosts, Hosts } from './packed/hosts.ts'
import { Sandbox } from './packed/sandbox.ts'

/** Runs the shell blocks of DEPLOYMENT, and that of SECURITY on TLS, with the package in a tarball. */
const [A, B, C, D] = ['a.example.org', 'b.example.org', 'c.example.org', 'd.example.org']
/** Runs the lines that name no host. It has no priest. */
const DESK = 'desk.example.org'
const NEEDS_MORE = /^(?:sudo )?(?:systemctl|journalctl|docker|kubectl) /m

/** The shell blocks of a page that need neither systemd, Docker nor Kubernetes. Each is named by its heading. */
function blocksOf(page: string) {
  const text = readFileSync(join(__dirname, '../docs/operations', `${page}.md`), 'utf8')
  const blocks: { name: string; lines: string[] }[] = []
  let heading = ''
  for (const [, title, language = '', body = ''] of text.matchAll(/^#+ (.*)|^ *```(.*)\n([\s\S]*?)^ *```/gm)) {
    const lines = body.replaceAll('\\\n', '').trim().split(/\n\s*/)
    if (title !== undefined) heading = title
    else if (!/^(?:js|ts|json|yaml|text)$/.test(language) && !NEEDS_MORE.test(lines.join('\n')))
      blocks.push({ name: `${page}: ${heading}`, lines })
  }
  return blocks
}

jest.setTimeout(600_000)

const sandbox = new Sandbox()
afterAll(() => sandbox.remove())

const blocks = [...blocksOf('DEPLOYMENT'), ...blocksOf('SECURITY').filter(({ name }) => name === 'SECURITY: TLS')]
const prefix = sandbox.folder('global')
const hosts = new Hosts(sandbox, [A, B, C, D, DESK], [join(prefix, 'bin'), dirname(process.execPath)])
const priests = new Map<string, { readonly priest: Process; readonly line: string }>()

const parliament = (words: string) => hosts.run(DESK, `parliament ${words} --charter charter --deadline 60s`)
const roll = async () => {
  const { seats, learners }: RollStatus = JSON.parse(await parliament('roll --json'))
  return { seats: seats.map(({ name }) => name), learners }
}
const untilOk = (host: string, path: string) =>
  hosts.run(DESK, `curl -fsS --retry 120 --retry-delay 1 --retry-all-errors http://${host}:4701${path}`)

async function startPriest(host: string, line: string): Promise<void> {
  const priest = hosts.start(host, line)
  priests.set(host, { priest, line })
  const failed = priest.ended.then(({ stdout, stderr }) => Promise.reject(new Error(`${line}\n${stdout}${stderr}`)))
  await Promise.race([untilOk(host, '/live'), failed])
}

async function stopPriest(host: string): Promise<void> {
  priests.get(host)?.priest.kill('SIGTERM')
  expect(await priests.get(host)?.priest.ended).toMatchObject({ code: 0 })
}

/**
 * Runs each line on the host that its comment names or else at the desk, and gives what those that end have printed.
 */
async function follow(lines: readonly string[]): Promise<string[]> {
  const printed: string[] = []
  for (const line of lines) {
    const [, host] = /# on (\S+), at every start$/.exec(line) ?? []
    if (host !== undefined) await startPriest(host, line)
    else printed.push(await hosts.run(DESK, line))
    if (line.includes('copy ./charter to each machine'))
      for (const to of [A, B, C, D])
        cpSync(join(hosts.folderOf(DESK), 'charter'), join(hosts.folderOf(to), 'charter'), { recursive: true })
  }
  return printed
}

/** What must hold after each block. They run in this order, with one parliament. */
const results: Record<string, (printed: readonly string[]) => Promise<void>> = {
  async 'DEPLOYMENT: Run it on several machines'([init, found]) {
    for (const { line } of priests.values()) expect(init).toContain(line.replace(/ *#.*/, ''))
    expect(found).toMatch(/ is founded\nhealthy: .*3 of 3 seats/)
    sandbox.write(hosts.folderOf(DESK), {
      'program.cjs': `require('paxon').Citizen.connect(process.argv[2]).then(async (citizen) => {
        await citizen.put('colour', 'ultramarine')
        citizen.close()
      })`,
    })
    const modules = `NODE_PATH='${join(prefix, 'lib/node_modules')}'`
    await hosts.run(DESK, `${modules} node program.cjs "$(parliament url --charter charter)"`)
    expect(await parliament('get colour')).toMatch(/^ultramarine\s*$/)
  },
  async 'SECURITY: TLS'([ready]) {
    expect(ready).toMatch(/ready/)
    // With this code curl says that it does not know the authority.
    expect(await hosts.start(DESK, `curl https://${A}:4701/ready`).ended).toMatchObject({ code: 60 })
  },
  async 'DEPLOYMENT: Backups'() {
    const folder = join(hosts.folderOf(DESK), 'backups')
    const names = readdirSync(folder).filter((name) => name !== '.gitignore')
    const files = names.map((file) => readFileSync(join(folder, file), 'latin1'))
    expect(files).toEqual([expect.stringContaining('ultramarine')])
  },
  async 'DEPLOYMENT: Learners'() {
    await untilOk(D, '/ready')
    expect(await parliament(`get colour --at wss://${D}:4701`)).toMatch(/^ultramarine\s*$/)
    expect(await roll()).toMatchObject({ seats: ['alpha', 'beta', 'gamma'], learners: ['delta'] })
  },
  async 'DEPLOYMENT: Replace a machine'() {
    await stopPriest(C)
    expect(await roll()).toMatchObject({ seats: ['alpha', 'beta', 'delta'] })
    // Now a write needs the vote of delta.
    await stopPriest(A)
    await parliament('put colour ochre')
    await startPriest(A, priests.get(A)?.line ?? 'false')
    await untilOk(A, '/ready')
    expect(await parliament(`get colour --at wss://${A}:4701`)).toMatch(/^ochre\s*$/)
  },
}

test('each shell block of DEPLOYMENT and TLS is run, unless it needs systemd, Docker or Kubernetes', () => {
  expect(blocks.map(({ name }) => name).sort()).toEqual(Object.keys(results).sort())
})

if (!canMakeHosts())
  console.warn('The blocks of DEPLOYMENT and TLS are not run, because they need network namespaces, ip and curl.')
else
  describe('on several hosts, the block works as it is written in', () => {
    beforeAll(async () => {
      await sandbox.run(prefix, 'npm', 'install', '-g', '--prefer-offline', '--prefix', prefix, await sandbox.pack())
      await hosts.open()
    })
    afterAll(() => hosts.close())

    test.each(Object.entries(results))('%s', async (name, check) => {
      await check(await follow(blocks.find((block) => block.name === name)?.lines ?? []))
    })
  })
