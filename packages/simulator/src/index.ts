/*
 * Package simulator tests the protocol by deterministic simulation. Consensus bugs need rare orders of crashes, lost
 * messages and disk faults, which real processes seldom reach and cannot repeat. So the real priests (replicas),
 * citizens (clients) and god (supervisor) run here on one thread, over a simulated network, clock and disk. One seed
 * decides everything, so a failure can be replayed.
 *
 * `simulate({ seed })` generates a `Plan` (machines, workloads and fault rates), founds a parliament, injects faults,
 * ends them, requires recovery, and checks all messages, ledgers and answers. It resolves to an `Outcome`, whose
 * `ending` is clean, wrong, no progress or crash. `failureText` explains a failure. Pass `changePlan` to force a
 * scenario. `simulateMany` spreads seeds over worker processes, and a `Tally` sums up their outcomes.
 *
 * Two other tools live here. `TestParliament` runs real priests on local ports, in real time, for tests of
 * applications. `Story` and `DemoParliament` demonstrate ballots step by step, also in browsers.
 *
 * - runs/: the skeleton of a run, its five kinds, and their phases
 * - world/: virtual time, random streams, processes, hosts, links and simulated clients
 * - faults/: the plan, its generation from the seed, and fault injection
 * - checkers/: the safety properties, such as agreement, durability and linearizability
 * - programs/: deliberately careless applications that test the client library
 * - programs/drill-plan.ts and faults/ambush.ts: drills, the short runs whose faults are aimed at requests
 * - story/: the step-by-step demo
 * - testing/: `TestParliament`
 *
 * Read faults/plan.ts first, then runs/skeleton.ts and runs/main-run.ts (the phases), world/scheduler.ts (virtual time),
 * world/hosts.ts (a priest's machine) and checkers/monitor.ts (what the checkers observe). See also:
 *
 * - docs/internals/SIMULATOR.md: the phases, faults and checks, and what to do when a seed fails
 * - docs/internals/PROTOCOL.md: the rules under test
 * - docs/internals/README.md: the vocabulary
 */

export * from './browser.ts'
export { drawPlan } from './faults/draw-plan.ts'
export * from './faults/plan.ts'
export * from './many-seeds.ts'
export { type Ending, EXIT, failureText, type Outcome, outcomeJson, outcomeText, replayLine, Tally } from './outcome.ts'
export * from './run.ts'
export * from './testing/test-parliament.ts'
