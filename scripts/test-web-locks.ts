import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { runInThisContext } from 'node:vm'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'

/**
 * Runs the Web Platform Tests for Web Locks against `citizen.locks`. They are no part of this repository:
 * `node scripts/test-web-locks.ts FOLDER` takes a folder with `web-locks/` and `resources/testharness.js`, such as a
 * clone of web-platform-tests/wpt, or `test/fixtures/wpt` of nodejs/node. It runs their code with its user's rights.
 */

/** Why a file, or a test whose name matches, cannot pass outside of a browser. */
const FILES_LEFT_OUT: readonly (readonly [RegExp, string])[] = [
  [/^idlharness\./, 'it checks the global classes of a browser'],
  [/^secure-context\./, 'it checks the global classes of a browser'],
  [/^storage-buckets\./, 'it needs the storage buckets of a browser'],
]
const NEEDS_WORKER = /\bWorker is not defined/
const FILE_MS = 60_000
const PASSED = 0

interface Result {
  readonly name: string
  readonly status: number | null
  readonly message: string
}

/** The harness defines this global. */
declare function add_completion_callback(done: (tests: Result[], harness: Result) => void): void

async function runAll(root: string) {
  const files = readdirSync(join(root, 'web-locks')).filter((name) => name.endsWith('.https.any.js'))
  const count = { passed: 0, failed: 0, 'need a worker': 0 }
  for (const file of files.sort()) {
    const [, why] = FILES_LEFT_OUT.find(([pattern]) => pattern.test(file)) ?? []
    console.log(why === undefined ? file : `${file} is left out: ${why}`)
    if (why !== undefined) continue
    for (const { name, status, message } of await resultsOf(root, file)) {
      const end = status === PASSED ? 'passed' : NEEDS_WORKER.test(message) ? 'need a worker' : 'failed'
      count[end] += 1
      if (end !== 'passed') console.log(`  ${end}: ${name} (${message})`)
    }
  }
  console.log(
    Object.entries(count)
      .map(([end, number]) => `${number} ${end}`)
      .join(', '),
  )
  return count.failed === 0 && count.passed > 0
}

/** Each file has a thread and a parliament of its own, since it has globals and leaves locks behind. */
async function resultsOf(root: string, file: string) {
  const worker = new Worker(import.meta.filename, { workerData: { root, file } })
  let timer: NodeJS.Timeout | undefined
  const results = await new Promise<Result[]>((done) => {
    const fail = (message: string) => done([{ name: 'the whole file', status: null, message }])
    timer = setTimeout(fail, FILE_MS, `no end after ${FILE_MS} ms`)
    worker.once('message', done).once('error', (error) => fail(String(error)))
  })
  clearTimeout(timer)
  await worker.terminate()
  return results
}

async function runFile({ root, file }: { root: string; file: string }) {
  const { TestParliament } = await import('@paxon/simulator')
  const citizen = await (await TestParliament.start()).connect()
  Object.defineProperty(globalThis, 'navigator', { value: { locks: citizen.locks } })
  Object.assign(globalThis, { self: globalThis, location: { pathname: `/web-locks/${file}` } })
  // A browser only prints these, and some tests leave requests behind that reject.
  process.on('unhandledRejection', () => {})
  const run = (path: string) => runInThisContext(readFileSync(path, 'utf8'), { filename: path })
  run(join(root, 'resources/testharness.js'))
  add_completion_callback((tests, harness) => {
    const results = harness.status === PASSED ? tests : [...tests, { ...harness, name: 'the harness' }]
    parentPort?.postMessage(results.map(({ name, status, message }) => ({ name, status, message })))
  })
  const path = join(root, 'web-locks', file)
  for (const [, script = ''] of readFileSync(path, 'utf8').matchAll(/^\/\/ META: script=(\S+)/gm))
    run(script.startsWith('/') ? join(root, script) : join(root, 'web-locks', script))
  run(path)
}

if (isMainThread) {
  const [root = ''] = process.argv.slice(2)
  if (root !== '' && ['web-locks', 'resources/testharness.js'].every((path) => existsSync(join(root, path))))
    process.exitCode = (await runAll(root)) ? 0 : 1
  else {
    console.error('Give a folder that has web-locks/ and resources/testharness.js of the Web Platform Tests.')
    process.exitCode = 2
  }
} else await runFile(workerData)
