import { legislator } from '../../../testing/wire/status.ts'
import { type Sighting, secretTexts } from '../src/index.ts'

const priest = (name: string, oldSecretClients?: number) => ({
  ...legislator(name),
  seats: undefined,
  oldSecretClients,
})
const SILENT = { name: 'beta', url: 'ws://beta:4701', pid: null, absent: false }

test.each([
  [0, priest('beta', 0), /\b0 connected clients have the old one$/],
  [1, priest('beta', 2), /\b3 connected clients have the old one$/],
  [0, priest('beta'), /^\D*clients at beta may still have\D*$/],
  [0, SILENT, /^\D*clients at beta may still have\D*$/],
  [1, SILENT, /\b1 connected client .* not counting those at beta$/],
])(
  'a priest that tells no count of clients with the old secret does not count as 0: scene %#',
  (count, other, text) => {
    expect(secretTexts([priest('alpha', count), other] as Sighting[])).toEqual([expect.stringMatching(text)])
  },
)
