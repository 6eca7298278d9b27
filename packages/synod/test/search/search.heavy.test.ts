import { Search } from './search.js'
import { shrink } from './shrink.js'
import { reportOf } from './story.js'

const SEED = 1
/** They take about 30 s. `npm run search` makes more, from fresh seeds. */
const RUNS = 8_000

test(`${RUNS} runs from seed ${SEED} keep the guarantees and I1 to I7, and make progress afterwards`, () => {
  const failure = new Search(SEED).run(RUNS)
  if (failure !== null) throw new Error(reportOf(shrink(failure)))
}, 600_000)
