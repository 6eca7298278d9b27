/** What programs import as `paxon/client`: the client library, without anything that only priests need. */

export { Refused } from '@paxon/law'
export type { Secret, TlsTrust } from '@paxon/messenger'
export * from '../library-client.js'
