import type { CallOptions } from '../options.ts'

/** An account's permissions and limits. Prefixes apply to keys and lock names, and `""` matches everything. */
export interface AccountSettings {
  /** The prefixes that the account may read, in addition to those in `write`. */
  readonly read?: readonly string[] | undefined
  /** The prefixes that the account may write. */
  readonly write?: readonly string[] | undefined
  /** Maximum writes per second, across all of the account's clients; null for no limit. */
  readonly rate?: number | null | undefined
  /** Maximum bytes written per second, across all of its clients; null for no limit. */
  readonly bandwidth?: number | null | undefined
  /** Whether the account may make backups, and so read all data. */
  readonly backup?: boolean | undefined
  /**
   * Whether the account may see all teams' clients, locks and limits, free any lock, choose the president, and set
   * quotas and rate limits.
   */
  readonly operate?: boolean | undefined
}

/** An account, without its secrets. */
export interface Account {
  /** The account's name, as shown in client lists and key histories. */
  readonly name: string
  /** The prefixes that the account may read, in addition to those in `write`. */
  readonly read: readonly string[]
  /** The prefixes that the account may write. */
  readonly write: readonly string[]
  /** Maximum writes per second; null for no limit. */
  readonly rate: number | null
  /** Maximum bytes written per second; null for no limit. */
  readonly bandwidth: number | null
  /** True if the account may make backups; otherwise absent. */
  readonly backup?: boolean | undefined
  /** True if the account has the right `operate`; otherwise absent. */
  readonly operate?: boolean | undefined
  /** Whether a secret rotation is in progress, so that the older secret still works. */
  readonly isRotating: boolean
}

/** The credentials with which a client connects as an account. */
export interface AccountAccess {
  /**
   * A connection URL with the secret, the current priests' addresses, and the CA certificates that this citizen trusts.
   */
  readonly url: string
  /** The account's secret, for a citizen's `secret` option. */
  readonly secret: string
}

/** The result of changing an account. */
export interface AccountChanged {
  /** The number of the decree that made the change, or of a later one. */
  readonly decree: number
  /** The account after the change; for `remove`, as it was before. */
  readonly account: Account
  /**
   * The priests whose local rights file also defines this name. The secrets in that file are independent of the
   * account, and do not change with it.
   */
  readonly entryAt: readonly string[]
  /**
   * The priests that did not answer. The change applies to them too, but their clients and rights files are unknown.
   */
  readonly unanswered: readonly string[]
}

/** A program that is connected with the secret of an account. */
export interface AccountClient {
  /** A one-line description: the program's name, process and address. */
  readonly label: string
  /** The priests that the program is connected to. */
  readonly priests: readonly string[]
  /** Whether the program uses the older secret, which `finishRotation` revokes. */
  readonly olderSecret: boolean
  /**
   * Whether the program's secret was derived from a main secret other than its priest's own. That can happen while a
   * priest accepts several main secrets. The program loses access once the other one is withdrawn.
   */
  readonly otherMainSecret: boolean
}

/** The last use of an account's older secret by one program. */
export interface AccountUse extends Pick<AccountClient, 'label'> {
  /** The priests at which the program has used the older secret. */
  readonly priests: readonly string[]
  /** Whether the program is still connected with the older secret. */
  readonly isConnected: boolean
  /** Time since the program's last such connection closed, ms; 0 while connected. */
  readonly agoMs: number
}

/**
 * An account, with its usage as reported by the priests that answered. `list` sets every field; some are optional so
 * that a test double can omit them.
 */
