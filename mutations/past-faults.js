/**
 * Faults that the project once had. `./scripts/test-system past-faults` puts each one back, and sees that a test fails.
 *
 * @typedef {[file: string, text: string, replacement: string]} Edit the text stands once in its file
 *
 * @typedef {object} PastFault
 * @property {string} name
 * @property {string} fix the commit that removed it
 * @property {'loses data' | 'wrong answer' | 'other'} harm a false success counts as a wrong answer
 * @property {Edit} edit
 * @property {Edit[]} [also] further edits, if several rules each prevent the fault
 * @property {[file: string, pattern: string]} test the pattern is for `jest -t`, and also matches the file's source
 */

/** @type {Edit} */
const UNCOMPARED_DECREE = [
  'packages/priest/src/requests/writes.ts',
  'if (!isOwn) return',
  'if (!isOwn && false) return',
]
/** @type {Edit} */
const UNTOLD_BALLOT = ['packages/synod/src/decrees/decree-log.ts', 'this.onLearnt(value.decree, first, last)', '']

/** @type {readonly PastFault[]} */
export const PAST_FAULTS = [
  // A new president took petitions for the old feature level, which were carried out at the new one.
  {
    name: 'raise-under-way',
    fix: 'dcc5cf9d',
    harm: 'wrong answer',
    edit: ['packages/synod/src/membership/roll-decrees.ts', 'if (rolls.lawAt < inHand.boundTo) return true', ''],
    test: ['packages/synod/test/membership/feature-level.test.ts', 'a raise that it is bound to'],
  },
  // Reads that were answered together all got the last answer, if the law reused its buffer.
  {
    name: 'reused-buffer',
    fix: '1e4a2e58',
    harm: 'wrong answer',
    edit: ['packages/law/src/executor/law-executor.ts', 'bytes: this.copied(answer) }', 'bytes: answer }'],
    test: ['packages/parliament/test/load/laws.test.ts', 'may each reuse one buffer'],
  },
  // A short frame could announce any number of olive-day decrees.
  {
    name: 'endless-frame',
    fix: '43e139b4',
    harm: 'other',
    edit: ['packages/wire/src/frame.ts', 'this.decrees += decrees', 'this.decrees = decrees'],
    test: ['packages/wire/test/limits.test.ts', 'all runs of a frame together'],
  },
  // When the page of a new birth was lost, old pages without the last promises counted again.
  {
    name: 'old-pages',
    fix: '5a0a3acd',
    harm: 'loses data',
    edit: [
      'packages/ledger/src/opening/opening-cases.ts',
      'found.lastBirthAt > lastHeader.since ? PAGES_GONE : null',
      'null',
    ],
    test: ['packages/ledger/test/seeds/damage.test.ts', 'the page of a new birth is lost'],
  },
  // A frame had more decrees than its receiver takes, so no ballot got any further.
  {
    name: 'unsplit-frame',
    fix: 'f1bad4d3',
    harm: 'other',
    edit: ['packages/messenger/src/peers/send-queue.ts', 'this.decrees + (more?.decrees ?? 0) <= RUN_MAX &&', ''],
    test: ['packages/messenger/test/peers/send-queue.heavy.test.ts', 'too many for one frame'],
  },
  // Each retry at a former president waited for its disk, which hung.
  {
    name: 'retry-at-hung-disk',
    fix: 'ba8bfa68',
    harm: 'other',
    edit: [
      'packages/priest/src/requests/writes.ts',
      'earlier !== null && this.options.core.presides',
      'earlier !== null',
    ],
    test: ['packages/priest/test/load/gray-failures.test.ts', 'goes to the next president after a wait'],
  },
  // A learner got no seat during a dispute that only its seat could end.
  {
    name: 'disputed-learner',
    fix: 'efa8d4b8',
    harm: 'other',
    edit: ['packages/priest/src/law/verdict.ts', 'isReady || (mayRead && facts.wantsSeat)', 'isReady'],
    test: ['packages/priest/test/law/verdict.test.ts', 'dispute learner'],
  },
  // The pause of a law was confirmed when only one ledger had its snapshot.
  {
    name: 'pause-on-one-ledger',
    fix: 'c62600cb',
    harm: 'loses data',
    edit: ['packages/priest/src/snapshots/backup-sender.ts', 'offset === null && isPauseAtRisk()', 'false'],
    test: ['packages/priest/test/law/revisions.heavy.test.ts', 'on the word of one ledger'],
  },
  // A watch at a priest that lagged called an existing key absent.
  {
    name: 'stale-first-state',
    fix: '0bd1aa6b',
    harm: 'wrong answer',
    edit: [
      'packages/citizen/src/watches/first-state.ts',
      "this.#decree >= this.#majority ? 'confirmed' : 'ask again'",
      "'confirmed'",
    ],
    test: ['packages/citizen/test/watches/first-state.heavy.test.ts', 'the first state has all that had passed'],
  },
  // `refound` took the new roll alone for a majority, although decrees of the old one were missing.
  {
    name: 'refound-new-roll',
    fix: '0f9e3aa8',
    harm: 'loses data',
    edit: ['packages/god/src/backup/refound.ts', '[...deciding, ...executor.rolls]', 'executor.rolls'],
    test: ['packages/god/test/backup/refound.heavy.test.ts', 'the new roll is no majority'],
  },
  // A conditional PUT or DELETE was carried out whatever its header said.
  {
    name: 'ignored-if-match',
    fix: 'd19e4df8',
    harm: 'loses data',
    edit: ['packages/http/src/door.ts', 'preconditionOf(exchange, route.path === KEY_PATH)', 'null'],
    test: ['packages/http/test/preconditions.heavy.test.ts', 'of writers that come together one wins'],
  },
  // The audit accepted a quorum that named one priest twice.
  {
    name: 'priest-counted-twice',
    fix: '9b92bdc2',
    harm: 'wrong answer',
    edit: [
      'packages/archive/src/audit/conditions.ts',
      'roll.filter((seat) => isIn(quorum, seat))',
      'quorum.filter((one) => roll.some((seat) => isIn([one], seat)))',
    ],
    test: ['packages/archive/test/audit/audit.test.ts', 'counts one priest twice'],
  },
  // Each stream over HTTP kept its last event in the heap.
  {
    name: 'kept-event',
    fix: 'b2f1c557',
    harm: 'other',
    edit: [
      'packages/http/src/watch-and-lock-streams.ts',
      'const written = await events.next().then(write)',
      'const next = await events.next()\nconst written = write(next)',
    ],
    test: ['packages/http/test/processes/streams.test.ts', 'does not keep its last event'],
  },
  // A pipe that broke left a part of a backup, and the exit code 0.
  {
    name: 'broken-backup-pipe',
    fix: 'b19fb200',
    harm: 'loses data',
    edit: ['packages/parliament/src/commands/backup.ts', 'process.exitCode = EXIT.NOT_DONE', ''],
    test: ['packages/parliament/test/processes/backup.test.ts', 'another parliament goes on from a backup'],
  },
  // A priest did not notice a restore that was copied over an earlier one, and served the old state.
  {
    name: 'restore-over-restore',
    fix: '34dccf2d',
    harm: 'loses data',
    edit: [
      'packages/parliament/src/serving/folder-checks.ts',
      'new Set([parliamentOf(folder), ...ids].filter((id) => id !== null)).size > 1',
      'ids.length > 0 && files.some((file) => Number.parseInt(file, 10) < RESTORED_FROM)',
    ],
    test: ['packages/parliament/test/processes/serve.test.ts', 'a restored ledger that lies too deep'],
  },
  // `adopt` succeeded with a mistyped folder, and the priest went on with its old data.
  {
    name: 'adopt-elsewhere',
    fix: 'f5c43720',
    harm: 'wrong answer',
    edit: [
      'packages/parliament/src/serving/adopt.ts',
      'if (!fs.existsSync(dir))',
      'fs.mkdirSync(dir, { recursive: true })\nif (!fs.existsSync(dir))',
    ],
    test: ['packages/parliament/test/processes/adopt.test.ts', 'it moves the old folder aside'],
  },
  // `import --sync` succeeded although a key of its file was going to expire.
  {
    name: 'expiring-deploy',
    fix: '186ef02e',
    harm: 'wrong answer',
    edit: ['packages/parliament/src/importing/sync.ts', 'isRefused: lacking !== undefined', 'isRefused: false'],
    test: ['packages/parliament/test/processes/sync-and-undo.test.ts', 'a key of its file is going to expire'],
  },
  // `lock` let go when its script had ended, and the job below that ran beside the next holder.
  {
    name: 'job-beside-holder',
    fix: '27971b93',
    harm: 'wrong answer',
    edit: ['packages/parliament/src/running/command-runner.ts', 'await this.#following', ''],
    test: ['packages/parliament/test/processes/commands-that-run.test.ts', 'the job gets it, is not killed'],
  },
  // An edit in the console silently made a key with a lease permanent.
  {
    name: 'console-drops-lease',
    fix: '458b0e89',
    harm: 'wrong answer',
    edit: [
      'packages/chamber/src/page/console/editor.ts',
      'this.keepsLease.checked ? this.basis : { version: this.basis.version }',
      '{ version: this.basis.version }',
    ],
    test: ['packages/chamber/test/browser/console.test.ts', 'keeps the lease of a registered key'],
  },
  // `restore.sh` replaced the data of a cluster to which its charter did not belong.
  {
    name: 'restore-other-cluster',
    fix: 'e4bbd68b',
    harm: 'loses data',
    edit: ['deploy/kubernetes/restore.sh', 'isSame ? 0 : 1', 'isSame ? 0 : 0'],
    test: ['checks/restore-script.heavy.test.ts', 'the charter of another cluster'],
  },
  // A president that stood again gave its client the answer of another decree.
  {
    name: 'answer-of-another-decree',
    fix: '808fe871',
    harm: 'wrong answer',
    edit: UNCOMPARED_DECREE,
    // The step checks would stop the priest before it answers, and they do not run in production.
    also: [UNTOLD_BALLOT, ['testing/step-checks.ts', 'areOn = true', 'areOn = false']],
    test: ['packages/priest/test/requests/own-answer.heavy.test.ts', 'the answer of another decree'],
  },
  // A request was matched with its decree by the number alone.
  {
    name: 'uncompared-decree',
    fix: '808fe871',
    harm: 'wrong answer',
    edit: UNCOMPARED_DECREE,
    test: ['packages/priest/test/requests/request-table.test.ts', 'whose number went to another decree'],
  },
  // A commit index marked votes as passed without telling the priest's own ballot.
  {
    name: 'untold-ballot',
    fix: '808fe871',
    harm: 'wrong answer',
    edit: UNTOLD_BALLOT,
    test: ['packages/synod/test/president/passed-elsewhere.test.ts', 'a commit index that'],
  },
  // A backup could get a snapshot from before it began, because all requests for one have the same bytes.
  {
    name: 'equal-decree',
    fix: '808fe871',
    harm: 'wrong answer',
    edit: ['packages/priest/src/requests/writes.ts', 'isAnonymous: isAnonymous(request.message)', 'isAnonymous: false'],
    test: ['packages/priest/test/requests/own-answer.heavy.test.ts', 'a snapshot'],
  },
  // A president that could not read a decree stayed in office, and no write passed.
  {
    name: 'unreadable-at-president',
    fix: '387f9c14',
    harm: 'other',
    edit: ['packages/synod/src/legislator.ts', 'return this.office.cannotSupply(event.number)', 'return'],
    test: ['packages/priest/test/damaged-ledger.heavy.test.ts', 'hands over so that B3 recovers it'],
  },
  // A ledger without its newest page opened as whole, and voted.
  {
    name: 'lost-newest-page',
    fix: '143f71c9',
    harm: 'loses data',
    edit: ['packages/ledger/src/opening/opening-cases.ts', ' ?? nextPageGone(found)', ''],
    test: ['packages/priest/test/damaged-ledger.heavy.test.ts', 'newest ledger file is lost'],
  },
  // One flipped bit hid the mark of a followed page, and with it the loss of the newest page.
  {
    name: 'flipped-mark',
    fix: 'bbd66f6b',
    harm: 'loses data',
    edit: ['packages/ledger/src/opening/read-pages.ts', 'isFollowedMark(mark)', 'mark.equals(FOLLOWED_MARK)'],
    test: ['packages/ledger/test/opening/lost-newest-page.heavy.test.ts', 'a bit is also flipped'],
  },
  // A transient read error hid the mark of a followed page, and with it the loss of the newest page.
  {
    name: 'unreadable-mark',
    fix: '15e3efd7',
    harm: 'loses data',
    edit: ['packages/ledger/src/opening/opening-cases.ts', ' ?? unreadableMark(found)', ''],
    test: ['packages/ledger/test/opening/lost-newest-page.heavy.test.ts', 'reads of the mark fail'],
  },
  // `refound` reported that nothing is missing, although its ledgers held different passed decrees.
  {
    name: 'disputed-decree',
    fix: '88ea212f',
    harm: 'wrong answer',
    edit: ['packages/god/src/backup/refound.ts', 'if (isDisputed) firstDisputed ??= number', ''],
    test: ['packages/god/test/backup/refound.heavy.test.ts', 'hold different passed decrees'],
  },
  // While its founding was being synced, a priest accepted peers of another parliament, and then voted in both.
  {
    name: 'two-parliaments',
    fix: '4508d071',
    harm: 'loses data',
    edit: ['packages/priest/src/priest.ts', 'founding: godClient.writtenFounding', 'founding: godClient.founding'],
    test: ['packages/priest/test/god/founding.heavy.test.ts', 'founding is not yet synced'],
  },
  // A priest forgot that its ledger is an old copy when it received a snapshot or was restarted, and voted.
  {
    name: 'forgotten-old-copy',
    fix: '65f4b5a2',
    harm: 'loses data',
    edit: ['packages/priest/src/priest.ts', "this.write(ledger, [{ type: 'Doubted', why }])", 'void 0'],
    test: ['packages/priest/test/snapshots/snapshots.heavy.test.ts', 'an old copy that is noticed'],
  },
  // `undo` succeeded although a permanent key was not back.
  {
    name: 'half-undone',
    fix: 'a731c4f2',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/plans/undo-plan.ts', 'keepsValue || lost.length > 0', 'keepsValue'],
    test: ['packages/parliament/test/citizens/plans.heavy.test.ts', 'an undo of a key that was'],
  },
  // `refound` named one damaged decree as missing, but not the writes that it had voided.
  {
    name: 'voided-writes',
    fix: '24efd590',
    harm: 'wrong answer',
    edit: ['packages/god/src/backup/refound.ts', 'isMajority ? missing : missingOrVoid', 'missing'],
    test: ['packages/god/test/backup/refound.heavy.test.ts', 'decrees that have no effect are missing too'],
  },
  // An older open write kept a retry from fencing its first attempt, which then undid later writes.
  {
    name: 'unfenced-write',
    fix: '5adff0f7',
    harm: 'wrong answer',
    edit: [
      'packages/citizen/src/calls/send-queue.ts',
      'call.follows = this.session?.uncertain.latest ?? null',
      'call.follows = null',
    ],
    test: ['packages/citizen/test/calls/uncertain-writes.test.ts', 'cannot undo a later one'],
  },
  // A release inside a release sent two unlocks, and the second made the client forget a later hold.
  {
    name: 'nested-release',
    fix: 'e8648be1',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/locks/locks.ts', 'released ??= this.#release(', 'released = this.#release('],
    test: ['packages/citizen/test/locks/nested-release.test.ts', 'sends no second unlock'],
  },
  // A release from another lock's abort listener reported an expired lock as held.
  {
    name: 'released-before-told',
    fix: '89f68e26',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/locks/locks.ts', ' && lease.keepsLocks', ''],
    test: ['packages/citizen/test/locks/nested-release.test.ts', 'reports that the lock was lost'],
  },
  // After a restore, a released lock came back with a lower token.
  {
    name: 'restored-lock',
    fix: '1cb526de',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/parts.ts', 'lastSeen.onForgotten(() => leases.parliamentReplaced())', ''],
    test: ['packages/citizen/test/replaced-parliament.heavy.test.ts', 'comes back with a higher token'],
  },
  // `atomically` returned a state that was made of the reads of two parliaments.
  {
    name: 'torn-read-across-restore',
    fix: '1cb526de',
    harm: 'wrong answer',
    edit: [
      'packages/citizen/src/keys/time-budget.ts',
      "restingOn(given, [new Premise('WRONG_PARLIAMENT', parliament)])",
      'given',
    ],
    test: ['packages/citizen/test/replaced-parliament.heavy.test.ts', 'does not combine the reads'],
  },
  // After a new founding, a client used and ended another's lease with the same number.
  {
    name: 'foreign-lease',
    fix: '1cb526de',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/connection/last-seen.ts', "if (decree < RESTORED_FROM) this.#end('lineage')", ''],
    test: ['packages/citizen/test/replaced-parliament.heavy.test.ts', 'neither ends nor uses'],
  },
  // A registration reported a value as unwritten although it had passed.
  {
    name: 'written-registration',
    fix: 'd8d5fb95',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/lasting/register.ts', 'latest.isDoubtful = true', 'latest.isDoubtful = false'],
    test: ['packages/citizen/test/lasting/register.test.ts', 'is not reported as unwritten'],
  },
  // A delayed attempt of `pauseLaw` paused the law again after `resumeLaw` had succeeded.
  {
    name: 'late-pause',
    fix: 'dacb5640',
    harm: 'wrong answer',
    edit: ['packages/priest/src/law/amendments.ts', 'Math.min(amendedAt, beganAt)', 'amendedAt'],
    test: ['packages/citizen/test/calls/pause-law.heavy.test.ts', 'is not applied late'],
  },
  // A priest that was restarted with an edited law stayed trusted when the change was called off.
  {
    name: 'restarted-witness',
    fix: 'dacb5640',
    harm: 'wrong answer',
    edit: [
      'packages/priest/src/law/amendments.ts',
      'birthsOf(hasPassedPause)',
      'birthsOf(({ ownLaw }) => (ownLaw?.loadedAt ?? 0) < pausedAt)',
    ],
    test: [
      'packages/parliament/test/citizens/changed-law.heavy.test.ts',
      'before a change is called off is not trusted',
    ],
  },
  // A priest that had missed an edit of a law of bytes went on answering although its snapshots differed.
  {
    name: 'old-law-of-bytes',
    fix: '54674de4',
    harm: 'wrong answer',
    edit: ['packages/priest/src/law/law-keeper.ts', 'this.verdict.mayRead && hasMissedChange', 'false'],
    test: ['packages/priest/test/law/differing-snapshots.heavy.test.ts', 'stops answering once its snapshot differs'],
  },
  // A mirror kept a wrong value if it left its priest during a rebuild.
  {
    name: 'wrong-mirror',
    fix: '7c81f7a0',
    harm: 'wrong answer',
    edit: ['packages/priest/src/store/watches.ts', 'if (wrong.length > 0)', 'if (false)'],
    test: ['packages/citizen/test/watches/wrong-events.heavy.test.ts', 'by the priest to which they move'],
  },
  // The reader of an HTTP stream kept a wrong value after a rebuild.
  {
    name: 'wrong-stream',
    fix: '7c81f7a0',
    harm: 'wrong answer',
    edit: ['packages/http/src/watch-and-lock-streams.ts', 'stream.withdrawAfter(rightTo)', 'void stream'],
    test: ['packages/http/test/wrong-events.heavy.test.ts', 'a cursor that gets the state elsewhere'],
  },
  // A president that was rebuilding its law renewed a lease in a prefix that the account had lost.
  {
    name: 'renewal-in-rebuild',
    fix: 'ad5cfec4',
    harm: 'wrong answer',
    edit: [
      'packages/priest/src/store/lease-keeper.ts',
      'if (!keeper.verdict.mayRead) return false',
      'if (!keeper.verdict.mayRead) return this.isNamed',
    ],
    test: ['packages/citizen/test/accounts/accounts.heavy.test.ts', 'by the state from which it rebuilds'],
  },
  // The account "null" saw the last key of a client with the main secret.
  {
    name: 'account-null',
    fix: 'c71cd15a',
    harm: 'wrong answer',
    edit: ['packages/priest/src/requests/clients.ts', "entry ?? ''", 'entry'],
    test: ['packages/priest/test/requests/clients.test.ts', 'is not mixed up with the main secret'],
  },
  // Made-up leases hid the holders of real ones.
  {
    name: 'made-up-leases',
    fix: 'c71cd15a',
    harm: 'wrong answer',
    edit: ['packages/priest/src/requests/clients.ts', 'lease - store.applied <= LEASES_AHEAD_MAX', 'true'],
    test: ['packages/priest/test/requests/clients.test.ts', 'do not hide the holder'],
  },
  // A program that embedded its priest did not void a write of unknown outcome.
  {
    name: 'unfenced-embedded',
    fix: '35ae4e91',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/parts.ts', 'RELAYED in given', 'RELAYED in given || at !== given.at'],
    test: ['packages/citizen/test/calls/uncertain-writes.test.ts', 'embeds its priest settles like any other'],
  },
  // After a new founding, `cas` bound its key to another client's lease with the same number.
  {
    name: 'foreign-lease-in-cas',
    fix: '19f05046',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/keys/put-cas-increment.ts', 'limitsOn(options, premisesOf(change))', 'options'],
    test: ['packages/citizen/test/replaced-parliament.heavy.test.ts', 'binds no key to another'],
  },
  // After a new founding, a page of typed keys went on in a view of the other parliament.
  {
    name: 'foreign-typed-page',
    fix: '19f05046',
    harm: 'wrong answer',
    edit: [
      'packages/citizen/src/json/json-keys.ts',
      'return { calls, ask:',
      'return { calls: { ...calls, cursors: new calls.cursors.constructor() }, ask:',
    ],
    test: ['packages/citizen/test/replaced-parliament.heavy.test.ts', 'a page of typed keys does not go on'],
  },
  // `deletePrefix` went on in a restored parliament, and counted the keys of both.
  {
    name: 'delete-across-restore',
    fix: '4f40e9da',
    harm: 'wrong answer',
    edit: [
      'packages/citizen/src/keys/put-all-and-delete-prefix.ts',
      "lock }, [new Premise('WRONG_PARLIAMENT')])",
      'lock }, [])',
    ],
    test: ['packages/citizen/test/replaced-parliament.heavy.test.ts', 'which would delete the keys that a restore'],
  },
  // After an interrupted `onGap`, a consumer found the changes at a priest that was back, and counted them again.
  {
    name: 'changes-after-rebuild',
    fix: '48446687',
    harm: 'wrong answer',
    edit: [
      'packages/citizen/src/lasting/consumer.ts',
      'const duty = cursorOf(placeOf(cursor)?.parliament ?? null, null)',
      'const duty = String(this.#stored.text)',
    ],
    test: ['packages/citizen/test/watches/watch-history.heavy.test.ts', 'on top of an unfinished onGap'],
  },
  // Under nohup, the closing terminal killed the command of `watch`, which then saved its cursor.
  {
    name: 'hung-up-run',
    fix: '7489dab2',
    harm: 'loses data',
    edit: ['packages/parliament/src/signals.ts', 'hasTerminal() && !outlivesTerminal', 'hasTerminal()'],
    test: ['packages/parliament/test/processes/for-scripts.test.ts', 'neither cuts a run of watch short'],
  },
  // `watch` saw its command end before it saw the signal that both had got, and saved its cursor.
  {
    name: 'exit-before-signal',
    fix: '40078906',
    harm: 'loses data',
    edit: ['packages/parliament/src/commands/watch.ts', 'exit !== 0 && repeats', 'exit < 0 && repeats'],
    test: ['packages/parliament/test/processes/for-scripts.test.ts', 'just after the command has ended'],
  },
  // A quiet HTTP stream wrote a wrong event after its priest had found the fault, and never withdrew it.
  {
    name: 'late-wrong-line',
    fix: '3c5c1aa5',
    harm: 'wrong answer',
    edit: ['packages/http/src/watch-and-lock-streams.ts', 'this.isInDoubt = true', 'this.isInDoubt = false'],
    test: ['packages/http/test/wrong-events.heavy.test.ts', 'a quiet stream gets no wrong event'],
  },
  // A consumer became ready when another instance's `onGap` threw, although the gap remained.
  {
    name: 'ready-after-refused-gap',
    fix: '19253761',
    harm: 'wrong answer',
    edit: [
      'packages/citizen/src/lasting/gap.ts',
      'if (decree === null) return true',
      'if (decree === null) return false',
    ],
    test: ['packages/citizen/test/watches/watch-history.heavy.test.ts', 'is ready only if that closes the gap'],
  },
  // A consumer became ready at a gap, because an outage made its check fail.
  {
    name: 'ready-after-failed-check',
    fix: 'bb837661',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/lasting/gap.ts', '?? value, limits)', '?? value, limits).catch(() => false)'],
    test: ['packages/citizen/test/watches/watch-history.heavy.test.ts', 'a consumer at a gap is not ready'],
  },
  // A consumer became ready at a gap, because it trusted the status of a priest that lagged.
  {
    name: 'ready-at-lagging-priest',
    fix: '13b724f6',
    harm: 'wrong answer',
    edit: ['packages/citizen/src/lasting/gap.ts', 'applied >= seen &&', 'applied + seen >= 0 &&'],
    test: ['packages/citizen/test/watches/watch-history.heavy.test.ts', 'its lagging priest does not know of'],
  },
]
