import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

/**
 * Reads the commands of docs/operations/CONTAINERS.md and runs them as a user would.
 *
 * @typedef {{ kind: 'commands' | 'output', lines: string[] }} Block
 * @typedef {{ title: string, blocks: Block[] }} Step commands, and the output that the page promises for them
 */

const BLOCK = /^```(sh|text)\n([\s\S]*?)^```$/gm

/**
 * The first step is how to start. Each further step begins with a bold sentence.
 * @param {string} page
 * @returns {Step[]}
 */
export function stepsOf(page) {
  return page.split(/^(?=\*\*)/m).map((text, index) => ({
    title: index === 0 ? 'Start' : text.split('**')[1].replace(/\.$/, ''),
    blocks: [...text.matchAll(BLOCK)].map(([, kind, body]) => ({
      kind: kind === 'sh' ? 'commands' : 'output',
      lines: body.trimEnd().split('\n'),
    })),
  }))
}

/** A line of promised output as a pattern, in which `…` stands for any text. @param {string} line */
export const patternOf = (line) =>
  new RegExp(
    line
      .trim()
      .split(/\s*…\s*/)
      .map((part) => part.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&'))
      .join('.*'),
  )

const LINE_MS_MAX = 60_000
/** Commands are sent through file descriptor 3, so that programs which read from stdin find it empty. */
const LOOP = 'while IFS= read -r line <&3; do eval "$line"; echo "#end $?"; done'

/** The only programs that the page may need. Node is not among them. */
const PROGRAMS = ['bash', 'cp', 'cut', 'docker', 'grep', 'head', 'sed', 'sleep', 'tail']

/** One bash for all lines, so that variables and functions of a line are there in the next. */
export class Shell {
  /** All lines of output so far, stdout and stderr. @type {string[]} */
  output = []
  #folder
  #env
  #bash
  /** @type {(code: number | null) => void} */
  #onEnd = () => {}

  /** @param {string} folder where it runs @param {string} bin a new folder, which becomes its whole PATH */
  constructor(folder, bin) {
    mkdirSync(bin)
    for (const program of PROGRAMS)
      symlinkSync(
        execFileSync('bash', ['-c', `command -v ${program}`], { encoding: 'utf8' }).trim(),
        join(bin, program),
      )
    this.#folder = folder
    this.#env = { ...process.env, PATH: bin }
    this.#bash = spawn('bash', ['--noprofile', '--norc', '-c', LOOP], {
      cwd: folder,
      env: this.#env,
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    })
    createInterface({ input: this.#bash.stdout }).on('line', (line) => this.#read(line))
    createInterface({ input: this.#bash.stderr }).on('line', (line) => this.output.push(line))
    this.#bash.on('close', () => this.#onEnd(null))
  }

  /** Runs a line and waits for its end. @returns {Promise<number>} the exit code @throws if it takes too long */
  async run(line) {
    const ended = new Promise((resolve) => {
      this.#onEnd = resolve
    })
    this.#bash.stdio[3].write(`${line}\n`)
    const timeout = new Promise((resolve) => setTimeout(resolve, LINE_MS_MAX, null).unref())
    const code = await Promise.race([ended, timeout])
    if (code === null) throw new Error(`This command did not end within ${LINE_MS_MAX / 1000} s: ${line}`)
    return code
  }

  /** Runs a line in the background, in a shell of its own. @returns {() => void} ends it */
  runInBackground(line) {
    const bash = spawn('bash', ['-c', line], {
      cwd: this.#folder,
      env: this.#env,
      detached: true,
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    createInterface({ input: bash.stdout }).on('line', (text) => this.output.push(text))
    return () => {
      if (bash.exitCode === null && bash.pid !== undefined) process.kill(-bash.pid, 'SIGTERM')
    }
  }

  end() {
    this.#bash.kill('SIGKILL')
  }

  #read(line) {
    // `parliament get` prints no line end, so the mark may follow its value on the same line.
    const [, text = line, code] = /^(.*)#end (\d+)$/.exec(line) ?? []
    this.output.push(text)
    if (code !== undefined) this.#onEnd(Number(code))
  }
}
