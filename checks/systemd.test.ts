import { cpSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { LATEST_LEVEL } from '@paxon/law'
import { folderOf, LAST } from '../testing/processes/releases.js'
import { Sandbox } from './packed/sandbox.ts'
import { VirtualMachine } from './packed/virtual-machine.ts'

/**
 * Runs deploy/systemd under a real systemd, by the lines at the top of the unit and in the manual. The tests build on
 * each other. Each start of Node takes seconds there, so there is one priest; deployment.test.ts has several hosts.
 */
const HOST = 'a.example.org'
const BACKUPS = '/var/lib/parliament-backups'
const SETTINGS = '/etc/parliament/parliament.env'
const INSTALLED = '/usr/local/lib/node_modules/paxon'
/** The last release has a lower feature level, so the upgrade has one to hold. */
const EARLIER = '/opt/earlier'

function quote(path: string, pattern: RegExp): string[] {
  const found = readFileSync(join(__dirname, '..', path), 'utf8').match(pattern)
  if (found === null) throw new Error(`${path} has nothing like ${pattern}`)
  return [...found]
}

const [npmInstall = 'false', ...setUp] = quote('deploy/systemd/parliament.service', /(?<=^# {3}).*/gm)
const init = quote('docs/operations/DEPLOYMENT.md', /^parliament init \S+/m)
const [, backUp = 'false', restore = 'false'] = quote(
  'docs/operations/BACKUP.md',
  /^#+ With systemd$.*?```sh\n(.*?)```.*?```sh\n(.*?)```/ms,
)
const readLog = quote('docs/operations/RUNBOOK.md', /journalctl [^`\n]*/)
const restart = quote('docs/operations/RUNBOOK.md', /systemctl restart [^`\n]*/)

jest.setTimeout(900_000)
const sandbox = new Sandbox()
const machine = new VirtualMachine(sandbox)

/** The deadline covers the start of the priest. */
const parliament = (words: string) =>
  machine.run(`${INSTALLED}/bin/paxon.js ${words} --charter /etc/parliament/charter --deadline 1m`)
const until = (condition: string) => machine.run(`until ${condition}; do ((SECONDS < 120)); sleep 1; done`)
const show = (property: string, unit = 'parliament') => `systemctl show ${unit} --value -p ${property}`
const listBackups = `find ${BACKUPS} -maxdepth 1 -name '*.backup' -printf '%u %m\\n'`

beforeAll(async () => {
  await sandbox.pack()
  await machine.install(HOST)
  // Setting the clock does not shorten these delays, so the test would wait for up to six minutes.
  sandbox.write(machine.root, {
    'etc/systemd/system/parliament-backup.timer.d/test.conf': '[Timer]\nRandomizedDelaySec=0\nAccuracySec=1s\n',
  })
  // The machine reaches no registry, so this one line runs outside of it.
  const prefix = `npm_config_prefix=${join(machine.root, 'usr/local')}`
  await sandbox.run(sandbox.root, 'env', prefix, 'bash', '-c', npmInstall)
  cpSync(folderOf(LAST.release), join(machine.root, EARLIER), { recursive: true })
  symlinkSync(`${INSTALLED}/node_modules`, join(machine.root, EARLIER, 'node_modules'))
  await machine.boot()
})

afterAll(async () => {
  await machine.stop()
  sandbox.remove()
})

test('the lines at the top of the unit give a healthy parliament, whose priest is not root and logs to the journal', async () => {
  expect(await machine.run(...init, ...setUp)).toMatch(/ is founded\nhealthy: /)
  expect(await machine.run('systemd-analyze verify /etc/systemd/system/parliament*.{service,timer} 2>&1')).toBe('')
  expect(await machine.run('systemctl is-enabled parliament parliament-backup.timer')).toBe('enabled\nenabled')
  expect(await machine.run(`stat -c %U /proc/$(${show('MainPID')})`)).toBe('parliament')
  expect(await machine.run(...readLog)).toContain('"event":')
  await parliament('put colour blue')
})

test.each(['KILL', 'HUP'])('after SIG%s the priest is started again, and has its data', async (signal) => {
  const restarts = await machine.run(show('NRestarts'), `systemctl kill -s ${signal} parliament`)
  await until(`(($(${show('NRestarts')}) > ${restarts}))`)
  expect(await parliament('get colour')).toBe('blue')
})

test('the timer makes a backup that only the user of the priest can read', async () => {
  await machine.run("date -s '20 minutes'")
  await until(`[[ $(${listBackups}) && $(${show('ActiveState', 'parliament-backup')}) == inactive ]]`)
  expect(await machine.run(listBackups)).toBe('parliament 600')
})

test('the lines of BACKUP make a backup and restore it, after which a new one is due', async () => {
  await machine.run(backUp, `grep -q blue ${BACKUPS}/extra/*.backup`)
  await parliament('put colour red')
  await machine.run(restore)
  expect(await parliament('get colour')).toBe('blue')
  expect(await machine.run('systemctl start parliament-backup', listBackups)).toBe('parliament 600\nparliament 600')
})

test('a stopped priest exits with 0 before systemd would kill it', async () => {
  expect(await machine.run('systemctl stop parliament', show('Result'), show('ExecMainStatus'))).toBe('success\n0')
})

test('an upgrade keeps the data, and parliament.env holds the feature level until its line is removed', async () => {
  const use = (program: string) => `ln -sf ${program} /usr/local/bin/parliament`
  const status = async () => JSON.parse(await parliament('status --json'))
  const { level } = LAST
  await machine.run('rm -r /var/lib/parliament', use(`${EARLIER}/bin/paxon.js`), ...restart)
  await parliament('found')
  await parliament('put colour green')

  await machine.run(use(`${INSTALLED}/bin/paxon.js`), `echo PARLIAMENT_HOLD_LEVEL=${level} >>${SETTINGS}`, ...restart)
  await parliament('health --wait 5m')
  expect(await status()).toMatchObject({ level, holdLevel: level, latestLevel: LATEST_LEVEL })

  await machine.run(`sed -i /HOLD_LEVEL/d ${SETTINGS}`, ...restart)
  expect(await parliament('get colour')).toBe('green')
  await until(`parliament status --charter charter --json | grep '"level":${LATEST_LEVEL},'`)
})
