/** The entry point `paxon/client`: the client library, without the server code. */

export { Refused } from '@paxon/law'
export type { Secret, TlsTrust } from '@paxon/messenger'
export * from '../library-client.ts'
