import { deepStrictEqual, doesNotMatch, match, rejects, strictEqual } from 'node:assert'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { eventually } from '../../testing/eventually.js'
import { docker, ROOT } from './docker.js'
import { Machines } from './machines.js'
import { testChamberWithTls } from './tls.js'

const [A, B, C, D] = ['a', 'b', 'c', 'd'].map((letter) => `${letter}.example.org`)
const THREE = [A, B, C]
const WAIT_MS_MAX = 30_000
/** What the comments of the page mean, unless they name a host. */
const PLACES = {
  'any machine': [B],
  'each machine': THREE,
  'each machine, one after the other': THREE,
  'each machine, the new one too': [...THREE, D],
}

/** Runs each line of docs/operations/COMPOSE.md as it is printed, on the machines that its comments name. */
export async function testOperatorPage() {
  const machines = new Machines([...THREE, D])
  const blocks = blocksOfPage()
  const left = new Set(blocks.keys())
  /** @param {Record<string, string>} filled the words that the page tells its reader to replace */
  async function follow(name, filled = {}) {
    console.log(`  COMPOSE: ${name}`)
    left.delete(name)
    let printed = ''
    for (const [place, ...lines] of blocks.get(name)) {
      const type = async (host) => {
        for (const line of lines) {
          const output = await machines.run(
            host,
            line.replace(/\b(?:FILE|DECREE)\b/, (word) => filled[word]),
          )
          printed += output
        }
      }
      const hosts = PLACES[place] ?? [place]
      if (place.endsWith('after the other')) for (const host of hosts) await type(host)
      else await Promise.all(hosts.map(type))
    }
    return printed
  }
  try {
    await machines.open()
    await operate(machines, follow)
    deepStrictEqual([...left], [], `These blocks of docs/operations/COMPOSE.md were not run: ${[...left]}`)
  } finally {
    await machines.close()
  }
}

export const removeMachines = () => new Machines([...THREE, D]).close()

