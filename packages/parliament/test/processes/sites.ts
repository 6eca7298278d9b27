import { once } from 'node:events'
import { cpSync, mkdirSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { farAway } from '../../../../testing/processes/far-away.js'
import { freePorts } from '../../../../testing/processes/machine.js'
import type { Process } from '../../../../testing/processes/process.js'
import type { Terminal } from './terminal.ts'

type Proxy = Awaited<ReturnType<typeof farAway>>

/** The machines of each site, by the first letter of their host names. */
export const [FIRST, SECOND, SPARE] = ['abc', 'def', 'r'] as const
const MACHINES = [...FIRST, ...SECOND, ...SPARE]
const ROUND_TRIP_MS = 80
const RESTART_MS = 500
const DETOURS = pathToFileURL(join(__dirname, '../../../../testing/processes/detours.js'))

/** Runs a priest, and starts it again whenever it ends, as the shipped systemd unit does. */
export class Service {
  readonly runs: Process[] = []
  private isStopped = false
  private readonly supervised: Promise<void>

  constructor(start: () => Process) {
    this.supervised = (async () => {
      while (!this.isStopped) {
        const run = start()
        this.runs.push(run)
        await run.ended
        if (!this.isStopped) await pause(RESTART_MS)
      }
    })()
  }

  async stop(how: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.isStopped = true
    this.runs.at(-1)?.kill(how)
    await this.supervised
  }
}

/** The machines of docs/operations/SECOND-SITE.md, each with a folder and a port, and the links between their sites. */
export class Sites {
  private readonly terminal: Terminal
  private readonly ports = new Map<string, number>()
  /** The way to each machine from the other site, and from the spare machine. */
  private readonly link = new Map<string, Proxy>()
  private readonly fromSpare = new Map<string, Proxy>()
  private readonly firewall = createServer((socket) => socket.resetAndDestroy())
  private readonly services = new Map<string, { line: string; service: Service }>()
  /** The page's last `export`. */
  variables = ''

  private constructor(terminal: Terminal) {
    this.terminal = terminal
  }

  static async in(terminal: Terminal): Promise<Sites> {
    const sites = new Sites(terminal)
    await once(sites.firewall.listen(0, '127.0.0.1'), 'listening')
    for (const machine of MACHINES) {
      mkdirSync(terminal.path(machine))
      sites.link.set(machine, await farAway(ROUND_TRIP_MS))
      sites.fromSpare.set(machine, await farAway(0, (sites.firewall.address() as AddressInfo).port))
    }
    for (const [at, port] of (await freePorts(MACHINES.length)).entries()) sites.ports.set(MACHINES[at] ?? '', port)
    for (const [machine, proxy] of sites.link) proxy.port = sites.ports.get(machine) ?? 0
    return sites
  }

  cutLink(isCut: boolean): void {
    for (const proxy of this.link.values()) proxy.cut(isCut)
  }

  openFirewall(): void {
    for (const [machine, proxy] of this.fromSpare) proxy.port = this.ports.get(machine) ?? 0
  }

  copy(from: string, to: string): void {
    cpSync(this.terminal.path(from), this.terminal.path(to), { recursive: true })
  }

  /** Runs a line on a machine, and returns its stdout. @throws unless it exits with 0 */
  async run(machine: string, line: string): Promise<string> {
    const { code, stdout, stderr } = await this.start(machine, line).ended
    if (code === 0) return stdout
    const logs = [...this.services.values()].map(({ service }) => service.runs.at(-1))
    throw new Error(`${line} ended with ${code}:\n${stdout}${stderr}\n${logs.join('\n')}`)
  }

  /** @param line by default the one that ran there before */
  serve(machine: string, line = this.services.get(machine)?.line ?? 'false'): Service {
    const service = new Service(() => this.start(machine, line.replace(/^parliament/, 'exec "$0" "$program"')))
    this.services.set(machine, { line, service })
    return service
  }

  async stop(machines: string, how?: NodeJS.Signals): Promise<void> {
    await Promise.all([...machines].map((machine) => this.services.get(machine)?.service.stop(how)))
  }

  async close(): Promise<void> {
    await this.stop(MACHINES.join(''), 'SIGKILL')
    for (const proxy of [...this.link.values(), ...this.fromSpare.values()]) proxy.close()
    this.firewall.close()
  }

  addressOf(machine: string): string {
    return `127.0.0.1:${this.ports.get(machine)}`
  }

  private start(machine: string, line: string): Process {
    const site = [FIRST, SECOND, SPARE].find((machines) => machines.includes(machine)) ?? ''
    const ways = [...(site === SPARE ? this.fromSpare : this.link)].filter(([to]) => !site.includes(to))
    const detours = ways.map(([to, { url }]) => [this.ports.get(to), Number(new URL(url).port)])
    const local = line.replace(/\b(\w)\.example\.org(?::4701)?/g, (_, host) => this.addressOf(host))
    return this.terminal.start([], {
      shell: ['program=$1; parliament() { "$0" "$program" "$@"; }', `cd ${machine}`, this.variables, local].join('\n'),
      env: { NODE_OPTIONS: `--import ${DETOURS}`, DETOURS: JSON.stringify(Object.fromEntries(detours)) },
    })
  }
}
