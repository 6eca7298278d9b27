import { pastFault, plantedBug } from './entries.js'

const SYNOD = 'packages/synod/src'
const CONTEXT = `${SYNOD}/legislator-context.ts`
const TESTS = 'packages/synod/test'

/**
 * Where `also` removes an assertion, that assertion would stop the priest before the harm shows.
 *
 * @type {readonly import('./entries.js').SafetyRule[]}
 */
export const AGREEMENT = [
  {
    name: 'reused-ballot',
    edit: [`${SYNOD}/president/president.ts`, 'Math.max(lastTried?.round ?? 0, ', 'Math.max('],
    also: [[CONTEXT, 'compareBallots(record.ballot, this.lastTried) > 0', 'true']],
    test: [`${TESTS}/faults.heavy.test.ts`, 'does not use the ballot again'],
  },
  {
    name: 'vote-below-promise',
    edit: [`${SYNOD}/voter.ts`, "if (order < 0) return this.refuse(from, ballot, 'BeginBallot')", ''],
    also: [[CONTEXT, 'invariant(order >= 0, ', 'invariant(true, ']],
    test: [`${TESTS}/faults.heavy.test.ts`, 'a late proposal of a deposed president'],
  },
  plantedBug('vote-without-promise', [`${TESTS}/faults.heavy.test.ts`, 'raises nextBal, in the ledger too']),
  {
    name: 'last-vote-of-any-ballot',
    edit: [
      `${SYNOD}/president/president.ts`,
      ' || !sameBallot(message.ballot, inHand.ballot)) return\n    const { lastVotes',
      ') return\n    const { lastVotes',
    ],
    test: [`${TESTS}/guarantees.test.ts`, 'a LastVote that arrives only in its candidate'],
  },
  plantedBug('b3-takes-any-vote', [`${TESTS}/president/b3-and-gaps.test.ts`, 'also if most votes are for another']),
  {
    name: 'partial-last-vote',
    edit: [`${SYNOD}/president/b3-and-gaps.ts`, 'isIn(number, page) && page.to === null)', 'page.from <= number)'],
    test: [`${TESTS}/guarantees.test.ts`, 'on a later page of a LastVote'],
  },
  plantedBug('covers-passed-numbers', [`${TESTS}/president/b3-and-gaps.test.ts`, 'up to the passedTo of a LastVote']),
  plantedBug('success-of-any-ballot', [
    `${TESTS}/decrees/decree-log.test.ts`,
    'only for votes in the ballot that says',
  ]),
  plantedBug('stays-after-other-decree', [`${TESTS}/decrees/decree-log.test.ts`, 'no follower applies its losing']),
  {
    name: 'last-votes-of-old-roll',
    edit: [
      `${SYNOD}/president/ballot-in-hand.ts`,
      ' || !isFreeFrom(inHand, rolls, nextNumber)) return 0',
      ') return 0',
    ],
    also: [[`${SYNOD}/president/proposals.ts`, 'invariant(roll.isMajority(quorum), ', 'invariant(true, ']],
    test: [`${TESTS}/guarantees.test.ts`, 'a write of the later roll survives'],
  },
  {
    name: 'founding-over-other-vote',
    edit: [`${SYNOD}/founding/founder.ts`, 'latest?.founding ?? this.draft()', 'this.draft()'],
    test: [`${TESTS}/founding/founding.test.ts`, 'carries on with the latest of several votes'],
  },
  pastFault('two-parliaments'),
  { ...pastFault('raise-under-way'), test: [`${TESTS}/guarantees.test.ts`, 'at the level for which it was encoded'] },
  {
    name: 'serves-below-live-level',
    edit: ['packages/priest/src/law/level-refusal.ts', 'if (law.level < LIVE_LEVEL) return', 'if (false) return'],
    test: ['packages/priest/test/migration.heavy.test.ts', 'a lone priest below the level'],
  },
]
