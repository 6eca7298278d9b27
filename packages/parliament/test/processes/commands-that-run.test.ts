import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Citizen } from '@paxon/citizen'
import { eventually, soon } from '../../../../testing/eventually.js'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import type { Process } from '../../../../testing/processes/process.js'
import { machineMs } from '../../src/running/guard.ts'
import { type ProcessRow, tableOfProc, tableOfPs } from '../../src/running/process-table.ts'
import { ProcessTree } from '../../src/running/process-tree.ts'
import { kill, type StartOptions, Terminal } from './terminal.ts'

/** What becomes of the commands that `lock` and `watch` run, and of the processes that these start. */

const terminal = new Terminal()
let at: readonly string[]
let priest: number
let citizen: Citizen
const jobs: number[] = []

/** Says its number, and each signal that it gets. It works until its file is removed. */
const JOB = `trap 'echo "job got TERM"' TERM
: > "works.$$"
echo "job $$"
while [ -e "works.$$" ]; do sleep 0.05; done
`

beforeAll(async () => {
  const { url, pid } = await terminal.raiseOnePriest()
  at = ['--at', url]
  priest = pid
  citizen = await Citizen.connect({ at: url })
  writeFileSync(terminal.path('job.sh'), JOB)
  writeFileSync(terminal.path('package.json'), JSON.stringify({ scripts: { job: 'sh job.sh; echo done' } }))
})
afterEach(() => {
  // A script that a failed test leaves behind leads the group of its job.
  for (const pid of jobs.splice(0).filter(runs)) for (const target of [-pid, pid]) kill(target)
})
afterAll(async () => {
  citizen.close()
  await terminal.clear()
})

const hold = (name: string, script: string, flags: readonly string[] = [], options: StartOptions = {}): Process =>
  terminal.start(['lock', name, ...at, ...flags, '--', 'sh', '-c', script], options)
const end = ({ ended }: Process) => soon('the end of a command', ended)
const runs = (pid: number): boolean => tableOfProc().some((row) => row.pid === pid)
const allEnd = (...pids: readonly number[]) => eventually('the end of the jobs', () => (pids.some(runs) ? null : true))
const finish = (job: number) => terminal.start([], { shell: `rm works.${job}` })
const isHeld = async (name: string) => (await citizen.lockStatus(name)).holders.length > 0

async function jobOf(running: Process, word = 'job'): Promise<number> {
  const pid = Number(new RegExp(`${word} (\\d+)`).exec(await running.line(`${word} `))?.[1])
  jobs.push(pid)
  return pid
}

const guardOf = (holder: Process, not?: number) =>
  eventually('a guard', () => {
    const children = tableOfProc().filter(({ pid, parent }) => parent === holder.pid && pid !== not)
    return children.find(({ pid }) => readFileSync(`/proc/${pid}/comm`, 'utf8').includes('guard'))?.pid ?? null
  })

/** Which of these processes run at the moment when the next one gets the lock. */
async function besideNextHolder(name: string, pids: readonly number[]): Promise<number[]> {
  return await soon(
    'the next holder',
    citizen.lock(name, () => pids.filter(runs)),
  )
}

/** Jobs in the group of the script, in another group, in that without a parent, and in another session. */
const EVERYWHERE = [
  'sh job.sh | sed -u "s/^job /plain /" &',
  'timeout 1h sh job.sh | sed -u "s/^job /timeout /" &',
  '(timeout 1h sh job.sh | sed -u "s/^job /orphan /" &)',
  'setsid sh job.sh | sed -u "s/^job /setsid /" &',
  'wait',
]
  .join('\n')
  // The jobs must not die of SIGPIPE when the signal has ended their readers.
  .replace(/^/, 'trap "" PIPE\n')
const jobsEverywhere = async (holder: Process) => [
  await jobOf(holder, 'plain'),
  await jobOf(holder, 'timeout'),
  await jobOf(holder, 'orphan'),
  await jobOf(holder, 'setsid'),
]

