import { DEADLINE_MS } from '../../../../testing/eventually.js'
import { testFloods } from './beside-floods.js'

/** No flood stalls other clients. ../timing has all kinds of floods, and bounds on the delay. */

testFloods({ kinds: ['lists', 'lists over HTTP', 'writes'], priests: 1, ttlMs: 2 * DEADLINE_MS, readMs: DEADLINE_MS })
