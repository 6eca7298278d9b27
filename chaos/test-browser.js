import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { build } from 'esbuild'
import { Site } from '../testing/browser.js'
import { Cluster } from '../testing/processes/cluster.js'
import { signal } from '../testing/processes/machine.js'

/**
 * Runs the client library in a page of a real, headless browser, against real priests that have a secret. With a folder
 * as argument the library is the one installed there, otherwise the one of this repository.
 */
const [, , libraryFolder = join(import.meta.dirname, '..')] = process.argv
const secret = randomBytes(32).toString('hex')
const WRITES = 60
/** The president is killed after this many writes. */
const KILL_AFTER = 20
/**
 * The browser finds this machine under this name too. It gives pages from there fewer rights than pages from localhost.
 */
const OTHER_HOST = 'elsewhere.example'

async function buildPage() {
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, 'browser-page.js')],
    bundle: true,
    platform: 'browser',
    format: 'iife',
    globalName: 'page',
    minify: true,
    write: false,
    nodePaths: [join(libraryFolder, 'node_modules')],
    plugins: [
      { name: 'library', setup: (hooks) => hooks.onResolve({ filter: /^@paxon\// }, resolveFromLibraryFolder(hooks)) },
    ],
  })
  return outputFiles[0].text
}

/** Finds our packages as if the page's script were in the library's folder. */
const resolveFromLibraryFolder = (hooks) => async (request) => {
  if (request.pluginData === 'resolving' || request.resolveDir.includes('node_modules')) return undefined
  return await hooks.resolve(request.path, { kind: request.kind, resolveDir: libraryFolder, pluginData: 'resolving' })
}

const show = (site, options, host) => site.show(`${script}\npage.main(${JSON.stringify(options)})`, host)

/** @param {string} what was tested @param {object} result of the page @param {object} expected fields of it */
function expectResult(what, result, expected) {
  const { uncaught, ...rest } = result
  if (!isDeepStrictEqual({ ...rest, ...expected }, rest) || uncaught?.length !== 0)
    throw new Error(`${what}: the page reported ${JSON.stringify(result)}; expected was ${JSON.stringify(expected)}.`)
  console.log(`${what}: ${JSON.stringify(rest)}`)
}

/**
 * @param {Cluster} parliament
 * @param {Site} pages
 * @param {Site} foreignPages of an origin that is not allowed
 */
async function run(parliament, pages, foreignPages) {
  const options = { at: parliament.urls, secret }
  expectResult('reads and writes', await show(pages, { scenario: 'readsAndWrites', ...options }), {
    value: 'is here',
    swapped: true,
    lost: false,
    isLong: true,
    different: 200,
  })
  expectResult('many keys', await show(pages, { scenario: 'manyKeys', ...options }), {
    before: 0,
    ok: true,
    changed: 4,
    value: 'a!',
    paged: [1, 3],
    listed: 'a ö 漢 🏛',
  })
  expectResult('a backlog', await show(pages, { scenario: 'backlog', ...options }), { count: 200, wasHeld: true })
  expectResult('a lock', await show(pages, { scenario: 'lock', ...options }), {
    isLater: true,
    refused: null,
    wasHeld: true,
  })
  // A priest keeps changes only while somebody watches there. Otherwise the page's watch could skip to the state.
  const watchers = parliament.names.map((name) => parliament.citizen(name))
  await Promise.all(watchers.map((watcher) => watcher.watch({ key: 'other' }).next()))
  pages.onProgress = async (writes) => {
    if (Number(writes) !== KILL_AFTER) return
    const [status] = (await parliament.statuses()).filter((status) => status !== null)
    const { pid } = (await parliament.status(status.president)) ?? {}
    console.log(`  killed ${status.president}, the president: ${signal(pid, 'SIGKILL')}`)
  }
  const writes = await show(pages, { scenario: 'manyWrites', count: WRITES, ...options })
  for (const watcher of watchers) watcher.close()
  const seen = Array.from({ length: WRITES }, (_, index) => index + 1).join(' ')
  expectResult('writes while the president is killed', writes, { value: `${WRITES}`, seen })
  const [name] = parliament.names
  pages.onProgress = () => parliament.stopPriest(name, 'SIGKILL')
  const back = await show(pages, { scenario: 'comesBack', secret, at: parliament.urlOf(name) })
  expectResult('a policy that allows only WebSockets', back, { value: 'yes', repeatsViolation: false })
  const refused = { scenario: 'refused', ...options }
  const wrong = await show(pages, { ...refused, secret: 'x'.repeat(32) })
  expectResult('a wrong secret', wrong, { code: 'WRONG_SECRET', outcome: 'none' })
  const none = await show(pages, { ...refused, secret: null })
  expectResult('no secret', none, { code: 'WRONG_SECRET', outcome: 'none' })
  const foreign = await show(foreignPages, refused)
  expectResult('a page of another origin', foreign, { code: 'UNREACHABLE', outcome: 'none' })
  // Browsers give WebCrypto only to pages of https and of localhost.
  const insecure = await show(pages, refused, OTHER_HOST)
  expectResult('a page without WebCrypto', insecure, { code: 'USAGE', outcome: 'none' })
}

const folder = mkdtempSync(join(tmpdir(), 'parliament-pages-'))
const secretFile = join(folder, 'secret')
writeFileSync(secretFile, secret, { mode: 0o600 })
const script = await buildPage()
console.log(`the page's script has ${Math.round(script.length / 1024)} KiB, minified`)
const pages = new Site()
const foreignPages = new Site()
await pages.open()
await foreignPages.open()
const origins = ['127.0.0.1', OTHER_HOST].flatMap((host) => ['--allow-origin', `http://${host}:${pages.port}`])
const parliament = new Cluster({ mode: 'up', dir: join(folder, 'island'), access: { secret } })
let failed = false
try {
  await parliament.start('--secret-file', secretFile, ...origins)
  await run(parliament, pages, foreignPages)
} catch (failure) {
  failed = true
  console.error(failure instanceof Error ? failure.message : failure)
}
pages.close()
foreignPages.close()
await parliament.stop()
rmSync(folder, { recursive: true, force: true })
process.exit(failed ? 1 : 0)