describe('nothing that a command has started runs beside the next holder', () => {
  test('when the lock is lost', async () => {
    const holder = hold('lost', EVERYWHERE, ['--ttl', '3s'])
    const pids = await jobsEverywhere(holder)
    process.kill(priest, 'SIGSTOP')
    await allEnd(...pids).finally(() => process.kill(priest, 'SIGCONT'))
    expect((await end(holder)).code).toBe(3)
  })

  test('when the command line is killed, also if its guard was killed before', async () => {
    const holder = hold('killed', EVERYWHERE, ['--ttl', '3s'])
    const pids = await jobsEverywhere(holder)
    const first = await guardOf(holder)
    kill(first)
    const second = await guardOf(holder, first)
    holder.kill('SIGKILL')
    expect(await besideNextHolder('killed', pids)).toEqual([])
    await allEnd(second)
  })

  test('when the command line is killed in the instant in which it starts the command', async () => {
    const dies = `const processes = require('node:child_process'), { spawn } = processes
      processes.spawn = (file, ...rest) => {
        const child = spawn(file, ...rest)
        if (file !== 'sh') return child
        require('node:fs').writeSync(1, 'script ' + child.pid + '\\n')
        process.kill(process.pid, 'SIGKILL')
      }`
    writeFileSync(terminal.path('dies.cjs'), dies)
    const holder = hold('instant', 'sh job.sh; echo done', [], { env: { NODE_OPTIONS: '--require ./dies.cjs' } })
    await jobOf(holder, 'script')
    // Its output ends when nobody is left who could write to it.
    expect((await end(holder)).stdout).not.toContain('done')
  })

  test('when the command line is stopped; it does not report what the command says then', async () => {
    const holder = hold('stopped', `trap 'exit 0' TERM\n${EVERYWHERE}`, ['--ttl', '3s'])
    const pids = await jobsEverywhere(holder)
    holder.kill('SIGSTOP')
    await allEnd(...pids).finally(() => holder.kill('SIGCONT'))
    expect((await end(holder)).code).toBe(3)
  })

  test.each([
    ['running', () => {}],
    ['stopped', (guard: number) => process.kill(guard, 'SIGSTOP')],
  ])('when the command line resumes after the SIGTERM, and only its %s guard knows a job', async (state, treat) => {
    const name = `resumed-${state}`
    const holder = hold(name, 'echo "script $$"; setsid sh job.sh; echo done', ['--ttl', '6s'])
    const [script, job, guard] = [await jobOf(holder, 'script'), await jobOf(holder), await guardOf(holder)]
    holder.kill('SIGSTOP')
    await holder.line('job got TERM')
    await allEnd(script)
    treat(guard)
    holder.kill('SIGCONT')
    expect(await besideNextHolder(name, [job])).toEqual([])
    expect((await end(holder)).code).toBe(3)
  })

  test('when the command line is stopped just after its own SIGTERM, which has ended the parent of a job', async () => {
    const stops = `const { kill } = process
      process.kill = (pid, how) => [kill(pid, how), how === 'SIGTERM' && kill(process.pid, 'SIGSTOP')][0]`
    writeFileSync(terminal.path('stops.cjs'), stops)
    const env = { NODE_OPTIONS: '--require ./stops.cjs' }
    const holder = hold('just-after', 'setsid sh job.sh; echo done', ['--ttl', '3s'], { env })
    const job = await jobOf(holder)
    process.kill(priest, 'SIGSTOP')
    await allEnd(job).finally(() => {
      process.kill(priest, 'SIGCONT')
      holder.kill('SIGKILL')
    })
  })

  test('when the command line is stopped while a renewal is unanswered; a late answer does not hide that', async () => {
    const holder = hold('late', `trap 'exit 0' TERM; echo "job $$"; sleep 60 & wait`, ['--ttl', '4s'])
    const job = await jobOf(holder)
    process.kill(priest, 'SIGSTOP')
    const silentSince = performance.now()
    await sleep(2_600)
    holder.kill('SIGSTOP')
    // The answer waits in the socket, so the lock counts as renewed when the command line resumes.
    process.kill(priest, 'SIGCONT')
    await allEnd(job).finally(() => holder.kill('SIGCONT'))
    expect(performance.now() - silentSince).toBeLessThan(4_000)
    expect((await end(holder)).code).toBe(3)
  })

  test('when the command line is killed while it waits for jobs whose script a signal has ended', async () => {
    const holder = hold('twice', 'echo "script $$"; setsid sh job.sh; echo done', ['--ttl', '3s'])
    const [script, job] = [await jobOf(holder, 'script'), await jobOf(holder)]
    holder.kill('SIGTERM')
    await allEnd(script)
    await holder.line('job got TERM')
    holder.kill('SIGKILL')
    expect(await besideNextHolder('twice', [job])).toEqual([])
  })

  test.each([
    ['npm run', 'exec npm run --silent job'],
    ['timeout', 'timeout 1h sh job.sh; echo done'],
  ])('after a signal, below %s: the job gets it, is not killed, and keeps the lock', async (name, script) => {
    const holder = hold(name, script, ['--ttl', '3s'])
    const job = await jobOf(holder)
    holder.kill('SIGTERM')
    await holder.line('job got TERM')
    // This waits for longer than the time between SIGTERM and SIGKILL after a loss.
    expect(await citizen.acquire(name, { waitMs: 700 })).toBeNull()
    expect(runs(job)).toBe(true)
    finish(job)
    expect(await besideNextHolder(name, [job])).toEqual([])
    expect((await end(holder)).code).toBe(143)
  })

  test('when somebody else kills the script', async () => {
    const holder = hold('script', 'echo "script $$"; sh job.sh; echo done')
    const [script, job] = [await jobOf(holder, 'script'), await jobOf(holder)]
    kill(script)
    expect(await citizen.acquire('script', { waitMs: 300 })).toBeNull()
    finish(job)
    expect((await end(holder)).code).toBe(137)
  })
})

