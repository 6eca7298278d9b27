import type { Command } from './define-command.js'
import type { Settings } from './settings/settings.js'

/** A command in the list. Its module is loaded only when it is called, since loading all takes half a second. */
export interface Entry {
  readonly usage: string
  readonly describe: string
  /** For the help of the group that the command is in. */
  readonly examples?: Command['examples']
  /** The command of a group that runs if none is named. */
  readonly byDefault?: string
  /** Several commands are those of a group, such as `decree put` and `decree delete`. */
  readonly load: () => Promise<Command | readonly Command[]>
}

/** The name of a command, which begins its usage. */
export const commandName = ({ usage }: Pick<Entry, 'usage'>): string => usage.split(' ')[0] ?? ''

export const COMMANDS: readonly Entry[] = [
  {
    usage: 'up',
    describe: 'start a parliament on this machine',
    load: async () => (await import('./commands/up.js')).up,
  },
  {
    usage: 'down',
    describe: 'stop the parliament that "up" started',
    load: async () => (await import('./commands/down.js')).down,
  },
  {
    usage: 'init <host...>',
    describe: 'write the charter of a parliament on several machines',
    load: async () => (await import('./commands/init.js')).init,
  },
  {
    usage: 'authority',
    describe: 'write a new certificate authority (CA) into a charter',
    load: async () => (await import('./commands/authority.js')).authority,
  },
  {
    usage: 'serve',
    describe: 'run a priest of a charter',
    load: async () => (await import('./commands/serve.js')).serve,
  },
  {
    usage: 'found',
    describe: 'found the parliament of a charter, once',
    load: async () => (await import('./commands/found.js')).found,
  },
  {
    usage: 'god',
    describe: 'found a parliament of priests that are started elsewhere',
    load: async () => (await import('./commands/god.js')).god,
  },
  {
    usage: 'priest',
    describe: 'run one priest',
    load: async () => (await import('./commands/priest.js')).priest,
  },
  {
    usage: 'get <key>',
    describe: 'print the value of a key',
    load: async () => (await import('./commands/get-and-put.js')).get,
  },
  {
    usage: 'put <key> <value>',
    describe: 'write a value',
    load: async () => (await import('./commands/get-and-put.js')).put,
  },
  {
    usage: 'delete <key>',
    describe: 'delete a key, or all keys with a prefix',
    load: async () => (await import('./commands/get-and-put.js')).remove,
  },
  {
    usage: 'cas <key> <new>',
    describe: 'write a value if a condition holds',
    load: async () => (await import('./commands/get-and-put.js')).cas,
  },
  {
    usage: 'increment <key>',
    describe: 'add to a whole number, and print the sum',
    load: async () => (await import('./commands/get-and-put.js')).increment,
  },
  {
    usage: 'decree',
    describe: 'run a transaction, set a memory limit, or make another write',
    load: async () => (await import('./commands/decree.js')).decrees,
  },
  {
    usage: 'inquire <key>',
    describe: 'read the value of a key, and say how recent it is',
    load: async () => (await import('./commands/inquire.js')).inquire,
  },
  {
    usage: 'call <command> [argument...]',
    describe: 'carry out a command of a law of your own',
    load: async () => (await import('./commands/call-and-ask.js')).call,
  },
  {
    usage: 'ask <question> [argument...]',
    describe: 'ask a law of your own',
    load: async () => (await import('./commands/call-and-ask.js')).ask,
  },
  {
    usage: 'law',
    describe: 'pause and resume a law of your own, in order to edit it',
    load: async () => (await import('./commands/law.js')).lawCommands,
  },
  {
    usage: 'list [prefix]',
    describe: 'print keys and their values, all as of one decree',
    load: async () => (await import('./commands/list.js')).list,
  },
  {
    usage: 'import [file]',
    describe: 'load keys from YAML, JSON, an env file, etcd or Consul',
    load: async () => (await import('./commands/import.js')).importKeys,
  },
  {
    usage: 'watch <key>',
    describe: 'print each change of a key, or run a command for it',
    load: async () => (await import('./commands/watch.js')).watch,
  },
  {
    usage: 'lock <name>',
    describe: 'run a command while holding a lock, or show who holds it',
    load: async () => (await import('./commands/lock.js')).lock,
  },
  {
    usage: 'locks [prefix]',
    describe: 'print who holds each lock and who waits for it',
    load: async () => (await import('./commands/locks.js')).locks,
  },
  {
    usage: 'unlock <name>',
    describe: 'take a lock from a holder that is gone',
    load: async () => (await import('./commands/locks.js')).unlock,
  },
  {
    usage: 'url',
    describe: 'print the URL with which programs connect',
    load: async () => (await import('./commands/url.js')).url,
  },
  {
    usage: 'token',
    describe: 'print the token for requests over HTTP',
    load: async () => (await import('./commands/token.js')).token,
  },
  {
    usage: 'account',
    describe: 'give a service access, slow it down or shut it out',
    byDefault: 'list',
    load: async () => (await import('./commands/account.js')).accountCommands,
  },
  {
    usage: 'console',
    describe: 'serve the web console on this machine',
    load: async () => (await import('./commands/console.js')).webConsole,
  },
  {
    usage: 'chamber',
    describe: 'print a link that opens the chamber page',
    load: async () => (await import('./commands/chamber.js')).chamber,
  },
  {
    usage: 'status',
    describe: 'show the role, president and progress of each priest',
    load: async () => (await import('./commands/status.js')).status,
  },
  {
    usage: 'health',
    describe: 'check whether writes work, and name any problems',
    load: async () => (await import('./commands/health.js')).health,
  },
  {
    usage: 'clients',
    describe: 'show which programs use the priests, the busiest first',
    load: async () => (await import('./commands/clients.js')).clients,
  },
  {
    usage: 'roll',
    describe: 'show, add, remove or replace the voting priests',
    byDefault: 'show',
    load: async () => (await import('./commands/roll.js')).rollCommands,
  },
  {
    usage: 'preside <name>',
    describe: 'make a priest the president',
    load: async () => (await import('./commands/roll.js')).preside,
  },
  {
    usage: 'absent <name>',
    describe: 'cut a priest off from other priests and from citizens',
    load: async () => (await import('./commands/absent-and-present.js')).absent,
  },
  {
    usage: 'present <name>',
    describe: 'let an absent priest back in',
    load: async () => (await import('./commands/absent-and-present.js')).present,
  },
  {
    usage: 'logs [name]',
    describe: "print the priests' logs, readable on a terminal",
    load: async () => (await import('./commands/logs.js')).logs,
  },
  {
    usage: 'ledger <folder>',
    describe: "print a priest's ledger; the priest may be running",
    load: async () => (await import('./commands/ledger.js')).ledger,
  },
  {
    usage: 'messagebook <folder>',
    describe: 'print the messages that a priest has received and sent',
    load: async () => (await import('./commands/messagebook.js')).messagebook,
  },
  {
    usage: 'audit <folder>',
    describe: 'check that ledgers and messagebooks obey the rules of Paxos',
    load: async () => (await import('./commands/audit.js')).audit,
  },
  {
    usage: 'history [folder] <key>',
    describe: 'print who changed a key, when, and to what',
    load: async () => (await import('./commands/history-and-export.js')).history,
  },
  {
    usage: 'undo <key>',
    describe: 'put keys back to what they were before a mistake',
    load: async () => (await import('./commands/undo.js')).undo,
  },
  {
    usage: 'export [source] [prefix]',
    describe: 'print keys as they were before a decree, or in a backup',
    load: async () => (await import('./commands/history-and-export.js')).exportKeys,
  },
  {
    usage: 'backup',
    describe: 'write the whole state to a file, for restore',
    load: async () => (await import('./commands/backup.js')).backup,
  },
  {
    usage: 'restore <file>',
    describe: 'found a new parliament from a backup',
    load: async () => (await import('./commands/restore.js')).restore,
  },
  {
    usage: 'refound <folder...>',
    describe: 'found a new parliament from the surviving ledgers',
    load: async () => (await import('./commands/refound.js')).refound,
  },
  {
    usage: 'adopt <restored>',
    describe: "put a restored ledger in the place of this machine's",
    load: async () => (await import('./commands/adopt.js')).adopt,
  },
  {
    usage: 'citizen',
    describe: 'run a demo client that keeps writing and taking a lock',
    load: async () => (await import('./commands/citizen.js')).citizen,
  },
  {
    usage: 'simulate',
    describe: 'test parliaments on a simulated network, clock and disk',
    load: async () => (await import('./commands/simulate.js')).simulate,
  },
  {
    usage: 'synod',
    describe: "act out the paper's Synod, told step by step",
    load: async () => (await import('./commands/synod.js')).synod,
  },
  {
    usage: 'completion',
    describe: 'print a script for the completion of bash or zsh',
    load: async () => (await import('./commands/completion.js')).completion,
  },
]

