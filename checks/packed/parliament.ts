import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { isAlive } from '../../testing/processes/alive.js'
import type { Sandbox } from './sandbox.js'

const READY_MS = 60_000
const EXIT_MS = 20_000
const POLL_MS = 20

interface Ready {
  readonly priests: readonly { readonly url: string; readonly pid: number }[]
}

/** The processes of `parliament up`, at free ports. */
export class Parliament {
  /** Browsers may connect from pages of this origin. */
  static readonly ORIGIN = 'https://app.example'
  readonly url: string
  private readonly process: ReturnType<Sandbox['start']>
  private readonly priests: Ready['priests']

  private constructor(process: ReturnType<Sandbox['start']>, { priests }: Ready) {
    const [first] = priests
    if (first === undefined) throw new Error('`parliament up` reported no priests')
    this.process = process
    this.priests = priests
    this.url = first.url
  }

  /**
   * @param folder where the command is called
   * @param dir the island's folder
   * @param program what runs the command line
   */
  static async start(
    sandbox: Sandbox,
    folder: string,
    dir: string,
    [program, ...args]: readonly [string, ...string[]] = ['npx', '@paxon/parliament'],
    origin = Parliament.ORIGIN,
  ): Promise<Parliament> {
    const flags = ['--dir', dir, '--port', '0', '--allow-origin', origin, '--json']
    const child = sandbox.start(folder, program, ...args, 'up', ...flags)
    let stderr = ''
    child.stderr.setEncoding('utf8').on('data', (text) => {
      stderr += text
    })
    const late = setTimeout(() => endGroup(child.pid, 'SIGINT'), READY_MS)
    const ready = once(createInterface({ input: child.stdout }), 'line')
    const ended = once(child, 'close').then(([code]) => {
      throw new Error(`\`parliament up\` ended with exit code ${code}: ${stderr}`)
    })
    ended.catch(() => {})
    const [line] = await Promise.race([ready, ended])
    clearTimeout(late)
    return new Parliament(child, JSON.parse(line))
  }

  /** Replaces the addresses of the default ports in a text by that of this parliament. */
  withAddress(text: string): string {
    return text.replace(/ws:\/\/127\.0\.0\.1:470\d/g, this.url)
  }

  /**
   * Ends all processes as Ctrl-C in a terminal does, which signals npx and the program that it runs. npx ends at once,
   * but the program keeps stdout open until it has ended too.
   *
   * @returns the ids of priests' processes that have not ended in time
   */
  async end(): Promise<number[]> {
    const ended = once(this.process, 'close')
    endGroup(this.process.pid, 'SIGINT')
    await ended
    const deadline = performance.now() + EXIT_MS
    let left = this.priests.map(({ pid }) => pid)
    while (left.length > 0 && performance.now() < deadline) {
      left = left.filter(isAlive)
      await new Promise((resolve) => setTimeout(resolve, POLL_MS))
    }
    return left
  }
}

function endGroup(pid: number | undefined, signal: NodeJS.Signals): void {
  if (pid !== undefined) process.kill(-pid, signal)
}
