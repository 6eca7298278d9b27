import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import { soon } from '../../../../testing/eventually.js'

const ROOT = resolve(__dirname, '../../../..')
const STORED = join(ROOT, 'chaos/released')

/** The programs of a release, unpacked into a folder of their own. */
export class Release {
  /** Its `parliament` command. */
  readonly program: string
  /** Its client library. */
  readonly citizen: string
  protected readonly folder = mkdtempSync(join(tmpdir(), 'released-'))

  constructor(name: '2527c30' | '1718b970' | '86f9fde1' | '0.4.0' | '0.5.0' | '0.6.0') {
    // Packages that others have written come from this repository.
    symlinkSync(join(ROOT, 'node_modules'), join(this.folder, 'node_modules'))
    const packages = join(this.folder, name, 'node_modules/@paxon')
    unpack(`${name}-packages.tar.gz`, packages)
    const own = 'parliament/node_modules'
    symlinkSync(join(ROOT, 'packages', own), join(packages, own))
    this.program = join(packages, 'parliament/bin/parliament.js')
    this.citizen = join(packages, 'citizen/dist/index.js')
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}

/** The first release, with islands that it has stored. */
export class FirstRelease extends Release {
  constructor() {
    super('2527c30')
    unpack('2527c30-islands.tar.gz', join(this.folder, 'islands'))
  }

  /** The accounts of the island `own-law`. */
  get balances(): Readonly<Record<string, number>> {
    return JSON.parse(readFileSync(join(this.folder, 'islands/expected.json'), 'utf8')).balances
  }

  /** Copies one of the stored islands: `key-value` or `own-law`. */
  copyIsland(name: string, to: string): void {
    cpSync(join(this.folder, 'islands', name), to, { recursive: true })
  }
}

/** Unpacks one of the archives in `chaos/released`. */
export function unpack(archive: string, to: string): void {
  mkdirSync(to, { recursive: true })
  execFileSync('tar', ['-xzf', join(STORED, archive), '-C', to])
}

/** The client library of this build. */
export const PRESENT_CITIZEN = join(ROOT, 'dist/entries/client.js')

/** Citizens of one release in a process of their own, which read and write until they are stopped. */
export class CitizenProcess {
  private readonly process: ChildProcess
  /** What it has printed. */
  private readonly lines: string[] = []
  private readonly ended: Promise<number | null>
  private wake: () => void = () => {}

  /** @param module the client library */
  constructor(module: string, name: string, urls: readonly string[]) {
    const args = [join(__dirname, 'released-citizen.js'), pathToFileURL(module).href, name, ...urls]
    this.process = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    const { stdout } = this.process
    if (stdout === null) throw new Error('a process without pipes')
    createInterface({ input: stdout }).on('line', (line) => {
      this.lines.push(line)
      this.wake()
    })
    this.ended = new Promise((end) => this.process.once('close', end))
  }

  /** Waits until its citizens have done more rounds of calls. @throws Error if one of them had a wrong answer */
  async more(rounds: number): Promise<void> {
    const goal = this.lines.length + rounds
    const reached = async () => {
      while (this.lines.length < goal) {
        await new Promise<void>((wake) => {
          this.wake = wake
        })
      }
    }
    const early = this.ended.then(() => Promise.reject(new Error(this.lines.at(-1))))
    await soon(`${rounds} more rounds of calls`, Promise.race([reached(), early]))
  }

  /** Lets the calls under way end, and no others begin until it is told to work again. */
  order(order: 'work' | 'hold' | 'end'): void {
    this.process.stdin?.write(`${order}\n`)
  }

  /** Lets the calls under way end. @returns how often its citizens have counted. @throws Error as {@link more} */
  async stop(): Promise<number> {
    this.order('end')
    const code = await soon('the end of the citizens', this.ended)
    const last = this.lines.at(-1) ?? ''
    if (code !== 0) throw new Error(last)
    return Number(last)
  }

  kill(): void {
    this.process.kill('SIGKILL')
  }
}
