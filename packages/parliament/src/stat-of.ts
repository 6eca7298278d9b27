import { type BigIntStats, fstatSync } from 'node:fs'

/**
 * What a descriptor is, for one that may be a pipe or a socket. Node keeps the result of the last plain `fstatSync`,
 * and while that is a pipe, `import` follows no symbolic links: a module behind one does not find its packages. With
 * `bigint` the result is kept elsewhere.
 */
export const statOf = (fd: number): BigIntStats => fstatSync(fd, { bigint: true })
