import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { docker, ROOT } from './docker.js'

const NETWORK = 'parliament-hosts'
const LINE_MS_MAX = 120_000

/** `scp` copies between the folders. For a user other than root, a container does what only root may do. */
const PRELUDE = `
as_root() {
  if ((EUID == 0)); then command "$@"
  else docker run --rm -i -u 0 --network none -v "$ALL:$ALL" -w "$PWD" --entrypoint env paxon-parliament "$@"; fi
}
scp() { as_root cp "$1" "$2" "$ALL/\${3%%:*}"; }
for name in chown rm sed; do eval "$name() { as_root $name \\"\\$@\\"; }"; done
`

/**
 * Machines for deploy/compose. Each is a folder with that file, and a project of Compose with an address of its own.
 */
export class Machines {
  folder = mkdtempSync(join(tmpdir(), 'parliament-hosts-'))

  /** @param {string[]} hosts whose first letters differ */
  constructor(hosts) {
    this.addresses = new Map(hosts.map((host, index) => [host, `10.177.0.${101 + index}`]))
    for (const host of hosts) {
      mkdirSync(join(this.folder, host))
      cpSync(join(ROOT, 'deploy/compose/compose.yml'), join(this.folder, host, 'compose.yml'))
    }
  }

  open() {
    return docker('network', 'create', '--subnet', '10.177.0.0/24', NETWORK)
  }

  container(host, service) {
    return `host-${host[0]}-${service}-1`
  }

  /** Types a line into a shell of a machine. @returns {Promise<string>} stdout and stderr @throws if it fails */
  async run(host, line) {
    const env = {
      ...process.env,
      ALL: this.folder,
      HOST_NAME: host,
      ADDRESS: this.addresses.get(host),
      COMPOSE_PROJECT_NAME: `host-${host[0]}`,
      COMPOSE_FILE: `compose.yml:${join(ROOT, 'chaos/containers/three-hosts.yml')}`,
    }
    const options = { cwd: join(this.folder, host), env, timeout: LINE_MS_MAX }
    const running = promisify(execFile)('bash', ['-o', 'pipefail', '-c', PRELUDE + line], options)
    running.child.stdin.end()
    const { stdout, stderr } = await running.catch(({ code, signal, stdout, stderr }) => {
      throw new Error(`On ${host}, this ended with ${code ?? signal}: ${line}\n${stdout}${stderr}`)
    })
    return stdout + stderr
  }

  async close() {
    const line = 'docker compose --profile tool down --volumes --remove-orphans; rm -rf ./*'
    await Promise.allSettled([...this.addresses.keys()].map((host) => this.run(host, line)))
    await docker('network', 'rm', NETWORK).catch(() => {})
    rmSync(this.folder, { recursive: true, force: true })
  }
}