test('a command outlives its TTL, also if a renewal is answered late', async () => {
  const holder = hold('healthy', 'echo "job $$"; sleep 9', ['--ttl', '8s'])
  await jobOf(holder)
  process.kill(priest, 'SIGSTOP')
  // A renewal is due every 2 s, and the lock is lost after 6.4 s without one. That leaves a busy machine over a second.
  await sleep(3_200)
  process.kill(priest, 'SIGCONT')
  expect(await end(holder)).toMatchObject({ code: 0, stderr: '' })
})

test('a command outlives a pause of the command line that its lock outlasts', async () => {
  const holder = hold('paused', 'sh job.sh', ['--ttl', '12s'])
  const job = await jobOf(holder)
  holder.kill('SIGSTOP')
  // The lock is lost after 9.6 s without a renewal.
  await sleep(6_600)
  holder.kill('SIGCONT')
  finish(job)
  expect(await end(holder)).toMatchObject({ code: 0, stdout: `job ${job}\n` })
})

test('a command line that resumes after its lock has expired gives the command no grace period', async () => {
  const holder = hold('overdue', 'sh job.sh', ['--ttl', '3s'])
  const [job, guard] = [await jobOf(holder), await guardOf(holder)]
  jobs.push(guard)
  process.kill(guard, 'SIGSTOP')
  holder.kill('SIGSTOP')
  await besideNextHolder('overdue', []).finally(() => holder.kill('SIGCONT'))
  expect(await end(holder)).toMatchObject({ code: 3, stdout: `job ${job}\n` })
})

test('a stopped guard is replaced before it can resume with outdated orders', async () => {
  const holder = hold('backlog', 'sh job.sh', ['--ttl', '3s'])
  const [job, first] = [await jobOf(holder), await guardOf(holder)]
  process.kill(first, 'SIGSTOP')
  jobs.push(first)
  await eventually('the end of the stopped guard', () => !runs(first), 30_000)
  await guardOf(holder, first)
  finish(job)
  expect(await end(holder)).toMatchObject({ code: 0, stdout: `job ${job}\n` })
}, 60_000)

