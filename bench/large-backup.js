// Takes a state above 2 GiB through restore, up, backup --to, refound and a second restore, and prints the time and the
// most memory of each command. It needs 8 GiB of memory and four times the state on the disk.
//   node bench/large-backup.js [MiB]
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { KeyValueLaw, LawExecutor } from '@paxon/law'
import { backupStart } from '@paxon/ledger'

const PROGRAM = fileURLToPath(new URL('../packages/parliament/bin/parliament.js', import.meta.url))
const KEYS = Number(process.argv[2] ?? 2_100)
/** A line of the snapshot has a MiB. */
const VALUE = 'x'.repeat(2 ** 20 - 20)
/** `backup` and `restore` must stay below this, whatever the size of the state. */
const STREAMING_MIB_MAX = 300
const TELLS_MEMORY = `data:text/javascript,import{writeSync}from'node:fs';process.on('exit',()=>writeSync(3,String(process.resourceUsage().maxRSS)))`

const cwd = mkdtempSync(join(tmpdir(), 'large-backup-'))
const env = { ...process.env, NODE_OPTIONS: '--max-old-space-size=6144' }
const keyOf = (index) => `key/${String(index).padStart(6, '0')}`

function* snapshot() {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 4_096, level: 3 })
  yield executor.snapshot()
  for (let index = 0; index < KEYS; index++) yield Buffer.from(`["${keyOf(index)}","${VALUE}",1]\n`)
}

function* backup() {
  const hash = createHash('sha256')
  let bytes = 0
  for (const piece of snapshot()) {
    hash.update(piece)
    bytes += piece.length
  }
  const digest = hash.digest('hex').slice(0, 32)
  const law = { name: KeyValueLaw.NAME, version: 1 }
  yield backupStart({
    parliament: '0'.repeat(32),
    decree: 1,
    digest,
    bytes,
    level: 3,
    law,
    alpha: 4_096,
    priests: ['alpha'],
  })
  yield* snapshot()
}

async function run(words, { input = [], mibMax = Number.POSITIVE_INFINITY } = {}) {
  const began = performance.now()
  const stdio = ['pipe', 'pipe', 'inherit', 'pipe']
  const child = spawn(process.execPath, ['--import', TELLS_MEMORY, PROGRAM, ...words.split(' ')], { cwd, env, stdio })
  Readable.from(input, { objectMode: false }).pipe(child.stdin)
  const [stdout, kib, [code]] = await Promise.all([text(child.stdout), text(child.stdio[3]), once(child, 'close')])
  const mib = Math.round(Number(kib) / 1_024)
  console.log(`${words}: ${Math.round((performance.now() - began) / 1_000)} s, ${mib} MiB`)
  assert.equal(code, 0)
  assert.ok(mib < mibMax, `more than ${mibMax} MiB`)
  return stdout
}

/** Starts an island, reads its last key, and ends it after `use`. */
async function whileUp(dir, use) {
  const words = ['up', '--dir', dir, '--port', '0', '--log-level', 'error', '--json']
  const up = spawn(process.execPath, [PROGRAM, ...words], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(up, 'close')
  try {
    const [line] = await Promise.race([once(createInterface(up.stdout), 'line'), ended])
    assert.match(String(line), /"ready"/)
    assert.ok((await run(`get ${keyOf(KEYS - 1)} --dir ${dir} --deadline 5m`)) === VALUE, 'the last value has changed')
    await use()
  } finally {
    up.kill()
    await ended
  }
}

try {
  await run('restore - --dir first', { input: backup(), mibMax: STREAMING_MIB_MAX })
  await whileUp('first', () =>
    run('backup --to large.backup --dir first --deadline 60m', { mibMax: STREAMING_MIB_MAX }),
  )
  await run('refound first/alpha --dir refounded')
  rmSync(join(cwd, 'first'), { recursive: true })
  await run('restore large.backup --dir second', { mibMax: STREAMING_MIB_MAX })
  for (const dir of ['refounded', 'second']) await whileUp(dir, () => {})
} finally {
  rmSync(cwd, { recursive: true, force: true })
}
