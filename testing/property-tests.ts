import fc from 'fast-check'

/** Loaded before each test file: property tests draw the same cases in every run, so that a failure can be repeated. */
fc.configureGlobal({ seed: 1990 })
