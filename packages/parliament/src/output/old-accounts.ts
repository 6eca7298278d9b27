/** Warns that a restored or refounded parliament admits the accounts of the old state. */
export const oldAccountsText = (accounts: readonly string[] = []): string[] =>
  accounts.length === 0
    ? []
    : [
        `It has these accounts as they were then: ${accounts.join(', ')}. With the same main secret, their URLs of that time work again, even if you have removed an account, replaced its secret or narrowed its rights since. Check "parliament account list", and repeat those changes. With another main secret, all their URLs have ended.`,
      ]
