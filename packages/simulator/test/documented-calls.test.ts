import { CALLS, optionsOf } from './documented-calls.ts'
import { SIMULATED, WITHOUT_EFFECT } from './simulated-calls.ts'

const writes = [...CALLS.keys()].filter((call) => !WITHOUT_EFFECT.includes(call))
const documented = new Set([...CALLS.keys(), ...writes.flatMap(optionsOf)])
const listed = [...SIMULATED, ...WITHOUT_EFFECT]

// If this fails, use the new call or option in src/programs with a check of its effect, and add it to SIMULATED.
test('each documented call and option that changes state is simulated', () => {
  expect([...documented].filter((name) => !listed.includes(name))).toEqual([])
})

test('the lists name only what is documented', () => {
  expect(listed.filter((name) => !documented.has(name))).toEqual([])
})
