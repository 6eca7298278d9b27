import { type BigIntStats, fstatSync } from 'node:fs'

/**
 * An `fstat` that is safe for pipes and sockets. Node keeps the last plain `fstatSync` result in a shared buffer, and
 * while that is a pipe, `import` does not resolve symlinks, so linked modules miss their packages. `bigint` uses
 * another buffer.
 */
export const statOf = (fd: number): BigIntStats => fstatSync(fd, { bigint: true })
