import { processorMs } from '../../../../testing/cost.ts'
import { joined } from '../../../../testing/wire/arbitraries.ts'
import { messageOf } from '../../../../testing/wire/builders.ts'
import { BadFrame, decodeGodMessage, decodeHello, decodePeerFrame, encodeFrame } from '../../src/index.ts'

test('a frame with 200,000 invalid values costs no more than its first one', async () => {
  const faults = (count: number) => new Array<number>(count).fill(0)
  const lastVote = { ...messageOf('LastVote'), ballot: [1, 'alpha'] }
  const addresses = Object.fromEntries(faults(50_000).map((fault, i) => [i.toString(36), fault]))
  const [votes, hello, told] = [
    { messages: [{ ...lastVote, votes: faults(200_000) }] },
    { type: 'hello', addresses },
    { type: 'addresses', addresses },
  ].map((head) => joined(encodeFrame(head, []))) as [Uint8Array, Uint8Array, Uint8Array]
  const refuse = () => {
    expect(() => decodePeerFrame(votes)).toThrow(/messages\.0\.votes\.0/)
    expect(() => decodeHello(hello)).toThrow(BadFrame)
    expect(() => decodeGodMessage(told)).toThrow(/addresses\.0/)
  }
  // Reading on would take half a second for each.
  expect(await processorMs(refuse)).toBeLessThan(500)
})
