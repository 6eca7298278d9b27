import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { clientFileOf } from '../../../../testing/processes/releases.js'

export const RIGHTS = { billing: { secretFiles: ['billing.secret'], read: ['cfg/'], write: ['billing/'] } }

/** How each call ends that the library of a release makes with the secret of these rights. */
export async function tried(release: string, secret: string, url: string): Promise<Record<string, string[]>> {
  const words = [join(__dirname, 'released-rights.js'), pathToFileURL(clientFileOf(release)).href, secret, url]
  return JSON.parse((await promisify(execFile)(process.execPath, words, { timeout: 60_000 })).stdout)
}

/** For a key that it may write, one that it may read, and another one. */
export function outcomesOf(write: string, read: string): Record<string, string[]> {
  const [ok, noWrite, noRead] = ['allowed', `${write} none`, `${read} none`]
  const each = (names: string, outcomes: string[]) => names.split(',').map((name) => [name, outcomes])
  return Object.fromEntries([
    ...each('put,cas,delete,propose,transact,lock', [ok, noWrite, noWrite]),
    ...each('inquire,get linearizable,get decree,get local,get at-least,lockStatus,page', [ok, ok, noRead]),
    ...each('update', [ok, noWrite, noRead]),
    ...each('watch', [ok, ok, noWrite]),
    ...each('watch after', [ok, noWrite]),
    ...each('limitMemory,backup', [noWrite, noWrite, noWrite]),
    ...each('status', [ok, ok, ok]),
  ])
}
