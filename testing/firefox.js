import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import WebSocket from 'ws'
import { soon } from './eventually.js'
import { isOnPath } from './processes/machine.js'
import { ownEnvironment, Process } from './processes/process.js'

/** The program in FIREFOX, or a known one on PATH; undefined if there is none. */
export const FIREFOX = process.env.FIREFOX || ['firefox-esr', 'firefox'].find((name) => isOnPath(name))

const ANSWER_MS = 60_000
/** Without names it reaches only the servers of the test. */
const PREFERENCES = 'user_pref("network.dns.disabled", true);\nuser_pref("network.manage-offline-status", false);\n'

/**
 * Starts an ordinary Firefox with one page, which has a few of Playwright's methods. Playwright itself cannot drive
 * Debian's firefox-esr.
 */
export async function launchFirefox() {
  if (FIREFOX === undefined) throw new Error('Firefox was not found. Install firefox-esr, or set FIREFOX to its path.')
  const profile = mkdtempSync(join(tmpdir(), 'parliament-firefox-'))
  writeFileSync(join(profile, 'user.js'), PREFERENCES)
  const flags = ['--headless', '--no-remote', '--profile', profile, '--remote-debugging-port', '0', 'about:blank']
  const firefox = new Process([FIREFOX, ...flags], { env: { ...ownEnvironment(), HOME: profile }, detached: true })
  const kill = () => firefox.kill('SIGKILL')
  process.once('exit', kill)
  const close = async () => {
    process.off('exit', kill)
    await firefox.stop('SIGKILL')
    rmSync(profile, { recursive: true, force: true, maxRetries: 5 })
  }
  const newPage = async () => {
    const url = await firefox.until('its address', () => /ws:\/\/127\S+/.exec(firefox.stderr)?.[0], ANSWER_MS)
    return await pageAt(`${url}/session`)
  }
  return { newPage, close }
}

/** Speaks WebDriver BiDi. @param {string} url */
async function pageAt(url) {
  const socket = new WebSocket(url).on('error', () => {})
  socket.on('message', (text) => {
    const message = JSON.parse(String(text))
    socket.emit(`answer ${message.id}`, message)
  })
  await once(socket, 'open')
  let lastId = 0
  const ask = async (/** @type {string} */ method, /** @type {object} */ params) => {
    socket.send(JSON.stringify({ id: ++lastId, method, params }))
    const [{ result, message }] = await soon(method, once(socket, `answer ${lastId}`), ANSWER_MS)
    if (result === undefined || result.exceptionDetails) throw new Error(message ?? result.exceptionDetails.text)
    return result
  }
  await ask('session.new', { capabilities: {} })
  const [{ context }] = (await ask('browsingContext.getTree', {})).contexts
  return {
    goto: (/** @type {string} */ url) => ask('browsingContext.navigate', { context, url, wait: 'complete' }),
    reload: () => ask('browsingContext.reload', { context, wait: 'complete' }),
    setViewportSize: (/** @type {object} */ viewport) => ask('browsingContext.setViewport', { context, viewport }),
    /** @param {string} expression whose value is JSON, or a promise of it */
    async evaluate(expression) {
      const asJson = `Promise.resolve(${expression}).then((value) => JSON.stringify(value ?? null))`
      const { result } = await ask('script.evaluate', { expression: asJson, target: { context }, awaitPromise: true })
      return JSON.parse(result.value)
    },
    /** @param {{ path: string }} options */
    async screenshot({ path }) {
      writeFileSync(path, (await ask('browsingContext.captureScreenshot', { context })).data, 'base64')
    },
  }
}
