import type { SpawnOptionsWithStdioTuple } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type Ended, Process } from '../../testing/processes/process.js'
import { programOf } from '../../testing/processes/releases.js'

/** The longest time for one program. It is only reached if the program hangs. */
const DEADLINE_MS = 500_000
/**
 * npm takes the versions that were published before this day, so that no release of others can fail a commit. Raise it
 * when package.json names a later version.
 */
const VERSIONS_BEFORE = '2027-01-09'
const ROOT = join(__dirname, '../..')

/** Folders outside of the clone. With a registry of its own, programs there run without the settings of the user. */
export class Sandbox {
  readonly root = mkdtempSync(join(tmpdir(), 'paxon-packed-'))
  private registry: string | null = null
  private readonly isNewest: boolean

  /** @param options `isNewest`: npm installs the newest versions, as it does for users */
  constructor({ isNewest = false } = {}) {
    this.isNewest = isNewest
  }

  /** Lets npm install from this registry, not from that of the user. */
  useRegistry(url: string): void {
    this.registry = url
  }

  /** Creates a folder unless it exists. */
  folder(name: string): string {
    const folder = join(this.root, name)
    mkdirSync(folder, { recursive: true })
    return folder
  }

  write(folder: string, files: Readonly<Record<string, string>>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), text)
    }
  }

  /** Packs the package `paxon` as it is built. @returns the path of the tarball @throws if the build is out of date */
  async pack(): Promise<string> {
    programOf()
    const { stdout } = await this.run(ROOT, 'npm', 'pack', '--ignore-scripts', '--pack-destination', this.root)
    return join(this.root, stdout.trim().split('\n').at(-1) ?? '')
  }

  /** Runs `npm install`. Without a package.json in the folder, npm would install into a folder above it. */
  async install(folder: string, ...names: readonly string[]): Promise<void> {
    this.write(folder, { 'package.json': '{}' })
    await this.run(folder, 'npm', 'install', ...names)
  }

  /** Runs a program to its end. @throws if its exit code is not 0 */
  async run(folder: string, program: string, ...args: readonly string[]): Promise<Ended> {
    const output = await this.try(folder, program, ...args)
    if (output.code === 0) return output
    throw new Error(
      `${program} ${args.join(' ')} ended with exit code ${output.code}:\n${output.stdout}${output.stderr}`,
    )
  }

  /** Runs a program to its end, whatever its exit code is. */
  async try(folder: string, program: string, ...args: readonly string[]): Promise<Ended> {
    const running = new Process([program, ...args], this.optionsIn(folder))
    await running.end(DEADLINE_MS).finally(() => running.kill('SIGKILL'))
    return await running.ended
  }

  /** For a program in a process group of its own. */
  optionsIn(cwd: string): SpawnOptionsWithStdioTuple<'ignore', 'pipe', 'pipe'> {
    return { cwd, env: this.env(), detached: true, stdio: ['ignore', 'pipe', 'pipe'] }
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true })
  }

  private env(): NodeJS.ProcessEnv {
    const settings = {
      NO_COLOR: '1',
      npm_config_audit: 'false',
      npm_config_fund: 'false',
      npm_config_update_notifier: 'false',
      npm_config_yes: 'true',
    }
    if (this.registry === null)
      return { ...process.env, ...settings, ...(this.isNewest ? {} : { npm_config_before: VERSIONS_BEFORE }) }
    return {
      ...settings,
      PATH: process.env.PATH,
      HOME: this.root,
      npm_config_registry: this.registry,
      npm_config_cache: join(this.root, '.npm'),
      npm_config_globalconfig: join(this.root, 'no-settings'),
    }
  }
}
