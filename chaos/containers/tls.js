import { execFileSync } from 'node:child_process'
import { createHash, X509Certificate } from 'node:crypto'
import { chmodSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { chromiumPath, launchChromium, openChamber } from './chamber-test.js'
import { docker, ROOT } from './docker.js'

/** Runs the script of deploy/, and lets the user of the containers read the key. @returns the folder to mount */
export function makeCertificate(folder, name, ...hosts) {
  execFileSync(join(ROOT, 'deploy/make-certificates.sh'), [folder, name, ...hosts])
  chmodSync(join(folder, name, 'tls.key'), 0o444)
  return join(folder, name)
}

/**
 * Opens the chamber page as on another machine: under names that are not localhost, so that the browser lets it prove
 * the secret only over https. The page must reach each priest.
 *
 * @param {{ page: string, secret: string, priests: string[], folders: string[], places: [string, string][] }} wanted
 *   `folders` have the certificates; `places` has each HOST:PORT with the container that answers there
 */
export async function testChamberWithTls({ page: address, secret, priests, folders, places }) {
  if (chromiumPath() === '') return console.log('  chamber with TLS: not opened, because there is no Chromium')
  const rules = []
  for (const [place, container] of places)
    rules.push(`MAP ${place} ${await docker('port', container, place.split(':')[1])}`)
  const browser = await launchChromium([
    '--no-proxy-server',
    `--host-resolver-rules=${[...rules, 'MAP * ~NOTFOUND'].join()}`,
    `--ignore-certificate-errors-spki-list=${folders.map(keyHashIn).join()}`,
  ])
  try {
    const page = await openChamber(browser, address, secret)
    for (const name of priests)
      await page.locator(`#priests [data-name=${name}]`, { hasText: /legislator|presid/ }).waitFor()
    console.log(`  chamber at ${address}: ${await page.locator('#caption').textContent()}`)
  } finally {
    await browser.close()
  }
}

function keyHashIn(folder) {
  const { publicKey } = new X509Certificate(readFileSync(join(folder, 'tls.crt')))
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('base64')
}
