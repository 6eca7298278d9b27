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

/** The last use of an account's older secret by one program. */
export interface AccountUse extends Pick<AccountClient, 'label'> {
  /** The priests at which it has used that secret. */
  readonly priests: readonly string[]
  /** It still has a connection with that secret. */
  readonly isConnected: boolean
  /** Since its last connection has ended; 0 while it has one. */
  readonly agoMs: number
}

/**
 * An account, with what the priests that have answered know of its use. `list` sets every field; some are optional so
 * that a test double need not have them.
 */
export interface ListedAccount extends Account, Pick<AccountChanged, 'entryAt'> {
  /** Those that are connected. */
  readonly clients: readonly AccountClient[]
  /** During a rotation, the latest first. Each priest remembers 16 programs, until it ends. */
  readonly olderSecretUses?: readonly AccountUse[]
  /** For so long nobody has used the older secret. Null without a rotation, and if some priest cannot tell. */
  readonly olderSecretUnusedMs?: number | null
  /** The prefixes with a memory limit in which it may write. */
  readonly quotas?: readonly {
    readonly prefix: string
    readonly usedBytes: number
    readonly limitBytes: number
    readonly usedPercent: number
  }[]
}

/** All accounts, as of one decree. */
export interface AccountList extends Pick<AccountChanged, 'decree' | 'unanswered'> {
  /** In the order of their names. */
  readonly accounts: readonly ListedAccount[]
}

/** Options of `finishRotation`. */
export interface FinishRotationOptions extends CallOptions {
  /** Ends the older secret even if clients use it. Default false. */
  readonly force?: boolean | undefined
  /**
   * Ends it only if every priest answers, and has watched it for so long without a use. A priest begins to watch at the
   * rotation, and anew at each start. Default: only connected clients count.
   */
  readonly unusedForMs?: number | undefined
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
   * @returns `isNarrowed` says whether one was, and `lost` names them
   */
  set(
    name: string,
    settings: AccountSettings,
    options?: CallOptions,
  ): Promise<AccountChanged & { readonly isNarrowed: boolean; readonly lost?: Pick<Account, 'read' | 'write'> }>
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
   * @returns `olderSecretUses` names programs that have used it, and may still have it. With `force` nobody is asked
   * @throws ParliamentError `BAD_REQUEST` if the account has only one, if a client is connected with the older one, or
   * if that is not known to have been unused for `unusedForMs`
   */
  finishRotation(
    name: string,
    options?: FinishRotationOptions,
  ): Promise<AccountChanged & Pick<ListedAccount, 'olderSecretUses'>>
  /** Removes an account. Once it resolves, no later call can use its secrets. Its keys stay, and its leases run out. */
  remove(name: string, options?: CallOptions): Promise<AccountChanged>
  /** Tells all accounts, their quotas, and who uses their secrets. */
  list(options?: CallOptions): Promise<AccountList>
  /** Gives the newest URL and secret of an account again. */
  access(name: string, options?: CallOptions): Promise<AccountAccess>
}
