import { abandonBody, acquireBody, endBody, KeyValueLaw, lockQuestion, readOperation } from '@paxon/law'
import * as fc from 'fast-check'
import { jsonOf } from '../../../testing/law/helpers.ts'
import { StoreModel } from '../src/checkers/store-model.ts'

const step = fc.record({
  op: fc.constantFrom('acquire', 'acquire', 'abandon', 'end'),
  permits: fc.integer({ min: 1, max: 2 }),
  wait: fc.boolean(),
  shared: fc.boolean(),
  earlier: fc.integer({ min: 1, max: 20 }),
})

test('the model and the law agree on acquire and abandon', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
      const [law, model] = [new KeyValueLaw(), new StoreModel()]
      law.founded(11)
      for (const [index, { op, earlier, ...request }] of steps.entries()) {
        const decree = index + 1
        const body = {
          acquire: acquireBody({ ...request, ttl: 5_000, lock: 'l', value: '', handle: 100 + decree }),
          abandon: abandonBody(100 + earlier),
          end: endBody(earlier),
        }[op]
        expect(jsonOf(law.apply(body, decree))).toEqual(model.apply(decree, readOperation(body), () => undefined))
        const holders = model.lockAfter(decree, 'l').holders.map(({ lease, token }) => ({ lease, token }))
        expect(jsonOf(law.query(lockQuestion('l'))).holders).toMatchObject(holders)
      }
    }),
  )
})
