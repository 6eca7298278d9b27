/**
 * The door for HTTP: `new Priest({ …, http: httpDoor })`. It is a client of its priest, and calls a `Citizen` for each
 * request, so retries, forwarding, limits and rights are those of the library. docs/reference/HTTP.md is its manual.
 */
export { httpDoor } from './door.js'
