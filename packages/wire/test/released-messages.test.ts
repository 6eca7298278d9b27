import { nameOf } from '@paxon/synod'
import { helloOf } from '../../../testing/wire/builders.ts'
import { decodeHello, decodePeerFrame, encodeFrame, encodePeerFrame } from '../src/index.ts'

/** What feature level 6 has added to the messages between priests, as version 0.5.0 sends it. */

const frameOf = (head: object) => Buffer.concat(encodeFrame(head, []))

test('a hello names the past and the commands of a law', () => {
  const ownLaw = {
    digest: { number: 9, decrees: 'd'.repeat(16), answers: 'a'.repeat(16) },
    boundary: { number: 7, snapshot: 'b'.repeat(32) },
    base: 7,
    loadedAt: 8,
    seals: ['c'.repeat(16)],
  }
  expect(decodeHello(frameOf({ ...helloOf(nameOf('alpha')), ownLaw })).ownLaw).toEqual(ownLaw)
})

test('the answer to a heartbeat tells of the disk', () => {
  const answer = {
    type: 'BeatAnswer',
    ballot: { round: 1, by: { name: nameOf('alpha'), incarnation: 1 } },
    beat: 2,
    stalled: false,
    heldTo: 3,
    full: 0,
    answers: true,
    hasRoom: true,
    lawBehind: 4,
    batch: 5,
    syncMs: 6,
    canRelieve: true,
  } as const
  const frame = Buffer.concat(encodePeerFrame({ messages: [answer], forwarded: [] }))
  expect(frame.toString()).toContain('"batch":5,"syncMs":6,"canRelieve":true}')
  expect(decodePeerFrame(frame).messages).toEqual([answer])
})
