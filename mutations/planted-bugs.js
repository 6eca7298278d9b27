/**
 * Bugs that remove one guard of the core each. `./scripts/test-system planted-bugs` shows how fast the search finds
 * them. The search itself must know nothing of this list.
 *
 * @typedef {Pick<import('./past-faults.js').PastFault, 'name' | 'edit' | 'also'>} PlantedBug
 */

const SYNOD = 'packages/synod/src'
const LOG = `${SYNOD}/decrees/decree-log.ts`
const PRESIDENT = `${SYNOD}/president/president.ts`
const B3 = `${SYNOD}/president/b3-and-gaps.ts`

/** @type {readonly PlantedBug[]} */
export const PLANTED_BUGS = [
  // A commit index marks votes as passed without telling the priest's own ballot. This one was real, up to 0.13.0.
  { name: 'untold-ballot', edit: [LOG, 'this.onLearnt(value.decree, first, last)', ''] },
  // A commit index also covers the votes of other ballots.
  { name: 'success-of-any-ballot', edit: [LOG, '!sameBallot(value.ballot, ballot)', 'value.ballot === null'] },
  // A commit index that has come before a vote covers that vote in any ballot.
  { name: 'early-success-of-any-ballot', edit: [LOG, ' && sameBallot(this.announced.ballot, ballot)', ''] },
  // A president stays although another decree has passed than it had proposed.
  {
    name: 'stays-after-other-decree',
    edit: [PRESIDENT, "return this.resign('another decree passed than it had proposed')", '{}'],
  },
  // A priest keeps the commit index of an earlier ballot when a later ballot announces a lower one.
  {
    name: 'index-of-earlier-ballot',
    edit: [LOG, 'this.announced = { ballot, to }', 'this.announced = { ballot, to: Math.max(to, before?.to ?? 0) }'],
  },
  // A president stays although a number has passed that it has not used yet.
  {
    name: 'stays-after-unused-number',
    edit: [PRESIDENT, "inHand.status === 'presiding' && to >= inHand.nextNumber", 'false'],
  },
  // A candidate keeps the petitions of its earlier ballot after their numbers have passed.
  { name: 'keeps-lost-petitions', edit: [PRESIDENT, 'inHand.inheritedPetitions.takeAll(decree, from, to)', ''] },
  // A president keeps the petitions of its earlier ballot that it has not proposed again.
  {
    name: 'keeps-old-petitions',
    edit: [PRESIDENT, 'expectAnswers()\n    inHand.inheritedPetitions.abandonAll()', 'expectAnswers()'],
  },
  // A president counts the votes of its earlier ballots.
  {
    name: 'votes-of-any-ballot',
    edit: [
      PRESIDENT,
      ' || !sameBallot(message.ballot, inHand.ballot)) return\n    const { inFlight }',
      ') return\n    const { inFlight }',
    ],
  },
  // A president confirms reads before it has all decrees of lower ballots.
  {
    name: 'early-reads',
    edit: [PRESIDENT, 'return hasAllOfLowerBallots(inHand, this.context.rolls, this.log.passedTo)', 'return true'],
  },
  // The heartbeats of a new ballot confirm reads as of the ballot before.
  {
    name: 'rounds-of-old-ballot',
    edit: [`${SYNOD}/president/linearizable-inquiries.ts`, '!sameBallot(round.ballot, ballot)', 'false'],
  },
  // A president counts the answers to the heartbeats of its earlier ballots.
  {
    name: 'beat-answers-of-any-ballot',
    edit: [`${SYNOD}/election/heartbeats.ts`, ' || !sameBallot(message.ballot, inHand.ballot)', ''],
  },
  // A LastVote counts for the numbers that it reports as passed, although it has no votes for them.
  {
    name: 'covers-passed-numbers',
    edit: [B3, 'number > page.passedTo && isIn(number, page))', 'isIn(number, page))'],
  },
  // B3 takes the first vote that was reported, and not the highest.
  { name: 'b3-takes-any-vote', edit: [B3, ' || compareBallots(vote.ballot, latest.ballot) > 0', ''] },
  // A vote does not raise the promise that a restart finds.
  {
    name: 'vote-without-promise',
    edit: [`${SYNOD}/decrees/durable-state.ts`, 'raisePromise(state, record.ballot)\n      addEntries(', 'addEntries('],
  },
  // A LastVote is sent before its promise is synced.
  {
    name: 'unsynced-promise',
    edit: [`${SYNOD}/voter.ts`, 'this.context.sendAfterSync(from.name, page)', 'this.context.send(from.name, page)'],
  },
  // A president counts its own vote before it is synced.
  {
    name: 'own-vote-before-sync',
    edit: [
      `${SYNOD}/president/proposals.ts`,
      'context.sendAfterSync(context.me.name,',
      'context.send(context.me.name,',
    ],
  },
  // A decree that was lost to damage is recovered from the LastVotes of a minority.
  {
    name: 'lost-decree-from-minority',
    edit: [B3, 'roll.isMajority(quorum) ? lastVotes.chooseByB3(', 'true ? lastVotes.chooseByB3('],
  },
  // A priest that fetches a decree takes its own vote for that number as passed, whatever it was for.
  {
    name: 'learns-own-vote',
    edit: [LOG, 'range !== undefined && sameDecree(range.value.decree, decree)', 'range !== undefined'],
  },
  // A priest that cannot read a decree from its own ledger never asks a peer for it.
  { name: 'unreadable-own-page', edit: [`${SYNOD}/decrees/catching-up.ts`, ' && this.unreadable !== after + 1', ''] },
  // A priest vouches although it may have forgotten a promise.
  {
    name: 'vouch-of-doubted',
    edit: [`${SYNOD}/legislator.ts`, 'return this.participation.mayVote() ? ballot : null', 'return ballot'],
  },
  // Any ledger with the right name counts for a seat.
  { name: 'seat-by-name', edit: [`${SYNOD}/membership/rolls-in-force.ts`, ' || seat.birth !== who.birth', ''] },
  // A restart forgets that the ledger is in doubt.
  {
    name: 'doubt-is-not-written',
    edit: [`${SYNOD}/membership/own-seat.ts`, "this.context.write({ type: 'Doubted', why })", ''],
  },
  // A change of the roll is settled before the new roll has synced that the old roll's decrees have passed.
  {
    name: 'settle-before-sync',
    edit: [
      `${SYNOD}/membership/roll-change.ts`,
      'if (!this.progress.isDurableAtMajority(from - 1, roll, log.durableTo)) return null',
      '',
    ],
  },
  // Petitions do not wait for the president's own raise of the feature level.
  {
    name: 'write-behind-own-raise',
    edit: [`${SYNOD}/membership/roll-decrees.ts`, 'inHand.boundTo = inHand.nextNumber', ''],
  },
  // A candidate ignores the decrees that a LastVote reports as passed above a gap, and fills their numbers as gaps.
  {
    name: 'ignores-passed-above-gap',
    edit: [PRESIDENT, 'log.learn(run)\n      if (this.inHand !== inHand) return', ''],
  },
  // A president frees the reported votes before their numbers have passed, so it drops those of a later roll.
  {
    name: 'votes-freed-early',
    edit: [B3, 'if (heldTo < this.highest) return', ''],
  },
  // A repeated BeginBallot that needs no new write is answered at once, although the first write may be unsynced.
  {
    name: 'repeated-vote-before-sync',
    edit: [
      `${SYNOD}/voter.ts`,
      "this.context.sendAfterSync(from.name, { type: 'Voted',",
      "this.context[this.context.effects.writes.length > 0 ? 'sendAfterSync' : 'send'](from.name, { type: 'Voted',",
    ],
  },
  // NextBallot is sent before the ballot is synced, so a restarted priest can use the same ballot again.
  {
    name: 'ballot-before-sync',
    edit: [
      PRESIDENT,
      "this.context.sendAfterSync(name, { type: 'NextBallot',",
      "this.context.send(name, { type: 'NextBallot',",
    ],
  },
  // An answer that a priest gave while its disk was stalled confirms the reads of later heartbeats too.
  {
    name: 'stalled-answer-of-any-beat',
    edit: [
      `${SYNOD}/president/replica-progress.ts`,
      'this.stalls.values()) if (answered >= beat)',
      'this.stalls.values())',
    ],
  },
  // A petition of the president's earlier ballot that is given up is reported as never proposed.
  {
    name: 'inherited-petition-refused',
    edit: [`${SYNOD}/president/ballot-in-hand.ts`, "why: 'abandoned'", "why: 'unproposed'"],
  },
  // `settle` waits only until the new roll has synced `enrol`, and not the old roll's decrees after it.
  {
    name: 'settles-before-window',
    edit: [
      `${SYNOD}/membership/roll-change.ts`,
      'isDurableAtMajority(from - 1,',
      'isDurableAtMajority(from - rolls.alpha,',
    ],
  },
  // A president that was removed from the roll does not hand over, and its heartbeats prevent an election.
  {
    name: 'removed-president-stays',
    edit: [`${SYNOD}/election/office.ts`, 'if (this.handOverIfRemoved(inHand)) return', ''],
  },
  // Pre-votes tell a learner nothing of the decrees that it lacks, so a readmitted priest never fetches its seat.
  {
    name: 'ask-tells-no-decrees',
    edit: [
      `${SYNOD}/election/election.ts`,
      'this.log.knownTo = Math.max(this.log.knownTo, message.heldTo)\n    this.presidentWatch.suspect(from.name)',
      'this.presidentWatch.suspect(from.name)',
    ],
    also: [
      [
        `${SYNOD}/election/election.ts`,
        'this.president.ballot !== null ||',
        '!roll.has(me) || this.president.ballot !== null ||',
      ],
    ],
  },
]