test('the guard shortens the grace period to meet its deadline', async () => {
  const running = terminal.start([], { shell: 'exec sh job.sh' })
  const job = await jobOf(running)
  const guard = spawn(process.execPath, [resolve('dist/guard-process.js')], { stdio: ['pipe', 'ignore', 'inherit'] })
  const deadline = { endAt: machineMs(), killAt: machineMs() + 1_000 }
  guard.stdin.write(`${JSON.stringify({ ids: [job], graceMs: 60_000, deadline })}\n`)
  await allEnd(job).finally(() => guard.kill('SIGKILL'))
  expect(running.child.signalCode ?? (await once(running.child, 'exit'))[1]).toBe('SIGKILL')
})

test('what a command that ends by itself leaves in the background goes on without the lock', async () => {
  const holder = hold('background', 'sh job.sh &')
  const exited = once(holder.child, 'exit')
  const job = await eventually('a job', () => jobOf(holder).catch(() => null))
  expect(await soon('the end of the command line', exited)).toEqual([0, null])
  expect({ held: await isHeld('background'), runs: runs(job) }).toEqual({ held: false, runs: true })
})

describe.each([
  ['lock', 'PARLIAMENT_TOKEN'],
  ['watch', 'PARLIAMENT_DECREE'],
])('the command of %s', (name, variable) => {
  const start = (program: readonly string[], options?: StartOptions) =>
    terminal.start([name, 'same', ...at, '--', ...program], options)

  test('has the same environment and descriptors as without it, and no child', async () => {
    // Once conda-forge's Node has loaded `node:dns`, it leaves /dev/urandom open in every child.
    const program = `1 while wait != -1; opendir D, "/proc/self/fd";
      @open = sort grep { /\\d/ && readlink("/proc/self/fd/$_") ne "/dev/urandom" } readdir D;
      open F, ">&=4"; print F join(" ", "seen", @open, map { "$_=$ENV{$_}" } sort keys %ENV), "\\n"`
    const setting = 'env -i a.b=1 INPUT_MY-ARG=2 grace=mine PATH=/usr/bin:/bin'
    // A pipe where Node's own ones are, a second name for it, a file, and a high number.
    const shell = (words: string) => `exec bash -c 'exec ${setting} "$@" 4>&1 9>&1 7<job.sh 200>&2' - ${words}`
    const alone = await terminal.start(['perl', '-e', program], { shell: `shift; ${shell('"$@"')}` }).line('seen')
    const running = start(['perl', '-e', program], { shell: shell('"$0" "$@"') })
    expect((await running.line('seen')).replace(new RegExp(`( PARLIAMENT_LOCK=same)? ${variable}=\\d+`), '')).toBe(
      alone,
    )
    expect(alone).toMatch(/ 200 .*4 7 9 .*a\.b=1/)
    running.kill('SIGTERM')
  })

  test('gets SIGUSR1, SIGUSR2, SIGWINCH and SIGQUIT', async () => {
    const signals = ['USR1', 'USR2', 'WINCH', 'QUIT'] as const
    const program = `$| = 1; $SIG{$_} = sub { print "got $_[0]\\n" } for qw(${signals.join(' ')}); print "job $$\\n"; sleep while 1`
    const running = start(['perl', '-e', program])
    await jobOf(running)
    for (const signal of signals) {
      running.kill(`SIG${signal}`)
      await running.line(`got ${signal}`)
    }
    running.kill('SIGTERM')
    expect(await end(running)).toMatchObject({ code: name === 'lock' ? 143 : 0, stderr: '' })
  })

  test('is named if it cannot be run', async () => {
    const [below, noProgram] = await Promise.all([end(start(['./job.sh/x'])), end(start(['./job.sh']))])
    expect([below.code, noProgram.code]).toEqual(name === 'lock' ? [127, 126] : [2, 2])
    expect([below.stderr, noProgram.stderr]).toEqual([
      expect.stringMatching(/^parliament: .\/job.sh\/x .*ENOTDIR/),
      expect.stringContaining('chmod'),
    ])
    expect(await isHeld('same')).toBe(false)
  })
})

