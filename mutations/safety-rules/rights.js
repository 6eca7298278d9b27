const RIGHTS_TEST = 'packages/citizen/test/accounts/rights.heavy.test.ts'
const ACCOUNTS_TEST = 'packages/citizen/test/accounts/accounts.heavy.test.ts'
const OPERATORS_TEST = 'packages/citizen/test/accounts/operators.heavy.test.ts'
const TEAMS_TEST = 'packages/law/test/executor/teams.test.ts'
const HTTP_TEST = 'packages/http/test/accounts.heavy.test.ts'

/** @type {readonly import('./entries.js').SafetyRule[]} */
export const RIGHTS = [
  {
    name: 'first-key-only',
    edit: [
      'packages/priest/src/rights/rules.ts',
      'rowOf(read).accesses(read))',
      '[...rowOf(read).accesses(read)].slice(0, 1))',
    ],
    test: [RIGHTS_TEST, 'nothing of a refused transaction is carried out'],
  },
  {
    name: 'hello-to-stranger',
    edit: ['packages/messenger/src/secret/verify-outgoing.ts', " || !connection.remote.startsWith('wss:')", ''],
    test: ['packages/messenger/test/secret/first-frame.test.ts', 'has not proved the secret gets no first frame'],
  },
  {
    name: 'team-as-priest',
    edit: [
      'packages/messenger/src/secret/verify-incoming.ts',
      'secret.name === null || door.onNamedConnection !== undefined',
      'true',
    ],
    also: [
      [
        'packages/messenger/src/secret/verify-incoming.ts',
        'if (secret.name === null) door',
        'if (secret.name === null || !door.onNamedConnection) door',
      ],
    ],
    test: ['packages/messenger/test/secret/keyring.test.ts', 'a named one opens only a door that asks for names'],
  },
  {
    name: 'foreign-session',
    edit: ['packages/law/src/executor/sessions.ts', ' || session.owner !== owner', ''],
    test: [RIGHTS_TEST, 'the session of one entry has ended for another'],
  },
  {
    name: 'foreign-lease',
    edit: ['packages/law/src/key-value/key-value-law.ts', 'if (foreign !== null) return foreign', ''],
    test: [RIGHTS_TEST, 'another entry can neither end a lease'],
  },
  {
    name: 'unrevoked-narrowing',
    edit: ['packages/law/src/executor/accounts.ts', ' || narrows(before, rights) ?', ' ?'],
    test: [ACCOUNTS_TEST, 'through a priest that does not know of it'],
  },
  {
    name: 'unrevoked-power',
    edit: ['packages/law/src/executor/accounts.ts', ' + Object.keys(powers).length > 0', ' > 0'],
    test: [OPERATORS_TEST, 'a right that is taken away ends at once'],
  },
  {
    name: 'operator-grants',
    edit: ['packages/priest/src/rights/rules.ts', 'return limitsIn(request.change)', 'return request.change'],
    test: [OPERATORS_TEST, 'sends no other change of an account than its limits'],
  },
  {
    name: 'operator-stays',
    edit: ['packages/law/src/executor/accounts.ts', 'before?.termsAt)', 'before?.changedAt)'],
    test: [OPERATORS_TEST, 'keeps setting its own limit does not hold up'],
  },
  {
    name: 'late-grant',
    edit: ['packages/law/src/executor/accounts.ts', 'if (after < conflictAt) return null', ''],
    test: ['packages/law/test/executor/accounts.test.ts', 'a change that passes late undoes no other one'],
  },
  {
    name: 'revoked-write',
    edit: [
      'packages/law/src/executor/law-executor.ts',
      "if (!this.accounts.admits(envelope.stamp)) return { kind: 'stale' }",
      '',
    ],
    also: [
      [
        'packages/priest/src/rights/account-limits.ts',
        'if (account === undefined) return staleStamp()',
        'if (account === undefined) return null',
      ],
    ],
    test: [ACCOUNTS_TEST, 'through a priest that does not know of it'],
  },
  {
    name: 'borrowed-stamp',
    edit: ['packages/priest/src/requests/request-table.ts', 'byOwner.get(request.stamp ?? ', 'byOwner.get('],
    also: [['packages/priest/src/requests/request-table.ts', 'byOwner.set(request.stamp ?? ', 'byOwner.set(']],
    test: [ACCOUNTS_TEST, 'lets no write of the old secret travel with one of the new'],
  },
  {
    name: 'revoked-read',
    edit: [
      'packages/priest/src/requests/reads.ts',
      'request.stamp === undefined || this.options.law.accounts.admits(request.stamp)',
      'true',
    ],
    test: [ACCOUNTS_TEST, 'through a priest that does not know of it'],
  },
  {
    name: 'forbidden-renewal',
    edit: ['packages/priest/src/store/lease-rights.ts', 'if (forbidden.size === 0) return null', 'return null'],
    test: [ACCOUNTS_TEST, 'a narrowing ends the leases that have something outside'],
  },
  {
    name: 'inherited-session',
    edit: ['packages/law/src/executor/law-executor.ts', 'this.sessions.endAllOf(name)', ''],
    test: [TEAMS_TEST, 'from an old session'],
  },
  {
    name: 'inherited-lease',
    edit: ['packages/law/src/key-value/key-value-law.ts', 'this.leases.orphan(account)', ''],
    test: [ACCOUNTS_TEST, 'the holder of a removed account is told before its lock is free'],
  },
  {
    name: 'inherited-record',
    edit: ['packages/law/src/key-value/key-value-law.ts', 'this.records.dropAllOf(account)', ''],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'a new account gets no replay of a removed one'],
  },
  {
    name: 'release-in-lost-prefix',
    edit: ['packages/law/src/key-value/key-value-law.ts', ' && !this.releasesBeyond(operation, writable)', ''],
    test: [TEAMS_TEST, 'releases something in a lost prefix'],
  },
  {
    name: 'replayed-secret',
    edit: ['packages/priest/src/member.ts', 'this.isRefilling ? Accounts.NONE : ', ''],
    test: [ACCOUNTS_TEST, 'a priest that refills a new disk admits no revoked secret'],
  },
  {
    name: 'revoked-watch',
    edit: [
      'packages/priest/src/requests/citizens-door.ts',
      'else if (now !== rights) citizen',
      'else if (false) citizen',
    ],
    also: [['packages/messenger/src/secret/account-secrets.ts', 'for (const secret of revoked) secret.revoke()', '']],
    test: [ACCOUNTS_TEST, 'a watch gets no later change when its priest'],
  },
  {
    name: 'shared-http-client',
    edit: ['packages/http/src/door.ts', 'const key = secret?.version ?? entry', 'const key = entry'],
    test: [HTTP_TEST, 'the write of an old token is not repeated'],
  },
  {
    name: 'relay-past-revocation',
    edit: ['packages/http/src/relays.ts', 'decree > this.host.applied()', 'false'],
    test: [HTTP_TEST, 'is not relayed to a watch'],
  },
  {
    name: 'deleted-secret-works',
    edit: ['packages/parliament/src/reloading/reread.ts', 'return polls >= POLLS_UNTIL_GONE', 'return false'],
    test: ['packages/parliament/test/secret-files.test.ts', 'takes its access away at the third poll'],
  },
  {
    name: 'revived-secret',
    edit: ['packages/god/src/backup/write-island.ts', 'secrets === undefined && !old.isComplete', 'false'],
    test: ['packages/god/test/backup/replaced.heavy.test.ts', 'does not come back unasked'],
  },
]
