import type { Command } from './define-command.ts'
import type { Settings } from './input/settings.ts'

/** An entry of the command table. Its module is loaded on demand, since loading all commands takes half a second. */
export interface Entry {
  readonly usage: string
  readonly describe: string
  /** Examples shown in the help of the command's group. */
  readonly examples?: Command['examples']
  /** For a group: the subcommand that runs if none is given. */
  readonly byDefault?: string
  /** Loads the command, or the subcommands of a group, such as `decree put` and `decree delete`. */
  readonly load: () => Promise<Command | readonly Command[]>
}

export const commandName = ({ usage }: Pick<Entry, 'usage'>): string => usage.split(' ')[0] ?? ''

/** The headings of the help, in their order. */
export const HELP_SECTIONS = {
  everyday: 'Everyday commands',
  operating: 'Deploy and operate',
  inside: 'Look inside Paxos',
  keys: 'More about keys and locks',
  repairs: 'Maintain and recover',
  tools: 'Set up curl and your shell',
  law: 'Use your own state machine (law)',
  paxos: 'Try out failures',
  parts: 'Run without a charter',
} as const

/** The sections of a plain `parliament --help`, which must fit on one screen. `--all` adds the others. */
export const USUAL_SECTIONS: readonly (keyof typeof HELP_SECTIONS)[] = ['everyday', 'operating', 'inside']

interface Row extends Entry {
  readonly section: keyof typeof HELP_SECTIONS
  /** The command's names in other tools. They are not aliases, and only feed the "did you mean" hint. */
  readonly otherNames?: readonly string[]
}

