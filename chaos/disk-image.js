import { execFileSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'

/** Debian has `mkfs` only on the PATH of root. */
const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin` }
const run = (program, ...args) => execFileSync(program, args, { env, stdio: 'pipe' })

/**
 * Shuts file systems down without a flush of their journals. On any other disk that would destroy data, so it refuses a
 * folder unless that is the root of a loop device whose image is FOLDER.img. Node has no `ioctl`.
 */
const SHUT_DOWN = `
import fcntl, os, struct, sys
LOOP_DEVICES, SHUTDOWN, NO_LOG_FLUSH = 7, 0x8004587d, 2
for folder in sys.argv[1:]:
    fd = os.open(folder, os.O_RDONLY)
    device = os.fstat(fd).st_dev
    if not (os.path.ismount(folder) and os.major(device) == LOOP_DEVICES
            and open(f'/sys/dev/block/7:{os.minor(device)}/loop/backing_file').read().strip() == folder + '.img'):
        print(f'{folder} is not the root of its own image', file=sys.stderr)
        sys.exit(3)
    fcntl.ioctl(fd, SHUTDOWN, struct.pack('I', NO_LOG_FLUSH))
`
/** The `status` of the error with which `cutPower` refuses a folder. */
export const REFUSED = 3

const mount = (folder) => run('mount', '-o', 'loop', `${folder}.img`, folder)

/** Makes a file system in the sparse file FOLDER.img, and mounts it at the folder. @param {'ext4' | 'xfs'} kind */
export function createDisk(folder, kind) {
  mkdirSync(folder)
  run('truncate', '-s', '1G', `${folder}.img`)
  run(`mkfs.${kind}`, '-q', `${folder}.img`)
  mount(folder)
}

/** These disks lose whatever was not synced, and are mounted again. @param {readonly string[]} folders */
export function cutPower(folders) {
  run('python3', '-c', SHUT_DOWN, ...folders)
  for (const folder of folders) {
    run('umount', folder)
    mount(folder)
  }
}
