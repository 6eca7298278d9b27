import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createServer } from 'node:http'
import { delimiter, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { chromium } from 'playwright-core'

const PROGRAMS = ['chromium', 'chromium-browser', 'google-chrome', 'chrome']
const RESULT_MS_MAX = 60_000

/** @param {string[]} names */
const find = (names) =>
  process.env.CHROMIUM ||
  names.flatMap((name) => (process.env.PATH ?? '').split(delimiter).map((at) => join(at, name))).find(existsSync)

/** The path of the browser: that in CHROMIUM, or the first known one on PATH; undefined if there is none. */
export const BROWSER = find(PROGRAMS)
/** The same engine without the browser's own windows, which cost more than most pages that the tests open. */
const SHELL = find(['chromium-headless-shell'])

/**
 * @param {string[]} args further flags of Chromium
 * @param {{ isWhole?: boolean }} options `isWhole`: with the browser's own pages, such as its warning of a certificate
 */
export function launchBrowser(args = [], { isWhole = false } = {}) {
  if (BROWSER === undefined) throw new Error('No browser was found. Install Chromium, or set CHROMIUM to its path.')
  return chromium.launch({ executablePath: isWhole ? BROWSER : (SHELL ?? BROWSER), chromiumSandbox: false, args })
}

/** Serves one page with a script and a strict content security policy. The script posts JSON to `/result`. */
export class Site {
  port = 0
  /** What the policy lets the page connect to, besides this server. */
  priests = 'ws://127.0.0.1:*'
  /** Called with what the script posts to `/progress`. @type {(body: string) => Promise<void>} */
  onProgress = async () => {}
  #script = ''
  #onResult = (_) => {}
  #server = createServer(async (request, response) => {
    const body = await text(request)
    if (request.url === '/result') this.#onResult(JSON.parse(body))
    if (request.url === '/progress') await this.onProgress(body)
    if (request.url === '/page.js') return response.setHeader('content-type', 'text/javascript').end(this.#script)
    const policy = `default-src 'none'; script-src 'self'; connect-src 'self' ${this.priests}`
    response.writeHead(200, { 'content-type': 'text/html', 'content-security-policy': policy })
    response.end('<!doctype html><script type="module" src="/page.js"></script>')
  })

  /** @returns {Promise<string>} the page's origin */
  async open() {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    this.port = this.#server.address().port
    return `http://127.0.0.1:${this.port}`
  }

  /**
   * Runs a script in a new browser, which finds no other host than this one.
   * @param {string} script
   * @param {string} host the name by which the browser finds this server
   * @returns {Promise<unknown>} what the script has posted
   */
  async show(script, host = '127.0.0.1') {
    this.#script = script
    const browser = await launchBrowser([`--host-resolver-rules=MAP ${host} 127.0.0.1, MAP * ~NOTFOUND`])
    const result = new Promise((resolve) => (this.#onResult = resolve))
    const late = setTimeout(this.#onResult, RESULT_MS_MAX, { threw: `no result within ${RESULT_MS_MAX / 1000} s` })
    try {
      await (await browser.newPage()).goto(`http://${host}:${this.port}/`, { waitUntil: 'commit' })
      return await result
    } finally {
      clearTimeout(late)
      await browser.close()
    }
  }

  close() {
    this.#server.close().closeAllConnections()
  }
}