export interface ListedAccount extends Account, Pick<AccountChanged, 'entryAt'> {
  /** The account's connected clients. */
  readonly clients: readonly AccountClient[]
  /**
   * During a rotation, the uses of the older secret, most recent first. Each priest remembers 16 programs, until it
   * exits.
   */
  readonly olderSecretUses?: readonly AccountUse[]
  /** How long the older secret has been unused, ms. Null if there is no rotation, or if some priest cannot tell. */
  readonly olderSecretUnusedMs?: number | null
  /** The memory-limited prefixes that the account may write to. If there are over 64, the fullest. */
  readonly quotas?: readonly {
    readonly prefix: string
    readonly usedBytes: number
    /** The memory of the prefix's locks, if it has any. They may take `limitBytes` too, apart from the keys. */
    readonly lockBytes?: number | undefined
    readonly limitBytes: number
    /** How much of the limit the keys or the locks take, whichever is more. */
    readonly usedPercent: number
  }[]
}

/** All accounts, as of `decree`. Over 64 are read in pages, so an account may be shown as of a later decree. */
export interface AccountList extends Pick<AccountChanged, 'decree' | 'unanswered'> {
  /** The accounts, sorted by name. */
  readonly accounts: readonly ListedAccount[]
}

/** Options of `finishRotation`. */
export interface FinishRotationOptions extends CallOptions {
  /** Revokes the older secret even if clients use it. Default false. */
  readonly force?: boolean | undefined
  /**
   * Revokes the older secret only if no priest has seen it used for this many ms. Every priest must answer, and must
   * have been running for that long since the rotation began. Without this option, only clients that are connected
   * right now prevent the revocation.
   */
  readonly unusedForMs?: number | undefined
}

/**
 * Manages accounts, which grant, throttle and revoke the access of services (docs/operations/TEAMS.md). Each call needs
 * a majority. All methods but `access` also ask every priest for its clients and the names in its rights file. That
 * takes up to 2 s while a priest is absent.
 *
 * Once a call has revoked access, no later call can use that access to write, renew a lease or read linearizably. A
 * priest that lags may still serve it data from before the revocation.
 *
 * Calls reject like `put`, and also with:
 * - `FORBIDDEN` without the main secret. The right `operate` allows `list`, and a `set` of only `rate` and `bandwidth`.
 * - `USAGE` without any secret, or on a priest embedded in the same program.
 * - `BAD_REQUEST` for an unknown name, or for out-of-range settings.
 */
export interface Accounts {
  /**
   * Adds an account, whose URL works immediately. A parliament can have up to 4,096.
   * @throws ParliamentError `BAD_REQUEST` if the name is taken
   */
  add(name: string, settings: AccountSettings, options?: CallOptions): Promise<AccountChanged & AccountAccess>
  /**
   * Replaces the given settings. That revokes the rights that the account no longer has.
   * @returns `isNarrowed` is true if any right was revoked, and `lost` lists those rights
   */
  set(
    name: string,
    settings: AccountSettings,
    options?: CallOptions,
  ): Promise<
    AccountChanged & {
      readonly isNarrowed: boolean
      readonly lost?: Pick<Account, 'read' | 'write' | 'backup' | 'operate'>
    }
  >
  /**
   * Starts a rotation by giving the account a second secret. Until `finishRotation`, repeated calls return that same
   * secret.
   * @returns `wasRotating` is true if an earlier call created the secret
   */
  rotate(
    name: string,
    options?: CallOptions,
  ): Promise<AccountChanged & AccountAccess & { readonly wasRotating: boolean }>
  /**
   * Revokes the account's older secret.
   * @returns `olderSecretUses` lists programs that have used the older secret and may still have it; empty with `force`
   * @throws ParliamentError `BAD_REQUEST` if the account has only one secret, or if the older one is used by a
   * connected client or is not known to have been unused for `unusedForMs`
   */
  finishRotation(
    name: string,
    options?: FinishRotationOptions,
  ): Promise<AccountChanged & Pick<ListedAccount, 'olderSecretUses'>>
  /** Removes an account, and revokes its secrets. Its keys remain, and its leases expire. */
  remove(name: string, options?: CallOptions): Promise<AccountChanged>
  /** Lists all accounts, with their quotas and the clients that use their secrets. */
  list(options?: CallOptions): Promise<AccountList>
  /** Returns an account's newest URL and secret. */
  access(name: string, options?: CallOptions): Promise<AccountAccess>
}
