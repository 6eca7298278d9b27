import { stepChecks } from '../packages/synod/src/invariant.ts'

/** Loaded before each test file: every core checks its invariants after each step. */
stepChecks.areOn = true