describe('on a terminal', () => {
  /** Runs a script of bash, in which `parliament` is the command. What is written to `keys` is typed. */
  function onTerminal(name: string, lines: string): Process {
    writeFileSync(terminal.path(`${name}.sh`), `parliament() { "$NODE" "$PROGRAM" "$@"; }\n${lines}\n`)
    const script = `script --quiet --return --command 'exec bash ${name}.sh' /dev/null`
    return terminal.start([], {
      shell: `mkfifo ${name}.keys; export NODE="$0" PROGRAM="$1"; exec ${script} <>${name}.keys`,
      env: { PARLIAMENT_AT: at[1] ?? '' },
    })
  }
  const type = (name: string, keys: string) => writeFileSync(terminal.path(`${name}.keys`), keys)

  test('a command reads what is typed, and Ctrl-C ends it and the script around it', async () => {
    const job = `sh -c 'echo asks; read -r word; echo "read $word"; exec sleep 60'`
    const script = onTerminal('running', `parliament lock typed -- ${job}; echo went on`)
    await script.line('asks')
    type('running', 'yes\n')
    await script.line('read yes')
    type('running', '\x03')
    expect((await end(script)).stdout).not.toContain('went on')
    expect(await isHeld('typed')).toBe(false)
  })

  test('Ctrl-C ends the script also while it waits for the lock', async () => {
    const held = await citizen.acquire('awaited')
    const script = onTerminal('waiting', 'parliament lock awaited -- true; echo went on')
    await eventually('it waits', async () => (await citizen.lockStatus('awaited')).waiting[0] ?? null)
    type('waiting', '\x03')
    expect((await end(script)).stdout).not.toContain('went on')
    await held?.release()
  })

  test('the command of a watch can ask at the terminal, as sudo does', async () => {
    const job = `sh -c 'echo asks; read -r word </dev/tty; echo "read $word"'`
    const script = onTerminal('asking', `parliament watch k -- ${job}`)
    await script.line('asks')
    type('asking', 'yes\n')
    await script.line('read yes')
    type('asking', '\x03')
    await end(script)
  })
})

test('a command that handles SIGINT keeps its exit code', async () => {
  const holder = hold('handled', 'trap "exit 9" INT; echo begin; while :; do sleep 0.05; done')
  await holder.line('begin')
  holder.kill('SIGINT')
  expect((await end(holder)).code).toBe(9)
})

test('--quiet says nothing if others hold the lock, and gives an outage an exit code of its own', async () => {
  const held = await citizen.acquire('cron')
  const lock = (...flags: readonly string[]) => terminal.run(['lock', 'cron', ...at, ...flags, '--', 'touch', 'ran'])
  expect(await lock('--wait', '0s', '--quiet')).toEqual({ code: 5, stdout: '', stderr: '' })
  await held?.release()
  process.kill(priest, 'SIGSTOP')
  try {
    expect(await lock('--deadline', '300ms', '--quiet')).toMatchObject({ code: 6, stderr: expect.stringMatching(/./) })
    expect(await lock('--deadline', '300ms')).toMatchObject({ code: 1 })
  } finally {
    process.kill(priest, 'SIGCONT')
  }
  expect(existsSync(terminal.path('ran'))).toBe(false)
})

const MANUAL = readFileSync(resolve('docs/reference/COMMANDS.md'), 'utf8')
const script = (name: string, text: string) => writeFileSync(terminal.path(name), `#!/bin/sh\n${text}`, { mode: 0o755 })

