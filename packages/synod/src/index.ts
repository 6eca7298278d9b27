/*
 * Package synod implements Multi-Paxos, after Lamport's "The Part-Time Parliament", whose sections and steps the
 * comments cite. Priests (replicas) agree on a numbered sequence of decrees (log entries), despite crashes and lost
 * messages. A president (leader) proposes each decree, which passes once a majority of the roll (membership) has voted
 * for it. Every priest applies the passed decrees, in order, to its law (state machine).
 *
 * The package has no I/O, clock or randomness, so the server and the simulator run the same code.
 *
 * To drive it, create a `LegislatorCore` from the `DurableState` read from the ledger (on-disk log). Pass each `Event`
 * to `step(event, now)`, and send a Tick by `dueAt`. Each step returns `Effects`:
 *
 * 1. Send the messages in `now`.
 * 2. Append `writes` to the ledger, fsync, and report Synced.
 * 3. Send `afterSync` and `pages` only once the writes of this and all earlier steps are durable. A promise or vote
 *    sent sooner could be forgotten in a crash, letting two decrees pass under one number. Report messages to the
 *    priest itself as Received.
 * 4. Apply `passed` to the law, and report Applied.
 *
 * Writes enter as Petition events and show up in `proposed` or `failed`. Linearizable reads enter as Inquiry events and
 * show up in `confirmed` or `failed`.
 *
 * `Founder` and `FoundingPriest` create a parliament. `Chronicle` records a run, to check it against the paper's
 * invariants.
 *
 * In the terms of "Paxos Made Simple", NextBallot and LastVote are prepare and promise, BeginBallot and Voted are
 * accept and accepted, a decree that has passed is chosen, and B3 is P2c. The folders:
 *
 * - president/: trying ballots, B3 and gaps, proposing, flow control, and confirming inquiries
 * - decrees/: which decrees have passed, catching up, and the durable state
 * - election/: heartbeats, standing, resigning, entering and leaving
 * - membership/: the roll for each decree, and the readmission of a priest that has lost its ledger
 * - founding/: decree 0
 * - conditions/: the paper's conditions as predicates
 *
 * Read messages.ts first, then voter.ts (acceptor), president/president.ts (proposer), decrees/decree-log.ts (log
 * positions) and legislator.ts (dispatch). packages/priest/src/loop.ts is the real driver. See also:
 *
 * - docs/internals/PROTOCOL.md: where the rules differ from the paper, and why they are safe
 * - docs/internals/PAPER-TO-CODE.md: the code for each section of the paper
 * - docs/internals/ARCHITECTURE.md: how data flows around the core
 * - docs/internals/README.md: the vocabulary
 */

export * from './ballot.ts'
export * from './conditions/chronicle.ts'
export * from './conditions/conditions.ts'
export * from './conditions/figure.ts'
export * from './decree.ts'
export * from './decrees/durable-state.ts'
export * from './effects.ts'
export type { ResignReason } from './election/resigning.ts'
export * from './election-and-notice-texts.ts'
export * from './events.ts'
export * from './founding/founder.ts'
export * from './founding/founding.ts'
export * from './founding/founding-priest.ts'
export { BrokenInvariantError, invariant, stepChecks } from './invariant.ts'
export * from './legislator.ts'
export type { FeatureLevelOptions } from './membership/feature-level.ts'
export { LAW_IS_BEHIND, NAME_HAS_NO_SEAT, OwnSeat, rollbackReason, type SeatState } from './membership/own-seat.ts'
export type { EncodeReadmission } from './membership/readmission.ts'
export type { EncodeRollStep, RollStep } from './membership/roll-change.ts'
export type { ReadBack, RollPlan } from './membership/rolls-in-force.ts'
export { Roll, type RollChange, Rolls, SEATS_MAX, type SeatSet } from './membership/rolls-in-force.ts'
export * from './message-texts.ts'
export * from './messages.ts'
export * from './names.ts'
export { NumberMap } from './number-map.ts'
export { LastVotes } from './president/b3-and-gaps.ts'
export type { Readiness } from './president/replica-progress.ts'
export { RangeMap, type ValueRange } from './range-map.ts'
export * from './records.ts'
export * from './timeouts-and-limits.ts'
export { isArriving, isOnItsWay, NOTHING_IN_TRANSIT, type Transit, type TransitOf } from './transit.ts'
