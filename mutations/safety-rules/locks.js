import { pastFault } from './entries.js'

const RENEWER = 'packages/citizen/src/locks/lease-renewer.ts'
const ACQUISITION = 'packages/citizen/src/locks/acquisition.ts'
const ACQUISITION_TEST = 'packages/citizen/test/locks/acquisition.heavy.test.ts'
const KEEPER = 'packages/priest/src/store/lease-keeper.ts'
const KEEPER_TEST = 'packages/priest/test/store/lease-keeper.test.ts'
const LEASES_TEST = 'packages/priest/test/store/leases.heavy.test.ts'
const LOCKS_TEST = 'packages/citizen/test/locks/locks.test.ts'
const LAW_LOCKS = 'packages/law/src/key-value/locks.ts'

/** @type {readonly import('./entries.js').SafetyRule[]} */
export const LOCKS = [
  {
    name: 'lease-counted-from-answer',
    edit: [RENEWER, 'lease.renewedAt = sentAt', 'lease.renewedAt = momentOf(this.#clock)'],
    test: [LOCKS_TEST, 'the answer to its last renewal was slow'],
  },
  {
    name: 'acquired-lock-counted-from-answer',
    edit: [ACQUISITION, 'new KeptLease(id, ttl, sentAt,', 'new KeptLease(id, ttl, momentOf(calls.clock),'],
    test: [ACQUISITION_TEST, 'however late its answer was'],
  },
  {
    name: 'answer-of-other-renewal',
    edit: ['packages/priest/src/requests/merged-renewals.ts', 'at += count', 'at += 1'],
    test: ['packages/priest/test/requests/merged-renewals.test.ts', 'the answer for its own leases'],
  },
  {
    name: 'unconfirmed-renewal',
    edit: [
      'packages/priest/src/requests/reads.ts',
      'else tags.push(',
      'else if (effect) this.confirmed(this.open.tag(request, now), this.options.law.number)\nelse tags.push(',
    ],
    test: [LEASES_TEST, 'a president that is cut off renews nothing'],
  },
  {
    name: 'ttl-kept-across-ballots',
    edit: [KEEPER, 'this.underWay = null\n    this.forgetLeases()', 'this.underWay = null'],
    also: [[KEEPER, 'this.leases.renewAll(this.time.now())', '']],
    test: [KEEPER_TEST, 'gives each lease its whole TTL again'],
  },
  {
    name: 'deposed-expiry',
    edit: ['packages/law/src/executor/law-executor.ts', 'const ended = presides ?', 'const ended = true ?'],
    test: [LEASES_TEST, 'the end of a lease that a failed president has proposed'],
  },
  {
    name: 'renewal-beside-expiry',
    edit: [KEEPER, 'return underWay === null || !leases.some((lease) => underWay.leases.has(lease))', 'return true'],
    test: [KEEPER_TEST, 'while the end of a lease is under way'],
  },
  {
    name: 'callers-share-a-lease',
    edit: ['packages/citizen/src/locks/locks.ts', ' && !this.names.has(name)', ''],
    test: [LOCKS_TEST, 'keeps out a second caller of the same citizen'],
  },
  {
    name: 'earlier-grant-believed',
    edit: [
      'packages/citizen/src/locks/held-lock.ts',
      'if (token > this.queuedIn) this.grant(token)',
      'this.grant(token)',
    ],
    test: [LOCKS_TEST, 'a late report of its earlier hold'],
  },
  pastFault('nested-release'),
  {
    name: 'shutdown-frees-busy-lock',
    edit: ['packages/citizen/src/locks/lease-renewer.ts', 'claimsInUse(lease).length === 0', 'true'],
    test: ['packages/citizen/test/locks/shutdown.heavy.test.ts', 'outlasts the shutdown'],
  },
  {
    name: 'shared-token',
    edit: [LAW_LOCKS, ' || (!first.shared && lock.holders.at(-1)?.token === now.number)', ''],
    also: [[LAW_LOCKS, 'last.shared || earlier.token < last.token', 'true']],
    test: ['packages/law/test/key-value/leases.test.ts', 'each holder has a token of its own'],
  },
  {
    name: 'unchecked-token',
    edit: [
      'packages/law/src/key-value/leases.ts',
      'this.holdersOf(name).some((holder) => holder.token === token)',
      'this.holdersOf(name).length > 0',
    ],
    test: ['packages/citizen/test/keys/fences.heavy.test.ts', 'passes only with a lock that is held'],
  },
  {
    name: 'lock-kept-after-restore',
    edit: [RENEWER, 'isIdle || claims.size > 0)', 'false)'],
    also: [[RENEWER, "new Premise('LEASE_ENDED', eras.parliament)", "new Premise('LEASE_ENDED', eras.lineage)"]],
    test: ['packages/citizen/test/replaced-parliament.heavy.test.ts', 'comes back with a higher token'],
  },
  {
    name: 'future-numbers',
    edit: ['packages/god/src/backup/first-number.ts', 'oldSecond <= second', 'true'],
    test: ['packages/god/test/backup/restore.heavy.test.ts', 'and suggests a number'],
  },
  {
    name: 'replaced-priests-run',
    edit: [
      'packages/priest/src/data-folder/succession.ts',
      'if (successor === undefined) continue',
      "if (successor !== '') continue",
    ],
    test: ['packages/god/test/backup/replaced.heavy.test.ts', 'stop after a refound, stay stopped'],
  },
  {
    name: 'older-predecessor-runs',
    edit: [
      'packages/messenger/src/peers/incoming.ts',
      'this.options.dismissalOf(hello)',
      'hello.versions[1] < this.options.hello().versions[0] ? null : this.options.dismissalOf(hello)',
    ],
    test: ['packages/god/test/backup/replaced.heavy.test.ts', 'speak no version of the successor'],
  },
  {
    name: 'stop-forgotten',
    edit: [
      'packages/priest/src/data-folder/stops.ts',
      'if (note.exit !== EXIT_USAGE) return',
      'if (note.exit !== 0) return',
    ],
    test: ['packages/god/test/backup/replaced.heavy.test.ts', 'stop after a refound, stay stopped'],
  },
  {
    name: 'own-address-unjudged',
    edit: ['packages/parliament/src/serving/start-checks.ts', 'refuseReplacedAtOwnAddress(place, successors)', ''],
    test: ['packages/parliament/test/processes/adopt.test.ts', 'whose own address leads to its successor'],
  },
  {
    name: 'lift-forgotten',
    edit: [
      'packages/priest/src/data-folder/succession.ts',
      'joinedIds(this.options.lift, this.lifted.of(parliament))',
      '[...this.options.lift]',
    ],
    test: ['packages/god/test/backup/replaced.heavy.test.ts', 'are never stopped again'],
  },
  {
    name: 'origin-unrecorded',
    edit: ['packages/parliament/src/serving/adopt.ts', '[origin?.parliament ?? [], recorded].flat()', 'recorded'],
    test: ['packages/parliament/test/processes/adopt.test.ts', 'on an empty disk it records'],
  },
  {
    name: 'ttl-across-presidents',
    edit: ['packages/law/src/key-value/key-clock.ts', 'if (isFirst) return { at: clock.at, sweptAt: time }', ''],
    test: ['packages/law/test/key-value/expiry.heavy.test.ts', 'is not moved by the first sweep of a ballot'],
  },
  {
    name: 'ttl-of-stalled-president',
    edit: ['packages/law/src/executor/roll-history.ts', 'this.preside([round, name, incarnation + 1])', ''],
    test: ['packages/priest/test/store/expiry-across-presidents.heavy.test.ts', 'lives for its whole TTL'],
  },
  {
    name: 'update-drops-lease',
    edit: ['packages/citizen/src/keys/updates.ts', "keepsLease ? { kind: 'kept lease', hasTtl } : ", ''],
    test: ['packages/citizen/test/keys/counters-and-leases.test.ts', 'lets the keys of a dead service end'],
  },
  {
    name: 'option-ignored',
    edit: ['packages/wire/src/user-input/options.ts', 'if (value === undefined) continue', 'continue'],
    test: ['packages/citizen/test/keys/write-options.test.ts', 'names the form that works'],
  },
  {
    name: 'starts-unguarded',
    edit: [
      'packages/parliament/src/running/command-runner.ts',
      'if (guard?.failure !== null) throw new CannotRun',
      'if (!guard) throw new CannotRun',
    ],
    test: ['packages/parliament/test/processes/commands-that-run.test.ts', 'at its start lets no command start'],
  },
  {
    name: 'runs-on-unguarded',
    edit: [
      'packages/parliament/src/running/command-runner.ts',
      'this.wasUnguarded = !this.isEnding\n    this.end()',
      '',
    ],
    test: ['packages/parliament/test/processes/commands-that-run.test.ts', 'later ends the command of'],
  },
  {
    name: 'equal-key-expires',
    edit: ['packages/citizen/src/plans/sync-plan.ts', "!('lifetime' in entry) && ", ''],
    test: ['packages/parliament/test/citizens/plans.heavy.test.ts', 'finds the keys that expire'],
  },
]