export const COMMANDS: readonly Row[] = [
  {
    usage: 'up',
    describe: 'start a parliament on this machine',
    section: 'everyday',
    otherNames: ['start', 'run'],
    load: async () => (await import('./commands/up.ts')).up,
  },
  {
    usage: 'down',
    describe: 'stop the parliament that "up" started',
    section: 'everyday',
    otherNames: ['stop', 'shutdown', 'kill', 'quit', 'exit'],
    load: async () => (await import('./commands/down.ts')).down,
  },
  {
    usage: 'init <host...>',
    describe: 'write the charter of a parliament on several machines',
    section: 'operating',
    load: async () => (await import('./commands/init.ts')).init,
  },
  {
    usage: 'founders <host...>',
    describe: 'name other priests in a charter',
    section: 'repairs',
    load: async () => (await import('./commands/founders.ts')).founders,
  },
  {
    usage: 'authority',
    describe: 'write a new certificate authority (CA) into a charter',
    section: 'repairs',
    load: async () => (await import('./commands/authority.ts')).authority,
  },
  {
    usage: 'serve',
    describe: 'run a priest of a charter',
    section: 'operating',
    load: async () => (await import('./commands/serve.ts')).serve,
  },
  {
    usage: 'found',
    describe: 'found the parliament of a charter, once',
    section: 'operating',
    load: async () => (await import('./commands/found.ts')).found,
  },
  {
    usage: 'god',
    describe: 'found a parliament of priests that are started elsewhere',
    section: 'parts',
    load: async () => (await import('./commands/god.ts')).god,
  },
  {
    usage: 'priest',
    describe: 'run one priest',
    section: 'parts',
    load: async () => (await import('./commands/priest.ts')).priest,
  },
  {
    usage: 'get <key>',
    describe: 'print the value of a key',
    section: 'everyday',
    otherNames: ['read', 'show', 'cat', 'fetch', 'value'],
    load: async () => (await import('./commands/get-and-put.ts')).get,
  },
  {
    usage: 'put <key> <value>',
    describe: 'write a value',
    section: 'everyday',
    otherNames: ['set', 'write', 'store', 'save', 'add', 'create', 'insert'],
    load: async () => (await import('./commands/get-and-put.ts')).put,
  },
  {
    usage: 'delete <key>',
    describe: 'delete a key, or all keys with a prefix',
    section: 'everyday',
    otherNames: ['del', 'rm', 'remove', 'unset', 'erase'],
    load: async () => (await import('./commands/get-and-put.ts')).remove,
  },
  {
    usage: 'cas <key> <new>',
    describe: 'write a value if a condition holds',
    section: 'keys',
    otherNames: ['swap', 'update', 'compare-and-set', 'compare-and-swap', 'setnx'],
    load: async () => (await import('./commands/get-and-put.ts')).cas,
  },
  {
    usage: 'increment <key>',
    describe: 'add to a whole number, and print the sum',
    section: 'keys',
    otherNames: ['incr', 'incrby', 'inc', 'decr', 'decrement', 'count'],
    load: async () => (await import('./commands/get-and-put.ts')).increment,
  },
  {
    usage: 'decree',
    describe: 'run a transaction, or set a memory limit',
    section: 'keys',
    load: async () => (await import('./commands/decree.ts')).decrees,
  },
  {
    usage: 'inquire <key>',
    describe: 'like get, but also say how recent the value is',
    section: 'keys',
    load: async () => (await import('./commands/inquire.ts')).inquire,
  },
  {
    usage: 'call <command> [argument...]',
    describe: 'carry out a command of a law of your own',
    section: 'law',
    load: async () => (await import('./commands/call-and-ask.ts')).call,
  },
  {
    usage: 'ask <question> [argument...]',
    describe: 'ask a law of your own',
    section: 'law',
    load: async () => (await import('./commands/call-and-ask.ts')).ask,
  },
  {
    usage: 'law',
    describe: 'pause and resume a law of your own, in order to edit it',
    section: 'law',
    load: async () => (await import('./commands/law.ts')).lawCommands,
  },
  {
    usage: 'list [prefix]',
    describe: 'print keys and their values, all as of one decree',
    section: 'everyday',
    otherNames: ['ls', 'keys', 'scan', 'range'],
    load: async () => (await import('./commands/list.ts')).list,
  },
  {
    usage: 'import [file]',
    describe: 'load keys from YAML, JSON, an env file, etcd or Consul',
    section: 'everyday',
    otherNames: ['load'],
    load: async () => (await import('./commands/import.ts')).importKeys,
  },
  {
    usage: 'watch <key>',
    describe: 'print each change of a key, or run a command for it',
    section: 'everyday',
    otherNames: ['follow', 'subscribe', 'on'],
    load: async () => (await import('./commands/watch.ts')).watch,
  },
  {
    usage: 'lock <name>',
    describe: 'run a command while holding a lock',
    section: 'everyday',
    otherNames: ['flock', 'mutex', 'semaphore', 'elect'],
    load: async () => (await import('./commands/lock.ts')).lock,
  },
  {
    usage: 'locks [prefix]',
    describe: 'print who holds each lock and who waits for it',
    section: 'everyday',
    load: async () => (await import('./commands/locks.ts')).locks,
  },
  {
    usage: 'unlock <name>',
    describe: 'take a lock from a holder that is gone',
    section: 'keys',
    otherNames: ['release', 'free', 'break'],
    load: async () => (await import('./commands/locks.ts')).unlock,
  },
  {
    usage: 'url',
    describe: 'print the URL with which programs connect',
    section: 'operating',
    load: async () => (await import('./commands/url.ts')).url,
  },
  {
    usage: 'token',
    describe: 'print the token for requests over HTTP',
    section: 'tools',
    load: async () => (await import('./commands/token.ts')).token,
  },
  {
    usage: 'account',
    describe: 'give a service access, slow it down or shut it out',
    section: 'operating',
    otherNames: ['accounts', 'user', 'users', 'role', 'auth', 'acl', 'grant', 'revoke'],
    byDefault: 'list',
    load: async () => (await import('./commands/account.ts')).accountCommands,
  },
  {
    usage: 'console',
    describe: 'serve the web console on this machine',
    section: 'operating',
    load: async () => (await import('./commands/console.ts')).webConsole,
  },
  {
    usage: 'chamber',
    describe: 'like console, but print a link to the one that god serves',
    section: 'parts',
    load: async () => (await import('./commands/chamber.ts')).chamber,
  },
  {
    usage: 'status',
    describe: 'show the role, president and progress of each priest',
    section: 'operating',
    otherNames: ['info', 'members', 'member', 'nodes', 'ps', 'leader', 'president'],
    load: async () => (await import('./commands/status.ts')).status,
  },
  {
    usage: 'health',
    describe: 'check whether writes work, and name any problems',
    section: 'operating',
    otherNames: ['ping', 'ready', 'healthcheck'],
    load: async () => (await import('./commands/health.ts')).health,
  },
  {
    usage: 'clients',
    describe: 'show which programs use the priests, the busiest first',
    section: 'operating',
    otherNames: ['who', 'top', 'connections', 'sessions', 'citizens'],
    load: async () => (await import('./commands/clients.ts')).clients,
  },
  {
    usage: 'roll',
    describe: 'show, add, remove or replace the legislators',
    section: 'operating',
    byDefault: 'show',
    load: async () => (await import('./commands/roll.ts')).rollCommands,
  },
  {
    usage: 'charter',
    describe: 'check that every priest has loaded the charter',
    section: 'operating',
    load: async () => (await import('./commands/charter.ts')).charter,
  },
  {
    usage: 'preside <name>',
    describe: 'make a priest the president',
    section: 'repairs',
    load: async () => (await import('./commands/roll.ts')).preside,
  },
  {
    usage: 'absent <name>',
    describe: 'cut a priest off from other priests and from citizens',
    section: 'paxos',
    load: async () => (await import('./commands/absent-and-present.ts')).absent,
  },
  {
    usage: 'present <name>',
    describe: 'let an absent priest back in',
    section: 'paxos',
    load: async () => (await import('./commands/absent-and-present.ts')).present,
  },
  {
    usage: 'logs [name]',
    describe: "print the priests' logs, readable on a terminal",
    section: 'operating',
    otherNames: ['tail', 'journal'],
    load: async () => (await import('./commands/logs.ts')).logs,
  },
  {
    usage: 'ledger <folder>',
    describe: "print a priest's ledger; the priest may be running",
    section: 'inside',
    otherNames: ['dump'],
    load: async () => (await import('./commands/ledger.ts')).ledger,
  },
  {
    usage: 'messagebook <folder>',
    describe: 'print the messages that a priest has received and sent',
    section: 'inside',
    load: async () => (await import('./commands/messagebook.ts')).messagebook,
  },
  {
    usage: 'audit <folder>',
    describe: 'check that ledgers and messagebooks obey the rules of Paxos',
    section: 'inside',
    otherNames: ['check', 'verify', 'fsck'],
    load: async () => (await import('./commands/audit.ts')).audit,
  },
  {
    usage: 'history [folder] <key>',
    describe: 'print who changed a key, when, and to what',
    section: 'everyday',
    load: async () => (await import('./commands/history-and-export.ts')).history,
  },
  {
    usage: 'undo <key>',
    describe: 'put keys back to what they were before a mistake',
    section: 'everyday',
    load: async () => (await import('./commands/undo.ts')).undo,
  },
  {
    usage: 'export [source] [prefix]',
    describe: 'print keys as they were before a decree, or in a backup',
    section: 'keys',
    load: async () => (await import('./commands/history-and-export.ts')).exportKeys,
  },
  {
    usage: 'backup',
    describe: 'write the whole state to a file, for restore',
    section: 'operating',
    otherNames: ['snapshot'],
    load: async () => (await import('./commands/backup.ts')).backup,
  },
  {
    usage: 'restore <file>',
    describe: 'found a new parliament from a backup',
    section: 'operating',
    load: async () => (await import('./commands/restore.ts')).restore,
  },
  {
    usage: 'refound <folder...>',
    describe: 'found a new parliament from the surviving ledgers',
    section: 'repairs',
    load: async () => (await import('./commands/refound.ts')).refound,
  },
  {
    usage: 'adopt <restored>',
    describe: "put a restored ledger in the place of this machine's",
    section: 'repairs',
    load: async () => (await import('./commands/adopt.ts')).adopt,
  },
  {
    usage: 'citizen',
    describe: 'run a demo client that keeps writing and taking a lock',
    section: 'paxos',
    load: async () => (await import('./commands/citizen.ts')).citizen,
  },
  {
    usage: 'simulate',
    describe: 'test parliaments on a simulated network, clock and disk',
    section: 'paxos',
    load: async () => (await import('./commands/simulate.ts')).simulate,
  },
  {
    usage: 'synod',
    describe: "act out the paper's Synod, told step by step",
    section: 'inside',
    load: async () => (await import('./commands/synod.ts')).synod,
  },
  {
    usage: 'completion',
    describe: 'print a script for the completion of bash or zsh',
    section: 'tools',
    load: async () => (await import('./commands/completion.ts')).completion,
  },
]