/** The blocks by heading and number, such as "Upgrade 2". Each has groups of a place and its lines. */
function blocksOfPage() {
  const sections = readFileSync(join(ROOT, 'docs/operations/COMPOSE.md'), 'utf8').split(/^##+ /m)
  return new Map(
    sections.flatMap((section) =>
      [...section.matchAll(/```\w+\n(.*?)```/gs)].map(([, block], index) => [
        `${section.split('\n')[0]} ${index + 1}`,
        block.split(/^# on /m).flatMap((group) => (group === '' ? [] : [group.trim().split('\n')])),
      ]),
    ),
  )
}

/** @param {Machines} machines */
async function operate(machines, follow) {
  const command = (host, ...words) => docker('exec', machines.container(host, 'priest'), 'parliament', ...words)
  const allHave = (value, hosts = THREE) =>
    Promise.all(
      hosts.map(async (host) =>
        strictEqual(await command(host, 'get', 'flags/dark', '--at', `wss://${host}:4701`), value),
      ),
    )
  const putInPlace = async (value) => {
    await follow('Put it in place 1')
    await follow('Put it in place 2')
    await allHave(value)
  }
  const backUpNow = async () => `/backups${/, to \/data(\S+)/.exec(await follow('Back up 1'))[1]}`
  const backup = machines.container(A, 'backup')
  const daily = async () => (await docker('exec', backup, 'ls', '/data')).match(/\.backup$/gm)?.length ?? 0
  const untilDaily = async (count) => {
    // The service looks at its start, and then only once a minute.
    await docker('restart', backup)
    await eventually(`${count} daily backups`, async () => (await daily()) === count, WAIT_MS_MAX)
  }

  const installed = await follow('Install 1')
  match(installed, /is founded\nhealthy/)
  doesNotMatch(installed, /parliament serve/)
  await testDials(machines.container(A, 'priest'))
  for (const host of THREE) {
    match(await command(host, 'health'), /^healthy/)
    doesNotMatch(await docker('logs', machines.container(host, 'priest')), /"tls failed"/)
  }
  match(await follow('Look at it 1'), /^healthy.*^paxon.*INFO/ms)
  await testConsole(follow('Open the console 1'))
  strictEqual(await daily(), 0)
  match(await follow('Import keys 1'), /flags\/dark\ton/)
  await untilDaily(1)
  await command(A, 'put', 'flags/dark', 'first')
  await follow('Back up 1')
  const { decree } = JSON.parse(await command(A, 'delete', 'flags/dark', '--json'))
  const undone = await follow('Get deleted keys back 1', { DECREE: decree })
  match(undone, new RegExp(`^${decree}\t.*deleted`, 'm'))
  match(undone, /wrote 1 key/)

  await command(A, 'put', 'flags/dark', 'a mistake')
  match(await follow('Choose the backup 1'), /^\/backups\/extra\/parliament-/m)
  match(await follow('Choose the backup 2'), /decree \d+, dated .*, 2 keys/)
  await rejects(machines.run(A, 'docker compose run --rm tool adopt restored --dir /data'), /alpha is running/)
  await putInPlace('first')
  strictEqual(await machines.run(B, 'as_root ls restored'), '')
  await untilDaily(2)

  await command(A, 'put', 'flags/dark', 'second')
  const file = await backUpNow()
  doesNotMatch(await machines.run(A, 'ls backups'), /^data$/m)
  await command(A, 'put', 'flags/dark', 'another mistake')
  await rejects(follow('Choose the backup 2'), new RegExp(`2 parliaments.*${file}`))
  await follow('Choose the backup 3', { FILE: file })
  await putInPlace('second')

  await follow('A lost disk 1')
  await command(A, 'put', 'flags/dark', 'third')
  // The host also comes back with another address under its old name.
  machines.addresses.set(C, '10.177.0.121')
  await follow('A lost disk 2')
  await allHave('third', [C])
  await follow('Clean up 1')

  await untilBackupIs('healthy', backup)
  await Promise.all([B, C].map((host) => machines.run(host, 'docker compose down --volumes')))
  await untilBackupIs('unhealthy', backup)
  match(await follow('Two lost disks 1'), /may be missing/)
  await putInPlace('third')

  await follow('Upgrade 1')
  strictEqual((await command(A, 'status', '--json')).match(/"holdLevel":\d/g).length, 3)
  await follow('Upgrade 2')
  doesNotMatch(await command(A, 'status', '--json'), /"holdLevel":\d/)

  const priests = ['alpha', 'beta', 'gamma'].map((name, index) => ({
    name,
    host: THREE[index],
    container: machines.container(THREE[index], 'priest'),
  }))
  await docker('cp', `${priests[0].container}:/charter`, machines.folder)
  await testChamberWithTls(join(machines.folder, 'charter'), priests)

  match(await follow('Replace a machine 1'), /the roll is alpha, beta, delta/)
  await follow('Replace a machine 2')
  await allHave('third', [D])
  doesNotMatch(await follow('Choose the backup 3', { FILE: await backUpNow() }), /warning/)
  match(await machines.run(A, 'as_root ls restored'), /^alpha\nbeta\ndelta\n/)
  await changeAuthority(machines, [B, D])
  await allHave('third', [A, B, D])
}

/** Pastes the lines that `authority` and `charter` print into the shell of a machine. @param {Machines} machines */
async function changeAuthority(machines, others) {
  const begun = await machines.run(A, 'docker compose run --rm tool authority')
  const check = `${/"(docker compose .*?)"/.exec(begun)[1]} --wait 1m`
  let printed = begun
  for (const step of [/^ +cat .*/m, /^# Issue.*?\n\n/ms, /^# Stop.*?\n\n/ms]) {
    match(printed, step)
    await machines.run(A, `as_root sh -e <<'LINES'\n${step.exec(printed)[0]}\nLINES`)
    for (const host of others) await machines.run(A, `scp -rp charter ${host}:`)
    printed = await machines.run(A, check)
  }
  match(printed, /No step is left/)
}

/** @param {Promise<string>} ended the line of the page, which runs until Ctrl-C */
async function testConsole(ended) {
  const labels = ['project=host-b', 'service=tool'].flatMap((label) => [
    '--filter',
    `label=com.docker.compose.${label}`,
  ])
  let [container, link] = ['', null]
  const hasLink = async () => {
    container = await docker('ps', '--quiet', ...labels)
    link = container === '' ? null : /^(http:\S+)#token=(\w+)/m.exec(await docker('logs', container))
    return link !== null
  }
  await Promise.race([ended, eventually('The console prints its link', hasLink, WAIT_MS_MAX)])
  try {
    strictEqual(await docker('port', container), '4710/tcp -> 127.0.0.1:4710')
    const facts = await fetch(`${link[1]}parliament.json`, { headers: { authorization: `Bearer ${link[2]}` } })
    deepStrictEqual(
      (await facts.json()).priests.map(({ name }) => name),
      ['alpha', 'beta', 'gamma'],
    )
  } finally {
    await docker('kill', '--signal', 'INT', container)
    await ended
  }
}

/** Runs the health check itself, since Docker waits for minutes before it believes a failure. */
async function untilBackupIs(state, container) {
  const [, check] = JSON.parse(await docker('inspect', '--format', '{{json .Config.Healthcheck.Test}}', container))
  await docker('restart', container)
  const hasState = async () =>
    (await docker('exec', container, 'sh', '-c', `${check} && echo healthy || echo unhealthy`)) === state
  await eventually(`${container} becomes ${state}`, hasState, WAIT_MS_MAX)
}

/**
 * `askPriest` dials once, so no retry hides a failure. Most failures have been those of a process that had just begun.
 */
const DIALS = `
import { readFileSync } from 'node:fs'
import { askPriest, nodeRandomHex as randomHex } from '@paxon/god'
import { systemClock as clock, trusting, WebSocketNetwork } from '@paxon/messenger'
const read = (name) => readFileSync('/charter/' + name, 'utf8').trim()
const network = trusting(new WebSocketNetwork(), { ca: read('ca.crt') }, clock)
const ask = (url) => askPriest(url, { network, clock, randomHex, secret: read('secret') }, { leftMs: () => 30000 })
for (let round = 0; round < 5; round++)
  for (const answer of await Promise.all(JSON.parse(read('config.json')).at.map(ask)))
    console.log(answer.welcome === null ? JSON.stringify(answer) : 'welcome')
`

/** In a healthy parliament no dial fails, on the Node of the image. */
async function testDials(container) {
  // The image has the dependencies, but not the workspace's packages.
  const { outputFiles } = await build({
    stdin: { contents: DIALS, resolveDir: ROOT },
    bundle: true,
    platform: 'node',
    format: 'esm',
    external: Object.keys(JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).dependencies),
    write: false,
  })
  const node = ['exec', '--interactive', '--workdir', '/app', container, 'node', '--input-type=module']
  const dial = () => execFileSync('docker', node, { input: outputFiles[0].text, encoding: 'utf8' }).trim().split('\n')
  const answers = Array.from({ length: 8 }, dial).flat()
  deepStrictEqual(
    answers.filter((answer) => answer !== 'welcome'),
    [],
  )
  strictEqual(answers.length, 120)
  console.log(`  none of 120 dials failed on Node ${await docker('exec', container, 'node', '--version')}`)
}
