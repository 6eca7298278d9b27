import { ManualClock } from '@paxon/messenger'
import * as fc from 'fast-check'
import { Scheduler } from '../../src/scheduler.ts'
import { CatchUp } from '../../src/store/catch-up.ts'
import type { Watch } from '../../src/store/watch-kinds.ts'

const KEYS = ['a', 'b']
const anyCredit = fc.integer({ min: 1, max: 1_000 })
const anyReader = fc.record({ key: fc.constantFrom(...KEYS), after: fc.nat(9), client: fc.nat(1), credit: anyCredit })

test('lagging watches get each change once and in order, wherever their credit or their window ends', async () => {
  const anyDecrees = fc.array(fc.subarray(KEYS), { minLength: 10, maxLength: 30 })
  const anyReaders = fc.array(anyReader, { minLength: 1, maxLength: 4 })
  await fc.assert(
    fc.property(anyDecrees, anyReaders, anyCredit, fc.integer({ min: 1, max: 12 }), (keys, readers, window, length) => {
      const decrees = keys.map((written, at) => {
        const changes = written.map((key) => ({ key, value: 'v', version: at + 1 }))
        return { number: at + 1, decree: new Uint8Array(0), changes }
      })
      const clock = new ManualClock()
      const scheduler = new Scheduler(clock, () => {})
      const catchUp = new CatchUp({
        clock,
        scheduler,
        history: {
          keepTail: () => {},
          read: (after, done) => {
            const to = Math.min(after + length, decrees.length)
            done({ after, to, changed: decrees.slice(after, to) })
          },
        },
        applied: () => decrees.length,
        sendState: () => 0,
        advanced: () => {},
      })
      const got = readers.map((): number[] => [])
      const clients = [0, 1].map(() => ({ push: ({ id, decree }) => got[id].push(decree), unreadBytes: 0, window }))
      const watches = readers.map(({ key, after, client, credit }, id): Watch => {
        const rest = { attached: undefined, beginsAt: 0, upTo: 0, lacks: null }
        return { ...rest, kind: 'changes', id, watcher: clients[client], topic: { key }, after, room: credit }
      })
      for (const watch of watches) catchUp.add(watch)

      for (let round = 0; round < 1_000 && catchUp.readers.size > 0; round++) {
        scheduler.wake()
        scheduler.serve()
        for (const client of clients) if (client.window <= 0) client.window = window
        for (const watch of watches) if (watch.room <= 0) watch.room = readers[watch.id].credit
      }

      const owed = ({ key, after }) => decrees.slice(after).filter(({ number }) => keys[number - 1].includes(key))
      expect(got).toEqual(readers.map((reader) => owed(reader).map(({ number }) => number)))
    }),
  )
})
