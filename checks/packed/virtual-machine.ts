import { copyFileSync, cpSync, readFileSync, symlinkSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { Process } from '../../testing/processes/process.js'
import type { Sandbox } from './sandbox.ts'

/** The longest time for the boot or for one script. It is only reached if that hangs. */
const DEADLINE_MS = 400_000
/** The kernel needs no initial RAM disk here, but its package asks for a program that makes one. */
const PACKAGES = 'systemd-sysv,dbus,passwd,libstdc++6,libatomic1,linux-image-cloud-amd64,tiny-initramfs'

/** Reads scripts from the second serial port, and answers each with a line of JSON. */
const SHELL = `exec <>/dev/ttyS1 >&0
stty raw -echo
echo '{"event":"booted"}'
while read -r id script; do
  bash -eo pipefail -c "$(base64 -d <<<"$script")" </dev/null >/run/stdout 2>/run/stderr
  printf '{"id":%s,"code":%s,"stdout":"%s","stderr":"%s"}\\n' $id $? "$(base64 -w0 /run/stdout)" "$(base64 -w0 /run/stderr)"
done`

/**
 * Debian with systemd and the Node of this process, without a network. qemu emulates its processor, so it also runs
 * where there is no KVM. Making its files needs root.
 */
export class VirtualMachine {
  /** What is in this folder at the boot is on its disk. */
  readonly root: string
  private readonly sandbox: Sandbox
  private qemu: Process | null = null
  private lastId = 0

  constructor(sandbox: Sandbox) {
    this.sandbox = sandbox
    this.root = sandbox.folder('machine')
  }

  /** @param host a name that leads to the machine itself */
  async install(host: string): Promise<void> {
    const { sandbox, root } = this
    await sandbox.run(sandbox.root, 'mmdebstrap', '--variant=essential', `--include=${PACKAGES}`, 'bookworm', root)
    sandbox.write(root, {
      'etc/hosts': `127.0.0.1 localhost ${host}\n`,
      'etc/resolv.conf': '',
      'opt/shell.sh': SHELL,
      'etc/systemd/system/shell.service': '[Service]\nUser=root\nWorkingDirectory=~\nExecStart=bash /opt/shell.sh\n',
    })
    await this.copyNode()
  }

  /** Its clock begins just after midnight, so timers are due at the same point of each run. */
  async boot(): Promise<void> {
    const { sandbox, root } = this
    await sandbox.run(sandbox.root, 'mkfs.ext4', '-q', '-d', root, 'disk', '3G')
    const kernel =
      'root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet panic=-1 mitigations=off no_timer_check norandmaps'
    const flags = [
      ['-nodefaults', '-no-reboot', '-display', 'none', '-nic', 'none'],
      ['-machine', 'q35', '-accel', 'tcg', '-m', '2048'],
      // Its clock counts instructions. Otherwise a slow or busy host would let the timeouts of the units run out.
      ['-icount', 'shift=0', '-rtc', `clock=vm,base=${new Date().toISOString().slice(0, 10)}T00:00:01`],
      ['-drive', 'id=disk,file=disk,format=raw,if=none,cache=unsafe', '-device', 'nvme,drive=disk,serial=1'],
      ['-serial', 'file:console', '-serial', 'stdio', '-kernel', join(root, 'vmlinuz')],
      ['-append', `${kernel} systemd.mask=getty.target systemd.wants=shell.service`],
    ]
    this.qemu = new Process(['qemu-system-x86_64', ...flags.flat()], { cwd: sandbox.root })
    await this.qemu.says('booted', DEADLINE_MS).catch((cause) => {
      throw new Error(`The machine has not booted:\n${readFileSync(join(sandbox.root, 'console'), 'utf8')}`, { cause })
    })
  }

  /** Runs lines as root, and gives their stdout. @throws with the end of the journal if one of them fails */
  async run(...lines: readonly string[]): Promise<string> {
    const script = lines.join('\n')
    const { code, stdout, stderr } = await this.try(script)
    if (code === 0) return stdout.trim()
    const journal = await this.try('journalctl -n 40')
    throw new Error(`${script}\nended with exit code ${code}:\n${stdout}${stderr}\n${journal.stdout}`)
  }

  async stop(): Promise<void> {
    await this.qemu?.stop()
  }

  private async try(script: string) {
    if (this.qemu === null) throw new Error('The machine does not run.')
    const id = ++this.lastId
    this.qemu.child.stdin?.write(`${id} ${Buffer.from(script).toString('base64')}\n`)
    const { code, stdout, stderr } = await this.qemu.says((line) => line.id === id, DEADLINE_MS)
    const decoded = (text: unknown) => Buffer.from(`${text}`, 'base64').toString()
    return { code, stdout: decoded(stdout), stderr: decoded(stderr) }
  }

  private async copyNode(): Promise<void> {
    const [from, to] = [dirname(process.execPath), join(this.root, 'usr/local')]
    cpSync(process.execPath, join(to, 'bin/node'))
    cpSync(join(from, '../lib/node_modules/npm'), join(to, 'lib/node_modules/npm'), { recursive: true })
    symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(to, 'bin/npm'))
    // The Node of conda-forge has libraries of its own, which it looks for in ../lib.
    const { stdout } = await this.sandbox.run(from, 'ldd', process.execPath)
    for (const library of stdout.split(/\s+/).filter((word) => word.startsWith(from)))
      copyFileSync(library, join(to, 'lib', basename(library)))
  }
}
