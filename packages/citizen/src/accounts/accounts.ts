import type { CallOptions } from '../options.js'

/** What an account may do. Prefixes hold for keys and for the names of locks, and `""` stands for all. */
export interface AccountSettings {
  /** The prefixes that it may read, besides those that it may write. */
  readonly read?: readonly string[] | undefined
  /** The prefixes that it may write. */
  readonly write?: readonly string[] | undefined
  /** The most writes in a second, of all its clients together; null for no limit. */
  readonly rate?: number | null | undefined
  /** The most bytes that these writes may have in a second; null for no limit. */
  readonly bandwidth?: number | null | undefined
}

/** An account, without its secrets. */
export interface Account {
  /** Its name, which `clients` and the history show. */
  readonly name: string
  /** The prefixes that it may read, besides those that it may write. */
  readonly read: readonly string[]
  /** The prefixes that it may write. */
  readonly write: readonly string[]
  /** The most writes in a second; null for no limit. */
  readonly rate: number | null
  /** The most bytes of writes in a second; null for no limit. */
  readonly bandwidth: number | null
  /** Whether an older secret still works. */
  readonly isRotating: boolean
}

/** With these a client connects as an account. */
export interface AccountAccess {
  /** It has the secret, the present priests, and the authorities that this citizen trusts. */
  readonly url: string
  /** For the option `secret`. */
  readonly secret: string
}

/** What a change of an account has done. */
export interface AccountChanged {
  /** The decree of the change, or a later one. */
  readonly decree: number
  /** As it is now, or as it was before its removal. */
  readonly account: Account
  /** The priests whose rights file has an entry of this name. No change of the account affects that entry's secrets. */
  readonly entryAt: readonly string[]
  /** The priests that did not answer. The change holds for them too, but their clients and files are not known. */
  readonly unanswered: readonly string[]
}

/** A program that is connected with the secret of an account. */
export interface AccountClient {
  /** One line with its name, process and address. */
  readonly label: string
  /** The priests that it is connected to. */
  readonly priests: readonly string[]
  /** It has the secret that `finishRotation` ends. */
  readonly olderSecret: boolean
  /** Its secret is derived from a main secret that its priest only accepts, and ends with that. */
  readonly otherMainSecret: boolean
}

/** All accounts, as of one decree. */
export interface AccountList extends Pick<AccountChanged, 'decree' | 'unanswered'> {
  /** In the order of their names. */
  readonly accounts: readonly (Account &
    Pick<AccountChanged, 'entryAt'> & { readonly clients: readonly AccountClient[] })[]
}

/** Options of `finishRotation`. */
export interface FinishRotationOptions extends CallOptions {
  /** Ends the older secret even if clients use it. Default false. */
  readonly force?: boolean | undefined
}

/**
 * Gives services access, slows them down or shuts them out (docs/operations/TEAMS.md). Each call needs a majority,
 * and asks every priest for its clients and entries, which takes up to 2 s while one is absent. It rejects with
 * `FORBIDDEN` without the main secret, with `USAGE` without any secret or at a priest in the same program, with
 * `BAD_REQUEST` below feature level 9, for an unknown name or for settings beyond the limits, and otherwise as `put`
 * does.
 */
export interface Accounts {
  /**
   * Adds an account, whose URL works at once. There may be 64.
   * @throws ParliamentError `BAD_REQUEST` if there is one of that name
   */
  add(name: string, settings: AccountSettings, options?: CallOptions): Promise<AccountChanged & AccountAccess>
  /**
   * Replaces the settings that are given. Once it resolves, no later call can use a prefix that was taken away.
   * @returns `isNarrowed` says whether one was
   */
  set(
    name: string,
    settings: AccountSettings,
    options?: CallOptions,
  ): Promise<AccountChanged & { readonly isNarrowed: boolean }>
  /**
   * Gives an account a second secret. Until the rotation is finished, each call gives the same one.
   * @returns `wasRotating` says that an earlier call has made this secret
   */
  rotate(
    name: string,
    options?: CallOptions,
  ): Promise<AccountChanged & AccountAccess & { readonly wasRotating: boolean }>
  /**
   * Ends the older secret. Once it resolves, no later call can use that.
   * @throws ParliamentError `BAD_REQUEST` if the account has only one, or if a client is connected with the older one
   */
  finishRotation(name: string, options?: FinishRotationOptions): Promise<AccountChanged>
  /** Removes an account. Once it resolves, no later call can use its secrets. Its keys stay, and its leases run out. */
  remove(name: string, options?: CallOptions): Promise<AccountChanged>
  /** Tells all accounts, and who is connected with their secrets. */
  list(options?: CallOptions): Promise<AccountList>
  /** Gives the newest URL and secret of an account again. */
  access(name: string, options?: CallOptions): Promise<AccountAccess>
}
