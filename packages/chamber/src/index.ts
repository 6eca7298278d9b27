/**
 * Package chamber is the browser UI. Its console monitors and edits a running parliament. Its tours page teaches Paxos
 * by stepping through simulations and recorded message traces. Both use one drawing of priests (replicas), their
 * ledgers (logs) and letters (messages).
 *
 * A `Scene` is everything drawn at one moment, and `after(scene, event)` applies a `SceneEvent` to it. A `Recording`
 * holds one `Frame` of events per step. To use them without a browser:
 *
 * 1. Call `perform(play, acts)` to simulate a `Play` (scenario) with the real protocol code. Each `Act` is a user's
 *    intervention, such as losing a message. Or call `replayBook` with a messagebook (message trace).
 * 2. Call `recording.sceneAt(step)`.
 * 3. Call `verdicts(scene)` to check the paper's safety conditions.
 *
 * The console records no steps: its `Follower` polls each priest as an ordinary client, and scenes are built from the
 * answers.
 *
 * - scene/: the data model, safety checks and explanations
 * - acting/: simulations and tour scripts
 * - replay/: message traces as recordings
 * - live/: the console's logic, without the DOM
 * - page/: the drawing and the tours page, with the console's views in page/console/
 *
 * Read scene/scene.ts first, then acting/perform.ts and page/acted.ts for the tours, or live/follower.ts and
 * page/console/page.ts for the console. See also:
 *
 * - docs/operations/CHAMBER.md: the user's guide
 * - docs/internals/MESSAGEBOOK.md: the trace format
 *
 * scripts/build-chamber.ts bundles both pages into dist/site. `npx jest chamber/test/browser` tests them in Chromium,
 * and `node packages/chamber/test/browser/take-pictures.js` renews the console's pictures in the manual.
 */
export { type Act, actText, parseAct } from './acting/acts.ts'
export { type Play, perform } from './acting/perform.ts'
export { TOURS, type Tour, type TourName } from './acting/tours.ts'
export { replayBook } from './replay/book.ts'
export { invariantVerdicts, type Verdict, verdicts } from './scene/conditions.ts'
export type { LetterInScene, SceneEvent } from './scene/events.ts'
export { type Frame, Recording } from './scene/recording.ts'
export { after, emptyScene, type Line, type PriestInScene, type Scene } from './scene/scene.ts'
