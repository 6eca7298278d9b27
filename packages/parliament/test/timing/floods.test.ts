import { FLOODS } from '../../../../testing/processes/floods.js'
import { testFloods } from '../processes/beside-floods.js'

// A read that waits behind the flood takes far longer than `readMs`, and one that does not takes a small part of it.
testFloods({ kinds: FLOODS, priests: 3, ttlMs: 8_000, readMs: 4_000 })
