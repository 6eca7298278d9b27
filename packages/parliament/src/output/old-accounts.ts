import type { NewIslandOptions } from '@paxon/god'

/** Says what has become of the accounts in a restored or refounded parliament. */
export function oldAccountsText(accounts: readonly string[] = [], secrets: NewIslandOptions['secrets']): string[] {
  if (accounts.length === 0) return []
  const names = accounts.join(', ')
  if (secrets === undefined) return [`It has the accounts ${names}, with their latest rights and secrets.`]
  const urls =
    secrets === 'new'
      ? 'Their old URLs have ended. Check "parliament account list", and repeat any later change, before you hand out the new URLs from "parliament account url NAME".'
      : 'With the same main secret, their URLs of that time work again, even if you have removed an account, replaced its secret or narrowed its rights since. Check "parliament account list", and repeat those changes.'
  return [`It has these accounts, with the rights that they had then: ${names}. ${urls}`]
}
