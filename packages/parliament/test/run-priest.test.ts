import { Leftovers, Priest } from '@paxon/priest'
import { Bank } from '../../../testing/law/bank.ts'
import { TwistedLaw } from '../../../testing/priest/twisted-law.ts'
import { runPriest } from '../src/commands/priest.ts'

afterEach(() => jest.restoreAllMocks())

jest.mock('@paxon/priest', () => ({
  ...jest.requireActual('@paxon/priest'),
  Leftovers: class {
    stop() {}
  },
}))

test.each([
  ['stays on for a law of defineLaw', Bank, 0],
  ['is turned off for a law of bytes', new TwistedLaw(), 1],
])('the hook that slows each promise %s', async (_, law, stops) => {
  const stop = jest.spyOn(Leftovers.prototype, 'stop')
  jest.spyOn(process, 'on').mockReturnThis()
  const logs = { 'log-level': 'error', 'log-format': 'json', 'log-file': null } as const
  await runPriest({ law: 'law.js', dir: 'island', 'round-trip': 300, ...logs }, 'alpha', async () => ({
    law,
    priest: new Priest({ name: 'alpha', dir: 'island', law }),
    enter: async () => {},
    done: Promise.resolve(),
  }))
  expect(stop).toHaveBeenCalledTimes(stops)
})
