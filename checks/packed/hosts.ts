import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { Process } from '../../testing/processes/process.js'
import type { Sandbox } from './sandbox.ts'

const UNSHARE = ['--user', '--map-root-user', '--net', '--mount', '--propagation', 'private']
/** `ip` keeps the names of its namespaces in /run, so it gets a /run of its own. */
const SWITCH = 'mount -n -t tmpfs none /run; ip link add name switch up type bridge'
const SYSTEM_PATH = `${process.env.PATH}:/usr/sbin:/sbin`

const plug = (host: string, n: number) => `
  ip netns add ${host}
  ip link add name port${n} up master switch type veth peer name eth0 netns ${host}
  ip -n ${host} address add ${addressOf(n)}/24 dev eth0
  ip -n ${host} link set eth0 up
  ip -n ${host} link set lo up`
const addressOf = (n: number) => `192.0.2.${n + 1}`

/** Whether this system lets a user make such hosts, and has curl to ask them. */
export const canMakeHosts = (): boolean =>
  spawnSync('unshare', [...UNSHARE, 'sh', '-ec', `${SWITCH}${plug('trial', 0)}; nsenter -V; curl -V`], {
    env: { PATH: SYSTEM_PATH },
  }).status === 0

/**
 * Machines that are network namespaces, each with a folder. They find each other by a hosts file that only they see,
 * and have no route to anything else.
 */
export class Hosts {
  private readonly started: Process[] = []
  /** The process that keeps the namespaces. It ends when its stdin is closed. */
  private keeper: Process | null = null
  private readonly sandbox: Sandbox
  private readonly names: readonly string[]
  /** Folders with the programs that are installed on each host. */
  private readonly path: readonly string[]

  constructor(sandbox: Sandbox, names: readonly string[], path: readonly string[]) {
    this.sandbox = sandbox
    this.names = names
    this.path = path
  }

  async open(): Promise<void> {
    const folder = this.sandbox.folder('hosts')
    const lines = this.names.map((name, n) => `${addressOf(n)} ${name}\n`)
    this.sandbox.write(folder, { hosts: `127.0.0.1 localhost\n${lines.join('')}` })
    const script = `${SWITCH}${this.names.map(plug).join('')}; mount -n --bind hosts /etc/hosts; echo made; exec cat`
    this.keeper = this.spawn(folder, 'unshare', [...UNSHARE, 'sh', '-ec', script])
    await this.keeper.line('made')
  }

  folderOf(host: string): string {
    if (!this.names.includes(host)) throw new Error(`There is no host ${host}.`)
    return this.sandbox.folder(join('hosts', host))
  }

  /** Each program on the way replaces itself by the next, so signals reach that of the line. */
  start(host: string, line: string): Process {
    if (this.keeper === null) throw new Error('The hosts are not open.')
    const folder = this.folderOf(host)
    const enter = [`--target=${this.keeper.pid}`, '--user', '--mount', '--net', '--preserve-credentials']
    const shell = ['env', '-C', folder, 'bash', '--norc', '-c', line]
    return this.spawn(folder, 'nsenter', [...enter, 'ip', 'netns', 'exec', host, ...shell])
  }

  /** Runs a line to its end, and gives its stdout. @throws if its exit code is not 0 */
  async run(host: string, line: string): Promise<string> {
    const { code, stdout, stderr } = await this.start(host, line).ended
    if (code !== 0) throw new Error(`On ${host}, ${line} ended with exit code ${code}:\n${stdout}${stderr}`)
    return stdout
  }

  async close(): Promise<void> {
    for (const { child } of this.started) child.kill('SIGKILL')
    await Promise.all(this.started.map(({ ended }) => ended))
  }

  private spawn(cwd: string, program: string, args: readonly string[]) {
    const started = new Process([program, ...args], {
      cwd,
      env: { PATH: [...this.path, SYSTEM_PATH].join(':'), HOME: cwd },
    })
    this.started.push(started)
    return started
  }
}
