import { join } from 'node:path'
import type { NewIslandOptions } from '@paxon/god'
import { namesOfAccounts } from '@paxon/law'
import { commandLine } from '@paxon/wire'

interface Flags {
  readonly charter: string | null
  readonly compose: boolean
}

/** Says who has access to a restored or refounded parliament, and what has become of its accounts. */
export function accessText(accounts: readonly string[] = [], options: NewIslandOptions, flags: Flags): string[] {
  const { dir, secretName } = options
  if (flags.charter !== null) return accountsText(accounts, options, flags.compose ? {} : { charter: flags.charter })
  if (secretName === undefined)
    return [
      'It has no secret, so every user of this machine can read and write its data, unless you start it with --secret-file.',
      ...accountsText(accounts, options, { dir, 'secret-file': 'FILE' }),
    ]
  return [
    `Its new main secret is in ${join(dir, secretName)}, where "up" and commands with --dir find it. Programs get their URL from "${commandLine('url', [], { dir })}". To use another secret, give those commands --secret-file. To have none, restore with --no-secret, or delete that file before the start.`,
    ...accountsText(accounts, options, { dir }),
  ]
}

/** @param reach the flags with which a command finds the new parliament */
function accountsText(accounts: readonly string[], { secrets }: NewIslandOptions, reach: Record<string, string>) {
  if (accounts.length === 0) return []
  const names = namesOfAccounts(accounts)
  if (secrets === undefined) return [`It has the accounts ${names}, with their latest rights and secrets.`]
  const check = `Once it runs, check "${commandLine('account list', [], reach)}"`
  const urls =
    secrets === 'new'
      ? `Their old URLs have ended. ${check}, and repeat any later change, before you hand out the new URLs from "${commandLine('account url', ['NAME'], reach)}".`
      : `With the same main secret as then, their URLs of that time work again, even if you have removed an account, replaced its secret or narrowed its rights since. ${check}, and repeat those changes.`
  return [`It has these accounts, with the rights that they had then: ${names}. ${urls}`]
}