test('the crontab of the manual runs each job once on three machines, also in the hour that occurs twice', async () => {
  const [save = 'false'] = /^\(umask .*/m.exec(MANUAL) ?? []
  const [daily = 'false', hourly = 'false'] = Array.from(
    MANUAL.matchAll(/^\d+ \S+ \* \* \* (.*)/gm),
    ([, line]) => line,
  )
  const help = (await terminal.run(['lock', '--help'])).stdout.match(/(?<=^ +)parliament (?:cas|put) .*/gm) ?? []
  expect(help.map((line) => MANUAL.includes(line))).toEqual([true, true])
  mkdirSync(terminal.path('home/bin'), { recursive: true })
  script('home/bin/parliament', `exec "${process.execPath}" "${PROGRAM}" "$@"`)
  script('home/bin/date', 'exec /bin/date -d "$NOW" "$@"')
  script('home/job.sh', `echo daily >> runs; ${help[1]}`)
  script('home/hourly.sh', 'echo hourly >> runs')
  const HOME = terminal.path('home')
  const env = { HOME, PATH: `${HOME}/bin:${process.env.PATH}`, PARLIAMENT_URL: at[1] ?? '' }
  await terminal.run([], { shell: save, env })
  // Cron ends a command at an unescaped %, and takes the backslash from an escaped one.
  const asCron = async (line: string, NOW: string) => {
    const LINE = line.split(/(?<!\\)%/)[0]?.replaceAll('\\%', '%') ?? ''
    const bare = 'env -i HOME="$HOME" PATH=/usr/bin:/bin TZ=EST5EDT,M3.2.0,M11.1.0 NOW="$NOW"'
    return (await terminal.run([], { shell: `cd; ${bare} /bin/sh -c "$LINE"`, env: { HOME, NOW, LINE } })).code
  }
  const [first, second] = ['2026-11-01 05:10 UTC', '2026-11-01 06:10 UTC']
  expect([await asCron(daily, first), await asCron(daily, first), await asCron(daily, second)]).toEqual([0, 5, 5])
  expect([await asCron(hourly, first), await asCron(hourly, first), await asCron(hourly, second)]).toEqual([0, 5, 0])
  expect(readFileSync(terminal.path('home/runs'), 'utf8')).toBe('daily\nhourly\nhourly\n')
  expect((await citizen.get('report/state')).value).toBe('done')
}, 60_000)

test('--fenced writes only while the lock of the surrounding command is held', async () => {
  const writes = [
    'put f/a 1',
    'put f/a 1 --keep-lease',
    'put f/a 2 --keep-lease',
    'cas f/b 1 --if-absent',
    'increment f/c',
    'delete f/d',
    'delete f/e/ --prefix',
    'decree put f/g 1',
  ].map((line) => [...line.split(' '), '--fenced', ...at])
  const state = async () => (await citizen.page({ prefix: 'f/' })).entries.map(({ key, value }) => `${key}=${value}`)
  const codes = async (env: Record<string, string>) => {
    await citizen.deletePrefix('f/')
    await citizen.putAll(Object.entries({ 'f/a': '1', 'f/d': '0', 'f/e/1': '0' }))
    const all = new Set<number | null>()
    for (const words of writes) all.add((await terminal.run(words, { env })).code)
    return [...all, ...(await state())]
  }
  const holder = hold('fence 1', 'echo "held $PARLIAMENT_TOKEN $PARLIAMENT_LOCK"; exec sleep 60')
  const [, PARLIAMENT_TOKEN = '', PARLIAMENT_LOCK = ''] = /held (\d+) (.*)/.exec(await holder.line('held')) ?? []
  const env = { PARLIAMENT_TOKEN, PARLIAMENT_LOCK }
  expect(await codes(env)).toEqual([0, 'f/a=2', 'f/b=1', 'f/c=1', 'f/g=1'])
  holder.kill('SIGTERM')
  await end(holder)
  const next = await citizen.acquire('fence 1')
  expect(await codes(env)).toEqual([1, 'f/a=1', 'f/d=0', 'f/e/1=0'])
  expect(await codes({})).toEqual([2, 'f/a=1', 'f/d=0', 'f/e/1=0'])
  await next?.release()
})

test('import and undo take --fenced, also for a plan that fills its transactions', async () => {
  const entries = Array.from({ length: 700 }, (_, at) => [`k${at}`, 'new'])
  writeFileSync(terminal.path('many.json'), JSON.stringify(Object.fromEntries(entries)))
  const held = await citizen.acquire('deploy')
  const env = { PARLIAMENT_LOCK: 'deploy', PARLIAMENT_TOKEN: String(held?.token) }
  const run = (line: string) => terminal.run([...line.split(' '), '--fenced', ...at], { env })
  const count = async (prefix: string) => (await Array.fromAsync(citizen.list({ prefix }))).length
  const imports = (to: string) =>
    ['', ' --sync', ' --if-absent'].map((how, i) => `import many.json --prefix ${to}/${i}/${how}`)
  const undo = async (key: string) => `undo ${key} --decrees ${(await citizen.put(key, 'x')).decree}`
  for (const line of [...imports('held'), await undo('held/undone')]) expect(await run(line)).toMatchObject({ code: 0 })
  await held?.release()
  for (const line of [...imports('stale'), await undo('stale/kept')])
    expect(await run(line)).toMatchObject({ code: 1, stderr: expect.stringContaining('deploy') })
  expect([await count('held/'), await count('stale/')]).toEqual([2_100, 1])
})

describe('a guard that fails', () => {
  /** Puts a shell script in place of the guard. */
  const guardedBy = (script: string) => {
    const preload = `const processes = require('node:child_process'), { spawn } = processes
      processes.spawn = (file, args, options) =>
        /guard/.test(args[0]) ? spawn('sh', ['-c', ${JSON.stringify(script)}], options) : spawn(file, args, options)`
    writeFileSync(terminal.path('guard.cjs'), preload)
    return { env: { NODE_OPTIONS: '--require ./guard.cjs' } }
  }

  test.each(['exit 1', 'ulimit -c 0; kill -ABRT $$'])('by %j at its start lets no command start', async (script) => {
    const ended = await end(hold('unguarded', 'echo ran', [], guardedBy(script)))
    expect(ended).toMatchObject({ code: 126, stdout: '', stderr: expect.stringMatching(/cannot be run .*guard/) })
    expect(await isHeld('unguarded')).toBe(false)
  })

  test('at its start is reported at once, and not when a standby gets the lock', async () => {
    const held = await citizen.acquire('standby')
    const ended = await end(hold('standby', 'echo ran', [], guardedBy('exit 1')))
    expect(ended).toMatchObject({ code: 126, stdout: '', stderr: expect.stringMatching(/cannot be run .*guard/) })
    await held?.release()
  })

  test('because Node may start no process is reported like any other', async () => {
    const env = { NODE_OPTIONS: '--permission --allow-fs-read=* --allow-net' }
    const ended = await end(hold('denied', 'echo ran', [], { env }))
    expect(ended).toMatchObject({ code: 126, stderr: expect.stringMatching(/guard.*cannot start \(ERR_ACCESS_DENIED/) })
  })

  test.each(['lock', 'watch'])('later ends the command of %s', async (name) => {
    const options = guardedBy(`echo; until [ -e ${name}.fails ]; do sleep 0.05; done`)
    const running = terminal.start([name, 'later', ...at, '--', 'sh', '-c', 'echo "job $$"; exec sleep 60'], options)
    const job = await jobOf(running)
    writeFileSync(terminal.path(`${name}.fails`), '')
    expect(await end(running)).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(/sh was ended, since its guard/),
    })
    expect([runs(job), await isHeld('later')]).toEqual([false, false])
  })
})

