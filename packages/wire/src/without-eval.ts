import * as z from 'zod'

/**
 * Builds a schema with zod's JIT compilation off. Otherwise zod probes whether `eval` is allowed, which a page with a
 * strict content security policy reports as a violation. The setting is global, so it is restored afterwards.
 */
export function withoutEval<T>(make: () => T): T {
  const { jitless } = z.config()
  z.config({ jitless: true })
  try {
    return make()
  } finally {
    z.config({ jitless })
  }
}

/** `z.object` without JIT compilation. A schema derived from it, as by `refine`, needs `withoutEval` again. */
export const object: typeof z.object = (shape, params) => withoutEval(() => z.object(shape, params))
