import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { appendFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { DEADLINE_MS, soon } from '../eventually.js'
import { OWNER, signal } from './machine.js'

/**
 * @typedef {Readonly<Record<string, unknown>>} Json
 * @typedef {{ readonly code: number | null, readonly stdout: string, readonly stderr: string }} Ended `code` is null if
 *   a signal ended the process
 * @typedef {string | ((line: Json) => boolean)} Wanted the `event` of a line, or a test of the line
 * @typedef {import('node:child_process').SpawnOptions & { input?: string, log?: string }} ProcessOptions `input`: all
 *   of stdin, which otherwise stays open; `log`: a file to which the output is appended too
 * @typedef {object} ShortCommand a command line for command-server.ts
 * @property {readonly string[]} args
 * @property {string} cwd
 * @property {Readonly<Record<string, string>>} [env]
 * @property {number} [deadlineMs]
 */

/** The time that a process has to leave before it is killed. */
const LEAVE_MS = 10_000
/** How much of each stream an error shows. */
const SHOWN_CHARACTERS = 3_000

/** A running program, and what it has printed. A wait that fails shows that output. */
export class Process {
  stdout = ''
  stderr = ''
  /** The lines of stdout. One that is not JSON is `{ text }`. @type {Json[]} */
  said = []
  /** The lines of stderr, likewise. @type {Json[]} */
  logged = []
  hasEnded = false
  /** @type {string[]} */
  #lines = []
  #news = new EventEmitter().setMaxListeners(0)
  #isGroup

  /** @param {readonly string[]} command the program and its arguments @param {ProcessOptions} options */
  constructor([program = '', ...args], { input, log, ...options } = {}) {
    this.#isGroup = options.detached === true
    /** @type {import('node:child_process').ChildProcess} */
    this.child = spawn(program, args, { env: ownEnvironment(), ...options })
    this.pid = this.child.pid ?? Number.NaN
    this.child.on('error', ({ message }) => (this.stderr += message))
    this.child.stdin?.on('error', () => {})
    if (input !== undefined) this.child.stdin?.end(input)
    this.#read('stdout', this.said, log)
    this.#read('stderr', this.logged, log)
    /** @type {Promise<Ended>} */
    this.ended = new Promise((resolve) =>
      this.child.once('close', (code) => {
        this.hasEnded = true
        this.#news.emit('news')
        resolve({ code, stdout: this.stdout, stderr: this.stderr })
      }),
    )
  }

  /** Waits for the first line on stdout that contains this text. @param {string} text */
  line(text, deadlineMs = DEADLINE_MS) {
    return this.until(`a line with "${text}"`, () => this.#lines.find((line) => line.includes(text)), deadlineMs)
  }

  /** Waits for the first such line of JSON on stdout. @param {Wanted} wanted */
  says(wanted, deadlineMs = DEADLINE_MS) {
    return this.until(`the line ${wanted}`, () => this.said.find(testOf(wanted)), deadlineMs)
  }

  /** Waits for the first such line of JSON on stderr. @param {Wanted} wanted */
  logs(wanted, deadlineMs = DEADLINE_MS) {
    return this.until(`the line ${wanted}`, () => this.logged.find(testOf(wanted)), deadlineMs)
  }

  /** How many lines on stdout contain this text. @param {string} text */
  count(text) {
    return this.#lines.filter((line) => line.includes(text)).length
  }

  /**
   * Calls `find` after each line, until it finds something. It fails at once if the process ends before that.
   * @template T
   * @param {string} what
   * @param {() => T | undefined} find
   * @returns {Promise<T>}
   */
  until(what, find, deadlineMs = DEADLINE_MS) {
    const search = async () => {
      for (;;) {
        const found = find()
        if (found !== undefined) return found
        if (this.hasEnded) throw new Error(`${what}: not before the end`)
        await once(this.#news, 'news')
      }
    }
    return soon(what, search(), deadlineMs).catch(({ message }) => Promise.reject(new Error(`${message}\n${this}`)))
  }

  /** Waits for its end. @returns {Promise<number | null>} the exit code */
  end(deadlineMs = DEADLINE_MS) {
    return this.until('the end', () => (this.hasEnded ? this.child.exitCode : undefined), deadlineMs)
  }

  /**
   * A `detached` process gets the signal with its whole group, as at Ctrl-C, since npx does not pass signals on.
   * @param {NodeJS.Signals} name
   */
  kill(name) {
    if (!this.#isGroup) this.child.kill(name)
    else if (!this.hasEnded) signal(-this.pid, name)
  }

  /** Sends the signal, and SIGKILL if the process stays. @param {NodeJS.Signals} name @returns the exit code */
  async stop(name = 'SIGTERM') {
    this.kill(name)
    const late = setTimeout(() => this.kill('SIGKILL'), LEAVE_MS)
    return await this.end(LEAVE_MS + DEADLINE_MS).finally(() => clearTimeout(late))
  }

  toString() {
    const { spawnargs, exitCode, signalCode } = this.child
    const state = this.hasEnded ? `ended with ${exitCode ?? signalCode}` : 'is running'
    const output = [this.stdout, this.stderr].map((text) => text.slice(-SHOWN_CHARACTERS))
    return `${spawnargs.join(' ')} ${state}:\n${output.join('')}`
  }

  /** @param {'stdout' | 'stderr'} stream @param {Json[]} lines @param {string | undefined} log */
  #read(stream, lines, log) {
    const input = this.child[stream]
    if (!input) return
    input.setEncoding('utf8').on('data', (text) => {
      this[stream] += text
      if (log !== undefined) appendFileSync(log, text)
    })
    createInterface({ input }).on('line', (line) => {
      if (stream === 'stdout') this.#lines.push(line)
      lines.push(jsonOf(line))
      this.#news.emit('news')
    })
  }
}

/** @param {Wanted} wanted @returns {(line: Json) => boolean} */
const testOf = (wanted) => (typeof wanted === 'string' ? ({ event }) => event === wanted : wanted)

/** The lines of a whole output, as in {@link Process.said}. @param {string} text */
export const linesOf = (text) => text.split('\n').flatMap((line) => (line === '' ? [] : [jsonOf(line)]))

/** @param {string} line @returns {Json} */
function jsonOf(line) {
  try {
    return /^[[{]/.test(line) ? JSON.parse(line) : { text: line }
  } catch {
    return { text: line }
  }
}

/** The environment without settings for `parliament`, which may name another one. @returns {NodeJS.ProcessEnv} */
export const ownEnvironment = () => ({
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('PARLIAMENT_'))),
  ...OWNER,
})
