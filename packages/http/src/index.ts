/**
 * Package http is the HTTP API of a priest (replica), for programs that cannot use the TypeScript client. It runs in
 * the priest's process but is just a client of it: each request becomes a call on a `Citizen`, so retries, forwarding
 * to the president (leader) and rights work as in the library.
 *
 * The only export is `httpDoor`: `new Priest({ …, http: httpDoor })`. The priest calls it with an `HttpHost`, and hands
 * each request below `/v1/` to the resulting `Door`. The `Door` checks origin and token, wraps the request in an
 * `OpenRequest`, and runs its `Route`. A route's zod schemas both validate the input and generate the OpenAPI document.
 *
 * Requests with the same rights share one `Citizen`, so much of the code keeps one caller from starving the others:
 *
 * - callers.ts bounds connections, request bodies and unread responses.
 * - shares.ts bounds the large requests in flight per client program.
 * - limited-writes.ts and time-ahead.ts queue, order or reject the writes of rate-limited accounts.
 * - queue-wait.ts is the wait that those queues and the shares have in common.
 *
 * Writes go through petitions.ts. idempotency.ts turns the header `Idempotency-Key` into the tags by which the law
 * carries out a write only once. leases-and-locks.ts has the steps of a request for a lease or a lock.
 *
 * watch-and-lock-streams.ts and history-and-past.ts stream responses as lines of JSON, and use relays.ts for history
 * that only other priests still have.
 *
 * Read door.ts first, then routes.ts and open-request.ts. See also:
 *
 * - docs/reference/HTTP.md: the API, for users
 * - docs/internals/ARCHITECTURE.md and docs/internals/BOUNDS.md: what is limited, and where
 * - docs/internals/ACCOUNTS.md: accounts and their rate limits
 */
export { httpDoor } from './door.ts'
