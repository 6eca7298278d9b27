/** The entry point `paxon/testing`. */

export { TestParliament, type TestParliamentOptions } from '@paxon/simulator'