test('list, locks and export accept --prefix, as the commands do that change what they show', async () => {
  await citizen.put('tenants-acme', 'gold')
  const held = await citizen.acquire('tenants-acme')
  for (const name of ['list', 'locks', 'export'])
    expect(await terminal.json([name, '--prefix', 'tenants-', ...at])).toHaveLength(1)
  await held?.release()
  expect(await terminal.run(['export', '--prefix', 'nobody'])).toMatchObject({ code: 0, stdout: '' })
  expect(await terminal.run(['export', '--prefix', 'island/alpha'])).toMatchObject({ code: 2, stdout: '' })
})

describe('watch', () => {
  const watch = (key: string, script: string, options?: StartOptions) =>
    terminal.start(['watch', key, '--prefix', ...at, '--', 'sh', '-c', script], options)

  test('gives its command all of a long state as one event, in a stdin that can be opened by name', async () => {
    const keys = Array.from({ length: 30 }, (_, index) => `long/${10 + index}`)
    await Promise.all(keys.map((key) => citizen.put(key, '"'.repeat(50_000))))
    for (const env of [{}, { TMPDIR: '/no/such/folder' }]) {
      const running = watch('long/', 'cat /dev/stdin', { env })
      const event = JSON.parse(await running.line('"kind"'))
      expect(event).toMatchObject({ kind: 'state', first: true, more: false, entries: keys.map((key) => ({ key })) })
      running.kill('SIGTERM')
    }
  })

  test('ends only when all that its command has started has ended', async () => {
    const running = watch('none/', 'timeout 1h sh job.sh; echo done')
    const job = await jobOf(running)
    running.kill('SIGINT')
    await running.line('job got TERM')
    expect(running.child.exitCode).toBeNull()
    finish(job)
    expect(await end(running)).toMatchObject({ code: 0 })
  })

  test('takes its command along when it is killed', async () => {
    const running = watch('none/', 'sleep 60 & echo "job $!"; wait')
    const job = await jobOf(running)
    running.kill('SIGKILL')
    await allEnd(job)
  })

  test('ends when npx is killed that has started it as paxon', async () => {
    const npx = `cd "${resolve(__dirname, '../../../..')}"; shift; exec npx paxon "$@"`
    const running = terminal.start(['watch', 'k', ...at, '--', 'sh', '-c', 'echo "watch $PPID"'], { shell: npx })
    const pid = await jobOf(running, 'watch')
    running.kill('SIGTERM')
    await allEnd(pid)
  })
})

