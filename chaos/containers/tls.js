import { execFileSync } from 'node:child_process'
import { createHash, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { chmodSync, readFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { BROWSER, launchBrowser } from '../../testing/browser.js'
import { eventually } from '../parliament.js'
import { openChamber } from './chamber-test.js'
import { docker, ROOT } from './docker.js'

const MET_MS_MAX = 20_000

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
  if (BROWSER === undefined) return console.log('  chamber with TLS: not opened, because there is no Chromium')
  const ports = new Map()
  for (const [place, container] of places) ports.set(place, await docker('port', container, place.split(':')[1]))
  // The page may connect only to the priests that god knew when it was loaded.
  const knowsAll = async () => {
    const known = await priestsKnownAt(ports.get(new URL(address).host), folders[0]).catch(() => [])
    return priests.every((name) => known.includes(name))
  }
  await eventually(knowsAll, MET_MS_MAX, 'God did not meet all priests over TLS')
  const rules = [...ports].map(([place, port]) => `MAP ${place} ${port}`)
  const browser = await launchBrowser([
    '--no-proxy-server',
    `--host-resolver-rules=${[...rules, 'MAP * ~NOTFOUND'].join()}`,
    `--ignore-certificate-errors-spki-list=${folders.map(keyHashIn).join()}`,
  ])
  try {
    const page = await openChamber(browser, address, secret)
    for (const name of priests) await page.locator(`#priests [data-name=${name}]`, { hasText: 'legislator' }).waitFor()
    console.log(`  chamber at ${address}: ${await page.locator('#caption').textContent()}`)
  } finally {
    await browser.close()
  }
}

async function priestsKnownAt(god, folder) {
  const request = get(`https://${god}/parliament.json`, { ca: readFileSync(join(folder, 'ca.crt')) })
  const [response] = await once(request, 'response')
  return (await json(response)).priests.map(({ name }) => name)
}

function keyHashIn(folder) {
  const { publicKey } = new X509Certificate(readFileSync(join(folder, 'tls.crt')))
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('base64')
}
