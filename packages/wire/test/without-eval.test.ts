/** zod compiles a schema only after a few uses. */
const USES = 10
/** `Function` with a record of the code that was compiled. */
const compiled: string[] = []
const { Function: original } = globalThis
beforeEach(() => {
  compiled.length = 0
  globalThis.Function = new Proxy(original, {
    construct: (target, args) => {
      compiled.push(args.join())
      return Reflect.construct(target, args)
    },
  })
})
afterEach(() => {
  globalThis.Function = original
})

test('no schema compiles code, which a page with a strict content security policy would report', () => {
  jest.isolateModules(() => {
    const { decodeRequests, encodeRequests, statusSchema } = require('../src/index.ts')
    const [frame] = encodeRequests([{ type: 'status', id: 1 }])
    for (let use = 0; use < USES; use++) {
      expect(decodeRequests(Buffer.concat([frame].flat()))).toEqual([{ type: 'status', id: 1 }])
      expect(statusSchema.safeParse({}).success).toBe(false)
    }
    expect(compiled).toEqual([])
  })
})

test('the schemas of the program itself may still be compiled', () => {
  jest.isolateModules(() => {
    require('../src/index.ts')
    const z = require('zod')
    const schema = z.object({ a: z.string() })
    for (let use = 0; use < USES; use++) schema.parse({ a: 'text' })
    expect(compiled).not.toEqual([])
  })
})
