import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { BROWSER, launchBrowser } from '../../testing/browser.js'
import { openChamber } from './chamber-test.js'
import { docker } from './docker.js'

const PORT = '4701'

/**
 * Opens the chamber page of the first priest as on another machine: under names that are not localhost, so that the
 * browser lets it prove the secret only over https. The page must reach each priest.
 *
 * @param {string} charter its folder
 * @param {{ name: string, host: string, container: string }[]} priests
 */
export async function testChamberWithTls(charter, priests) {
  if (BROWSER === undefined) return console.log('  chamber with TLS: not opened, because there is no Chromium')
  const [rules, keyHashes] = [[], []]
  for (const { host, container } of priests) {
    const published = await docker('port', container, PORT)
    rules.push(`MAP ${host}:${PORT} ${published}`)
    keyHashes.push(await keyHashAt(published, host, readFileSync(join(charter, 'ca.crt'))))
  }
  const browser = await launchBrowser([
    '--no-proxy-server',
    `--host-resolver-rules=${[...rules, 'MAP * ~NOTFOUND'].join()}`,
    `--ignore-certificate-errors-spki-list=${keyHashes.join()}`,
  ])
  try {
    const address = `https://${priests[0].host}:${PORT}`
    const page = await openChamber(browser, address, readFileSync(join(charter, 'secret'), 'utf8').trim())
    for (const { name } of priests)
      await page.locator(`#priests [data-name=${name}]`, { hasText: /presides|follower/ }).waitFor()
    console.log(`  chamber at ${address}: ${await page.locator('#caption').textContent()}`)
  } finally {
    await browser.close()
  }
}

/** A priest has its certificate only in memory, so the key is taken from a handshake, which checks it. */
async function keyHashAt(published, servername, ca) {
  const [host, port] = published.split(':')
  const socket = connect({ host, port: Number(port), servername, ca })
  await once(socket, 'secureConnect')
  const { publicKey } = socket.getPeerX509Certificate()
  socket.destroy()
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('base64')
}
