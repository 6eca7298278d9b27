/**
 * The chamber page: Paxos, drawn. `scene/` is what can be seen at a moment and how events change it, `acting/` acts the
 * Synod out with the real legislator, `replay/` reads a messagebook, and `page/` draws all of them in a browser.
 */
export { type Act, actText, parseAct } from './acting/acts.js'
export { type Play, perform } from './acting/perform.js'
export { TOURS, type Tour, type TourName } from './acting/tours.js'
export { replayBook } from './replay/book.js'
export { invariantVerdicts, type Verdict, verdicts } from './scene/conditions.js'
export type { LetterInScene, SceneEvent } from './scene/events.js'
export { type Frame, Recording } from './scene/recording.js'
export { after, emptyScene, type Line, type PriestInScene, type Scene } from './scene/scene.js'
export { SITE } from './site.js'
