/** What tests import as `paxon/testing`. */

export { TestParliament, type TestParliamentOptions } from '@paxon/simulator'
