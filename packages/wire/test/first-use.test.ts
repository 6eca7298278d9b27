import * as z from 'zod'
import { parseHeadAs, rareSchema } from '../src/index.ts'

test('a rare part is built once, by the first message that has it, and is checked like any other', () => {
  const make = jest.fn(() => z.object({ count: z.number() }))
  const schema = z.discriminatedUnion('type', [
    z.object({ type: z.literal('common') }),
    z.object({ type: z.literal('rare'), part: rareSchema(make) }),
  ])
  const read = (head: object) => parseHeadAs(schema, head, 'head')
  read({ type: 'common' })
  read({ type: 'common' })
  expect(make).not.toHaveBeenCalled()
  expect(read({ type: 'rare', part: { count: 1, other: 2 } })).toEqual({ type: 'rare', part: { count: 1 } })
  expect(() => read({ type: 'rare', part: { count: '1' } })).toThrow(/part\.count: .*expected number/)
  expect(() => read({ type: 'rare' })).toThrow(/part: .*expected object/)
  expect(make).toHaveBeenCalledTimes(1)
})
