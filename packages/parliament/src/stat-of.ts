import { type BigIntStats, fstatSync } from 'node:fs'

/**
 * An `fstat` that avoids a bug in Node. A plain `fstatSync` leaves its result in a shared buffer. While that buffer
 * describes a pipe or socket, `import` does not resolve symlinks, so linked modules cannot find their packages. With
 * `bigint`, Node uses another buffer.
 */
export const statOf = (fd: number): BigIntStats => fstatSync(fd, { bigint: true })