/** The sections of `parliament --help`, with the everyday commands first. */
export const HELP_SECTIONS: Readonly<Record<string, readonly string[]>> = {
  'Everyday commands': ['up', 'down', 'get', 'put', 'delete', 'list', 'watch', 'lock', 'status', 'health'],
  'More about keys and locks': ['cas', 'increment', 'decree', 'inquire', 'locks', 'unlock'],
  'Connect a program or a browser': ['url', 'account', 'token', 'console', 'chamber'],
  'Run on several machines': ['init', 'serve', 'found', 'roll', 'preside', 'authority'],
  'Back up and recover': ['undo', 'backup', 'restore', 'refound', 'adopt', 'export', 'import'],
  'Find out what happened': ['clients', 'logs', 'history', 'ledger', 'messagebook', 'audit'],
  'Use your own state machine (law)': ['call', 'ask', 'law'],
  'Try out Paxos and failures': ['synod', 'simulate', 'citizen', 'absent', 'present'],
  'Run without a charter': ['god', 'priest'],
  'Set up your shell': ['completion'],
}

/**
 * Looks for names in the settings of all commands. It loads only as many commands as that takes, and usually none.
 * @param own the settings of the command that runs
 * @param namesOf the names that settings declare, such as their variables
 * @returns the names that no command declares; if there are any, `known` has all that are declared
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

/** What other stores and tools call these commands. */
const OTHER_NAMES: Readonly<Record<string, readonly string[]>> = {
  get: ['read', 'show', 'cat', 'fetch', 'value'],
  put: ['set', 'write', 'store', 'save', 'add', 'create', 'insert'],
  delete: ['del', 'rm', 'remove', 'unset', 'erase'],
  cas: ['swap', 'update', 'compare-and-set', 'compare-and-swap', 'setnx'],
  increment: ['incr', 'incrby', 'inc', 'decr', 'decrement', 'count'],
  'decree transact': ['transact', 'txn', 'multi'],
  lock: ['flock', 'mutex', 'semaphore', 'elect'],
  unlock: ['release', 'free', 'break'],
  backup: ['snapshot'],
  import: ['load'],
  'decree propose': ['propose', 'apply', 'exec'],
  'inquire --raw': ['query'],
  list: ['ls', 'keys', 'scan', 'range'],
  watch: ['follow', 'subscribe', 'on'],
  ledger: ['dump'],
  up: ['start', 'run'],
  down: ['stop', 'shutdown', 'kill', 'quit', 'exit'],
  health: ['ping', 'ready', 'healthcheck'],
  status: ['info', 'members', 'member', 'nodes', 'ps', 'leader', 'president'],
  clients: ['who', 'top', 'connections', 'sessions', 'citizens'],
  account: ['accounts', 'user', 'users', 'role', 'auth', 'acl', 'grant', 'revoke'],
  'decree limit 16MiB --prefix PREFIX': ['quota', 'quotas'],
  logs: ['tail', 'journal'],
  audit: ['check', 'verify', 'fsck'],
  '--version': ['version'],
}

/** The command that goes by another name elsewhere. */
export const nameOfOther = (word: string): string | undefined =>
  Object.entries(OTHER_NAMES).find(([, others]) => others.includes(word))?.[0]
