import { pastFault, plantedBug } from './entries.js'

const LEDGER = 'packages/ledger/src'
const OPENING_TESTS = 'packages/ledger/test/opening'
const GUARANTEES = 'packages/synod/test/guarantees.test.ts'

/** @type {readonly import('./entries.js').SafetyRule[]} */
export const DURABILITY = [
  {
    name: 'vote-before-fsync',
    edit: ['packages/priest/src/loop.ts', 'this.waitingForSync.length === 0 && this.position <= this.synced', 'true'],
    test: ['packages/priest/test/loop.test.ts', 'a promise and a vote leave only after their sync'],
  },
  {
    name: 'retried-fsync',
    edit: [
      `${LEDGER}/file/file-ledger.ts`,
      'this.synced(position)\n      else this.fail(error)',
      'this.synced(position)\n      else this.pageFile.sync(() => this.synced(position))',
    ],
    test: [`${OPENING_TESTS}/crash.heavy.test.ts`, 'it is never tried again'],
  },
  {
    name: 'deleted-page',
    edit: [`${LEDGER}/file/file-ledger.ts`, 'this.page.file.isAt?.(path) === false', 'false'],
    test: ['packages/ledger/test/file/folder-changes.test.ts', 'reports no further sync'],
  },
  {
    name: 'unsynced-page',
    edit: [`${LEDGER}/file/next-page.ts`, 'disk.syncFolder(folder, done)', 'file.sync(done)'],
    test: [`${OPENING_TESTS}/crash.heavy.test.ts`, 'all that was answered for is there'],
  },
  {
    name: 'damage-taken-for-torn',
    edit: [`${LEDGER}/opening/torn-write.ts`, ' && wasTorn(page, newest, bootId, isFailedSyncNoted)', ''],
    test: [`${OPENING_TESTS}/opening-cases.test.ts`, 'under the same boot it cannot have been'],
  },
  {
    name: 'spoilt-shared-block',
    edit: [`${LEDGER}/file/page.ts`, '    copy.copy(page, from)\n', ''],
    test: [`${OPENING_TESTS}/spoilt-blocks.heavy.test.ts`, 'nothing synced is lost'],
  },
  {
    name: 'damage-behind-spoilt-seal',
    edit: [`${LEDGER}/opening/torn-write.ts`, 'endsTorn || sameLink(left, pending.before)', 'true'],
    test: [`${OPENING_TESTS}/spoilt-blocks.heavy.test.ts`, 'a spoilt seal excuses no damage'],
  },
  {
    name: 'flipped-bit-behind-spoilt-seal',
    edit: [`${LEDGER}/opening/torn-write.ts`, ' && mayBeTorn(page, offset)', ''],
    test: [`${OPENING_TESTS}/spoilt-blocks.heavy.test.ts`, 'if the batch has only a flipped bit'],
  },
  {
    name: 'value-taken-for-batch',
    edit: [`${LEDGER}/opening/salvage.ts`, 'plainFrom ?? end', '0'],
    test: [`${OPENING_TESTS}/salvage.test.ts`, 'nor if one bad block takes two heads'],
  },
  pastFault('lost-newest-page'),
  {
    name: 'doubted-keeps-its-id',
    edit: [
      `${LEDGER}/opening/opening-cases.ts`,
      '?? 1) + 1, birth: opener.drawBirth()',
      '?? 1) + 1, birth: lastHeader?.me.birth ?? opener.drawBirth()',
    ],
    test: ['packages/priest/test/damaged-ledger.heavy.test.ts', 'newest ledger file is lost'],
  },
  {
    name: 'unnoticed-old-copy',
    edit: [
      'packages/synod/src/membership/own-seat.ts',
      'if (remembersLater) return',
      'return null\n  if (remembersLater) return',
    ],
    test: [GUARANTEES, 'a write survives an old copy'],
  },
  {
    name: 'only-president-remembers',
    edit: [
      'packages/synod/src/legislator.ts',
      'if (name !== ballot.by.name) this.answerBeat(name, ballot, 0)',
      'void name',
    ],
    test: ['packages/priest/test/old-copy.heavy.test.ts', 'a follower exposes an old copy'],
  },
  {
    name: 'rsync-skips-page',
    edit: [`${LEDGER}/disk/node-disk.ts`, '1_000) + 1)', '1_000))'],
    test: ['packages/ledger/test/disk/node-disk.test.ts', 'by which rsync sees each change'],
  },
  {
    name: 'clone-starts',
    edit: ['packages/god/src/find-original.ts', 'member.name === name)?.url', "member.name === '')?.url"],
    test: ['packages/parliament/test/processes/clones.test.ts', 'clones of running priests do not start'],
  },
  plantedBug('seat-by-name', [GUARANTEES, 'a LastVote of the ledger that had the seat before']),
  {
    name: 'replaced-vote-revives',
    edit: [`${LEDGER}/opening/read-pages.ts`, 'this.index.cutAfter(this.state.writtenTo)', ''],
    test: [`${OPENING_TESTS}/opening-cases.test.ts`, 'a vote that a lost record may have replaced'],
  },
  {
    name: 'cut-beyond-snapshot',
    edit: [`${LEDGER}/file/file-ledger.ts`, ' this.snapshots.firstNeeded,', ''],
    test: [`${OPENING_TESTS}/cut-ledger.heavy.test.ts`, 'leaves the older one'],
  },
  {
    name: 'early-settle',
    edit: [
      'packages/synod/src/membership/roll-change.ts',
      'if (!this.progress.isDurableAtMajority(from - 1, roll, log.durableTo)) return null',
      '',
    ],
    test: ['packages/priest/test/roll/change.heavy.test.ts', 'a change ends only when a majority'],
  },
  {
    name: 'unread-sole-seat',
    edit: [
      'packages/synod/src/membership/roll-change.ts',
      "state === 'intact' ? readiness : { ...readiness, state }",
      'readiness',
    ],
    test: ['packages/priest/test/roll/sole-seat.heavy.test.ts', 'is not left alone with a damaged ledger'],
  },
  {
    name: 'unrelated-backup-replaced',
    edit: ['packages/parliament/src/output/backup-target.ts', 'comesFrom(parliament, old)', 'true'],
    test: ['packages/parliament/test/backup-target.heavy.test.ts', 'and not that of an unrelated one'],
  },
]