/**
 * Finds the `names` that no command declares in its settings. Further commands are loaded only until every name is
 * found, so usually none are.
 * @param own the settings of the running command
 * @param namesOf extracts the names that settings declare, such as their environment variables
 * @returns `unknown`, the names that no command declares; if there are any, `known` has all declared names
 */
export async function undeclared(
  names: readonly string[],
  own: Settings,
  namesOf: (settings: Settings) => readonly string[],
): Promise<{ readonly unknown: readonly string[]; readonly known: readonly string[] }> {
  const known = new Set(namesOf(own))
  for (const { load } of COMMANDS) {
    if (names.every((name) => known.has(name))) break
    for (const { settings } of [await load()].flat()) for (const name of namesOf(settings)) known.add(name)
  }
  return { unknown: names.filter((name) => !known.has(name)), known: [...known] }
}

/** Like `otherNames`, for "did you mean" hints that need a subcommand or a flag. */
const OTHER_FORMS: Readonly<Record<string, readonly string[]>> = {
  'decree transact': ['transact', 'txn', 'multi'],
  'decree propose': ['propose', 'apply', 'exec'],
  'inquire --raw': ['query'],
  'decree limit 16MiB --prefix PREFIX': ['quota', 'quotas'],
  '--version': ['version'],
}

/** Returns the command that other tools call `word`, such as `put` for `set`. */
export function nameOfOther(word: string): string | undefined {
  const row = COMMANDS.find(({ otherNames }) => otherNames?.includes(word))
  return row ? commandName(row) : Object.entries(OTHER_FORMS).find(([, others]) => others.includes(word))?.[0]
}
