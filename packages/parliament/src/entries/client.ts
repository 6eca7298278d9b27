/** What programs import as `paxon/client`: the client library, without anything that only priests need. */

export * from '@paxon/citizen'
export type { Secret, TlsTrust } from '@paxon/messenger'
