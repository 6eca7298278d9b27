import { digestOf, Machine, passedTo, voted } from '../kit.ts'

/** Stored data of every release must open, so the bytes of a released format never change. */

/** Returns page 2 of a ledger, which has a checkpoint with a vote, three batches, and the mark. */
function pageIn(format: number): Buffer {
  const machine = new Machine()
  const ledger = machine.open()
  machine.write(ledger, voted(1, 1, 'open'))
  ledger.raiseFormat(format)
  for (const [place, bytes] of [5, 4_000, 5].entries())
    machine.write(ledger, voted(1, place + 2, 'x'.repeat(bytes)), passedTo(place + 1))
  machine.kill()
  machine.open()
  return machine.bytes(2)
}

/** Lists the offset and the head of each frame that begins a sector. */
function framesOf(page: Buffer): string[] {
  const offsets = Array.from({ length: page.length / 512 }, (_, place) => (place === 0 ? 8 : 512 * place))
  return offsets
    .filter((at) => page.toString('latin1', at + 12, at + 14) === '{"')
    .map((at) => `${at} ${page.toString('utf8', at + 12, at + 12 + page.readUInt32BE(at + 8)).trimEnd()}`)
}

test.each([9, 10])('the bytes of a page of format %i', (format) => {
  const page = pageIn(format)
  expect([...framesOf(page), digestOf(page)].join('\n')).toMatchSnapshot()
})
