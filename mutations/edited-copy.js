import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { repositoryFiles } from '../testing/repository-files.js'

const ROOT = join(import.meta.dirname, '..')

/** A temporary copy of the checkout, into which faults can be put. It is removed when this process exits. */
export class EditedCopy {
  folder = mkdtempSync(join(tmpdir(), 'edited-copy-'))

  constructor() {
    process.on('exit', () => rmSync(this.folder, { recursive: true, force: true }))
    // Ctrl-C also ends the program that is running, and `run` then exits in order.
    process.on('SIGINT', () => {})
    // `cp -a` keeps the relative links to the packages in node_modules, and the times by which a build is up to date.
    const entries = new Set([...repositoryFiles(ROOT).map((file) => file.split('/')[0]), 'node_modules', 'dist'])
    const present = [...entries].filter((entry) => existsSync(join(ROOT, entry)))
    execFileSync('cp', ['-a', ...present, this.folder], { cwd: ROOT })
  }

  /**
   * Makes the edits of a fault, calls `act`, and takes them back.
   * @template T
   * @param {Pick<import('./past-faults.js').PastFault, 'edit' | 'also'>} fault
   * @param {() => T} act
   * @returns {T | string} what `act` returns, or why an edit does not fit
   */
  withFault({ edit, also = [] }, act) {
    const edits = [edit, ...also]
    const sources = new Map(edits.map(([file]) => [file, readFileSync(join(this.folder, file), 'utf8')]))
    const edited = new Map(sources)
    for (const [file, text, replacement] of edits) {
      const parts = edited.get(file).split(text)
      if (parts.length !== 2) return `${file} must have this text once: ${text}`
      edited.set(file, parts.join(replacement))
    }
    for (const [file, source] of edited) writeFileSync(join(this.folder, file), source)
    const result = act()
    for (const [file, source] of sources) writeFileSync(join(this.folder, file), source)
    return result
  }

  /**
   * Runs a program in the copy.
   * @param {string} program
   * @param {string[]} args
   */
  run(program, ...args) {
    const options = { cwd: this.folder, stdio: ['ignore', 'pipe', 'pipe'], encoding: 'utf8', maxBuffer: 2 ** 28 }
    const { status, signal, stdout, stderr } = spawnSync(program, args, options)
    if (signal === 'SIGINT' || status === 130) process.exit(130)
    return { status, output: stripVTControlCharacters(stdout + stderr) }
  }
}
