/** What programs import as `paxon/client`: the client library, without anything that only priests need. */

export * from '@paxon/citizen'
export { Refused } from '@paxon/law'
export type { Secret, TlsTrust } from '@paxon/messenger'