const noTable = (): ProcessRow[] => {
  throw new Error('no descriptor is left')
}

test.each([
  ['with ps, as on macOS', tableOfPs, 'timeout 1h sh job.sh'],
  ['by their group where they cannot be listed', noTable, 'sh job.sh'],
])('processes are found %s', async (_, table, command) => {
  const running = terminal.start([], { shell: `exec setsid sh -c '${command}; echo done'` })
  const job = await jobOf(running)
  await soon('the end of all', new ProcessTree([running.pid], table).end(50))
  expect(runs(job)).toBe(false)
})

test.each([
  ['a group', 'setsid sh'],
  ['a process without a group of its own', 'sh'],
])('%s stands still during the scan before SIGKILL, and so still leads to its children', async (_, shell) => {
  const running = terminal.start([], { shell: `exec ${shell} -c 'setsid sh job.sh; echo done'` })
  const job = await jobOf(running)
  const isStopped = () => readFileSync(`/proc/${running.pid}/stat`, 'utf8').includes(') T ')
  let wasStopped: boolean | undefined
  const slowTable = () => {
    for (const end = performance.now() + 3_000; wasStopped === undefined && !isStopped() && performance.now() < end;);
    wasStopped ??= isStopped()
    return tableOfProc()
  }
  await soon('the end of all', new ProcessTree([running.pid], slowTable).end(0))
  expect([wasStopped, runs(job)]).toEqual([true, false])
})

test.each([tableOfProc, tableOfPs])('a zombie that nobody reaps does not count as running: %p', async (table) => {
  const running = terminal.start([], { shell: `exec perl -e '$| = 1; $z = fork or exit; print "zombie $z\\n"; sleep'` })
  const zombie = await jobOf(running, 'zombie')
  await soon('the end of the zombie', new ProcessTree([zombie], table).follow())
  expect(existsSync(`/proc/${zombie}`)).toBe(true)
})
