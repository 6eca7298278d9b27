/** Returns a warning that the old accounts still work in a restored or refounded parliament. */
export const oldAccountsText = (accounts: readonly string[] = []): string[] =>
  accounts.length === 0
    ? []
    : [
        `It has these accounts as they were then: ${accounts.join(', ')}. With the same main secret, their URLs of that time work again, even if you have removed an account, replaced its secret or narrowed its rights since. Check "parliament account list", and repeat those changes. With another main secret, all their URLs have ended.`,
      ]
